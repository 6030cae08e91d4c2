"""What a notification rule does beside its message: it calls a webhook, and turns a camera.

Actions count as receivers of the message, so they share its queue, its retries and its `problem`.
They run with the present permissions of the rule's user.
"""

import json
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.notifications.delivery.receivers import Receiver
from kilocam.alerts.notifications.inbox import Notification
from kilocam.alerts.notifications.message import NotificationMessage
from kilocam.alerts.notifications.problems.names import problem_of
from kilocam.alerts.notifications.rules import NotificationRule, PresetTurn
from kilocam.alerts.outputs.errors import OutputError
from kilocam.alerts.outputs.webhook import open_client, post_json, webhook_host
from kilocam.core import (
    SECOND_US,
    EventSource,
    KilocamError,
    format_time,
    now_us,
    parse_timed_id,
    source_of_event,
)
from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.network.outgoing import create_client_context
from kilocam.events import Event
from kilocam.events.public_event import event_out
from kilocam.fleet import (
    DEFAULT_TENANT,
    AddressCipher,
    AuditLog,
    DecryptionFailed,
    Document,
    DocumentStore,
    InvalidField,
    Principal,
    Role,
)
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.tenant_reach import NetworkGuard

_ANSWER_S = 10.0
_MAX_EVENT_AGE_US = 60 * SECOND_US
_MAX_FAULT_AGE_US = 360 * SECOND_US
"""A fault older than this turns no camera. It exceeds the limit for events, as some faults are
recognised only after five minutes."""
TURN_STAY_S = 30
"""A camera turns back this many seconds after the last notification that turned it."""
_TURN_US = (TURN_STAY_S + 30) * SECOND_US
"""Events that begin within this time after a turn may be caused by the turn or the way back, so
they cause no further turn."""
_NOT_IN_PICTURE = ("doorbell", "input")
_NOT_TURNED = "the camera was not turned: "


class ActionChanges(BaseModel):
    """The actions in a request that saves a rule."""

    webhook: Annotated[
        str | None,
        Field(
            max_length=2000,
            repr=False,
            description="URL that gets each message, for administrators. Empty: none. Null: "
            "unchanged.",
        ),
    ] = None
    turn: Annotated[
        PresetTurn | None,
        Field(description="For operators of that camera. Null: none. Left out: unchanged."),
    ] = None


class _LastTurn(Document):
    """When a notification rule last turned the camera `id`, and for which event."""

    KIND = "last turn"

    at_us: int = 0
    event: str = ""

    def may_have_caused(self, notification: Notification) -> bool:
        id_ = notification.event
        is_external = source_of_event(id_) is EventSource.EXTERNAL
        if id_ in ("", self.event) or is_external or notification.label in _NOT_IN_PICTURE:
            return False
        start_us = parse_timed_id(id_) or notification.at_us
        return notification.at_us >= self.at_us and start_us <= self.at_us + _TURN_US


@dataclass(frozen=True, kw_only=True)
class RuleActions:
    """Checks a notification rule's webhook and camera turn when it is saved, and runs them.

    Attributes:
        event: reads an event as a user may see it.
        list_presets, go_to_preset: they check the caller's role, and also reach a site's camera.
            The first gives the id and the name of each preset.
        to_problem: logs an unexpected error, and hides its text.
    """

    documents: DocumentStore
    cipher: AddressCipher
    networks: NetworkGuard
    audit_log: AuditLog
    event: Callable[[Principal, str, str], Awaitable[Event]]
    list_presets: Callable[[Caller, str], Awaitable[Sequence[tuple[str, str]]]]
    go_to_preset: Callable[[Caller, str, str], Awaitable[object]]
    to_problem: Callable[[Exception], Problem]

    async def change(
        self, user: Principal, rule: NotificationRule, given: ActionChanges, *, is_new_user: bool
    ) -> NotificationRule:
        """Return the rule with the requested actions, after checking that `user` may have them.

        Only changed actions are checked, so that a rule can always be paused.
        """
        url = given.webhook
        gets_webhook = (rule.webhook and is_new_user) if url is None else url
        if gets_webhook and user.role is not Role.ADMIN:
            raise Problem(403, "forbidden", "only the rule of an administrator can call a webhook")
        if url is not None:
            rule = await self._with_webhook(user.tenant, rule, url.strip())
        turn = given.turn if "turn" in given.model_fields_set else rule.turn
        if turn is None:
            return rule.replace(turn=None)
        is_same = rule.turn and (turn.camera, turn.preset) == (rule.turn.camera, rule.turn.preset)
        if is_same and not is_new_user:
            return rule
        return rule.replace(turn=await self._check_turn(user, turn))

    async def _with_webhook(
        self, tenant: str, rule: NotificationRule, url: str
    ) -> NotificationRule:
        """The rule with this webhook, or without one. An error never contains the URL."""
        if not url:
            return rule.replace(webhook="", webhook_host="")
        if not (host := webhook_host(url)):
            raise InvalidField("webhook", "this is no address: write it like https://host/path")
        if tenant != DEFAULT_TENANT:  # only an early answer: each connection is judged again
            try:
                with suppress(socket.gaierror):
                    await self.networks.service_address(tenant, host)
            except AddressClosed as error:
                raise InvalidField("webhook", str(error)) from None
        return rule.replace(webhook=self.cipher.seal(url, _context(tenant)), webhook_host=host)

    async def _check_turn(self, user: Principal, turn: PresetTurn) -> PresetTurn:
        """Check that the camera has the preset; return the turn with the preset's id and name."""
        presets = await self.list_presets(self._caller(user), turn.camera)
        known = {name: (id_, name) for id_, name in presets} | {each[0]: each for each in presets}
        if (found := known.get(turn.preset)) is None:
            raise InvalidField(
                "turn", f"camera {turn.camera} has no preset {turn.preset!r}: save one first"
            )
        return PresetTurn(camera=turn.camera, preset=found[0], name=found[1])

    def receivers(
        self, user: Principal, rule: NotificationRule, notification: Notification
    ) -> dict[str, Receiver]:
        """A rule's actions as receivers, by id. The end of a problem turns no camera."""
        caller, found = self._caller(user), dict[str, Receiver]()
        if rule.webhook:
            url = ""
            with suppress(DecryptionFailed):
                url = self.cipher.unseal(rule.webhook, _context(user.tenant))
            call = partial(self._call_webhook, caller, rule, notification, url)
            found["webhook"] = Receiver(f"webhook at {rule.webhook_host}", url, call)
        if (turn := rule.turn) and not problem_of(notification.kind)[1]:
            name = f"camera {turn.camera}"
            found["turn"] = Receiver(
                name, name, lambda _: self._turn(caller, rule, turn, notification)
            )
        return found

    @cached_property
    def _tls(self) -> ssl.SSLContext:
        return create_client_context()

    async def _call_webhook(
        self,
        caller: Caller,
        rule: NotificationRule,
        notification: Notification,
        url: str,
        message: NotificationMessage,
    ) -> str:
        shown, tenant = f"webhook at {rule.webhook_host}", caller.tenant
        if caller.principal.role is not Role.ADMIN:
            return f"{shown} was not called: this needs the role admin"
        if not url:
            return f"{shown}: the key of its address is lost: enter the address again"
        event = None
        if notification.event:
            with suppress(KilocamError):  # a call without details is better than none
                event = await self.event(caller.principal, notification.camera, notification.event)
        limit = None if tenant == DEFAULT_TENANT else partial(self.networks.service_address, tenant)
        try:
            async with open_client(_ANSWER_S, context=self._tls) as client:
                body = _webhook_body(notification, message, event)
                await post_json(client, url, body, {}, answer_s=_ANSWER_S, open_address=limit)
        except OutputError as error:
            return str(error)
        except OSError as error:
            return f"{shown}: {error}"
        caller.audit("rule_called_webhook", detail=f"name={json.dumps(rule.name)}")
        return ""

    async def _turn(
        self, caller: Caller, rule: NotificationRule, turn: PresetTurn, notification: Notification
    ) -> str:
        is_event = notification.kind in ("event", "search")
        if now_us() - notification.at_us > (_MAX_EVENT_AGE_US if is_event else _MAX_FAULT_AGE_US):
            causes = (e for e in notification.problem.split("; ") if e.startswith(_NOT_TURNED))
            return next(causes, f"{_NOT_TURNED}the event was too long ago")
        try:
            caller.for_camera(turn.camera).need(Role.OPERATOR, "go_to_preset", reach=Reach.CAMERA)
            last = await self.documents.get_or(caller.tenant, _LastTurn(id=notification.camera))
            if last.may_have_caused(notification):
                return ""
            # Noted first: a camera may also turn if its answer is lost.
            begun = _LastTurn(id=turn.camera, at_us=now_us(), event=notification.event)
            await self.documents.put(caller.tenant, begun)
            await self.go_to_preset(caller, turn.camera, turn.preset)
        except Exception as error:  # noqa: BLE001 - `to_problem` logs unexpected ones
            return f"{_NOT_TURNED}{self.to_problem(error)}"
        caller.audit("rule_turned_camera", turn.camera, f"name={json.dumps(rule.name)}")
        return ""

    def _caller(self, user: Principal) -> Caller:
        return Caller(tenant=user.tenant, principal=user, audit_log=self.audit_log)


def _context(tenant: str) -> str:
    return f"{tenant}/notification/webhook"


def _webhook_body(sent: Notification, message: NotificationMessage, event: Event | None) -> bytes:
    kind, is_over = problem_of(sent.kind)
    subject = "" if sent.camera else sent.label
    return json.dumps(
        {
            "schema": "kilocam.notification",
            "version": 1,
            "id": message.tag,
            "rule": sent.rule,
            "title": message.title,
            "text": message.body,
            "kind": sent.kind,
            "camera": sent.camera,
            "at": format_time(sent.at_us),
            "detail": sent.detail,
            "event": event_out(event).model_dump(mode="json", by_alias=True) if event else None,
            "problem": {"kind": kind, "subject": subject, "is_over": is_over} if kind else None,
        }
    ).encode()
