"""Sends notifications to a user's devices, and to the services of a notification rule."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from kilocam.alerts.notifications.apprise_services import ServiceSender, messages_at_once
from kilocam.alerts.notifications.delivery.health import DeliveryHealth
from kilocam.alerts.notifications.delivery.queue import DeliveryQueue
from kilocam.alerts.notifications.delivery.receivers import Receiver, ReceiverQueues
from kilocam.alerts.notifications.inbox import Inbox, Notification
from kilocam.alerts.notifications.message import NotificationMessage, compose_message
from kilocam.alerts.notifications.rules import NotificationRule
from kilocam.alerts.notifications.sample_picture import draw_sample_picture
from kilocam.alerts.notifications.web_push import GONE, PushDevice, PushSender
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core import KilocamError, backoff, now_us
from kilocam.core.background import cancel_tasks
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import TASK_FAILING
from kilocam.core.languages import use_language
from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.types.object_classes import PACKAGE, SEEN_LABELS, SOUND
from kilocam.events import Event, stored_labels
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.reports.story.facts import NO_PATH
from kilocam.events.reports.story.sentences import join_clauses, tell_in_message
from kilocam.fleet import (
    AddressCipher,
    DecryptionFailed,
    DocumentStore,
    InvalidField,
    Principal,
    hash_secret,
)
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import UserDirectory

if TYPE_CHECKING:  # it loads the decoders, and the control process imports this package
    from kilocam.alerts.notifications.notified_events import NotifiedEvents

_MAX_DEVICES = 20
_MAX_ATTEMPTS = 12
"""Maximum number of attempts to send a notification; with their pauses they take about an hour."""
_PICTURE_WAIT_S = 20.0
"""Time to wait for a notification's picture; after it, the message is sent without one."""
_TEST = "test"
"""The `kind` of the notification that tests a rule's receivers."""
_PATH_WAIT_S = 1.0
"""Time to wait for the object's path; after it, the message is sent with a shorter story."""
_DESCRIBED_LABELS = frozenset({*SEEN_LABELS, SOUND, STATE, PACKAGE})
"""For these labels the sender reads the event, because the message says more than the class."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationSender:
    """Sends each stored notification at least once.

    Each message has its own task, and waits only for its own receivers.
    """

    database: TenantDatabase
    documents: DocumentStore
    users: UserDirectory
    inbox: Inbox
    push: PushSender
    cipher: AddressCipher
    events: NotifiedEvents
    public_url: str
    searches: SavedSearchStore
    services: ServiceSender
    actions: Callable[[Principal, NotificationRule, Notification], dict[str, Receiver]]
    """Gives a rule's further receivers by id: its webhook, and the camera that it turns."""
    _receiver_queues: ReceiverQueues = field(default_factory=ReceiverQueues, init=False)
    _health: DeliveryHealth = field(default_factory=DeliveryHealth, init=False)
    _queues: dict[tuple[str, str], DeliveryQueue] = field(default_factory=dict, init=False)

    def seal_service(self, tenant: str, url: str) -> str:
        """Encrypt a service's Apprise URL for storing."""
        return self.cipher.seal(url, f"{tenant}/notification/service")

    def wake(self, tenant: str, region: str = "") -> None:
        """Send now, because notifications were stored."""
        self._queue(tenant, region).news.set()

    async def keep_sending(self, tenant: str, region: str = "") -> None:
        """One step of a loop: send all that is due, and wait for more."""
        await self.send_due(tenant, region)
        await self._health.forget_changed(tenant, self.documents)
        await self._queue(tenant, region).wait()

    async def send_due(self, tenant: str, region: str = "") -> None:
        """Send the due notifications of this server's or a region's events, until none is left."""
        queue, attempts = self._queue(tenant, region), dict[int, asyncio.Task[None]]()
        try:
            while True:
                try:
                    await self._start_due(tenant, queue, attempts)
                except KilocamError:
                    if not queue.sending:  # an attempt that is cut off could be sent twice
                        raise
                await cancel_tasks(
                    [attempts.pop(e) for e in attempts.keys() - queue.sending.keys()]
                )
                if queue.is_idle:
                    return
                await queue.wait()
        finally:
            await cancel_tasks(attempts.values())
            queue.sending.clear()

    def _queue(self, tenant: str, region: str) -> DeliveryQueue:
        if (tenant, region) not in self._queues:
            self._queues[tenant, region] = DeliveryQueue(self.database, tenant, region)
        return self._queues[tenant, region]

    async def _start_due(
        self, tenant: str, queue: DeliveryQueue, attempts: dict[int, asyncio.Task[None]]
    ) -> None:
        if not (due := await queue.claim_due()):
            return
        ids = list({each.rule for each, _ in due})
        rules = {e.id: e for e in await self.documents.list(tenant, NotificationRule, ids)}
        owners = list({rule.owner for rule in rules.values()})
        devices = await self.documents.list_owned(tenant, PushDevice, owners)
        for stored, corrected in due:
            rule = rules.get(stored.rule)
            user = self.users.principal(tenant, rule.user) if rule else None
            if rule and user and _is_still_wanted(user, rule, stored, corrected):
                queue.sending[stored.id] = due_now = replace(
                    stored, label=corrected or stored.label, rule_name=stored.rule_name or rule.name
                )
                attempt = self._attempt(queue, user, rule, due_now, _own(user, devices))
                attempts[stored.id] = asyncio.create_task(attempt)
            else:
                queue.settle(replace(stored, problem=""), None)

    async def _attempt(
        self,
        queue: DeliveryQueue,
        user: Principal,
        rule: NotificationRule,
        due: Notification,
        devices: Sequence[PushDevice],
    ) -> None:
        try:
            sent = await self._send(user, rule, due, devices, on_reached=queue.note_progress)
        except Exception as error:  # noqa: BLE001 - the edge of a task
            sent = replace(queue.sending.get(due.id, due), problem=_describe_unexpected(error))
        has_failed = sent.problem not in ("", GONE)
        if not due.kind.startswith(TASK_FAILING):  # or a dead receiver would report itself for ever
            self._health.note(user.tenant, rule, sent.problem if has_failed else "")
        again = has_failed and sent.attempts < _MAX_ATTEMPTS
        waits_s = [backoff(sent.attempts, 10, 900), *map(self.push.wait_s, devices)]
        queue.settle(sent, max(waits_s) if again else None)

    async def devices(self, user: Principal) -> list[PushDevice]:
        """The devices on which a user has turned push on."""
        return _own(user, await self.documents.list_owned(user.tenant, PushDevice, [user.subject]))

    async def add_device(self, user: Principal, *, endpoint: str, p256dh: str, auth: str) -> None:
        """Store a browser's push subscription; it belongs to the last user who sent it."""
        if not user.user:
            raise InvalidField("endpoint", "tokens get no notifications: sign in as a user")
        device = PushDevice(
            id=hash_secret(endpoint)[:32],
            owner=user.subject,
            stamp=user.stamp,
            endpoint=endpoint,
            p256dh=p256dh,
            auth=auth,
        )
        await asyncio.to_thread(self.push.prepare, device)
        if len({device.id, *(each.id for each in await self.devices(user))}) > _MAX_DEVICES:
            raise InvalidField("endpoint", f"you have {_MAX_DEVICES} devices: turn push off on one")
        await self.documents.put(user.tenant, device)

    async def send(
        self, user: Principal, rule: NotificationRule, notification: Notification
    ) -> Notification:
        """Try all receivers once, without the queue; the result has `reached` and `problem`.

        `problem` also names the services that took the message only without its picture.
        """
        devices, remarks = await self.devices(user), list[str]()
        sent = await self._send(user, rule, notification, devices, on_remark=remarks.append)
        if not sent.problem:
            self._health.note(user.tenant, rule, "")
        return replace(sent, problem="; ".join(filter(None, (sent.problem, *sorted(remarks)))))

    async def _send(
        self,
        user: Principal,
        rule: NotificationRule,
        notification: Notification,
        devices: Sequence[PushDevice],
        *,
        on_reached: Callable[[Notification], None] = lambda _: None,
        on_remark: Callable[[str], None] = _log.warning,
    ) -> Notification:
        details = self.users.cameras(user.tenant).get(notification.camera)
        camera_name = (details.name if details else "") or notification.camera
        zone = self.users.zone(user.tenant)
        sent, event = await self._read_event(user, notification)
        if sent.event and await self._reveals_hidden_face(user, rule, sent.camera, event):
            return replace(sent, problem="")
        language = rule.other_language or rule.language
        story = await self._tell_story(user, event, language) if event else ""
        message = compose_message(sent, camera_name, language, zone, event, story=story)

        async def send_to(id_: str, receiver: Receiver) -> str:
            nonlocal sent
            try:
                problem = await self._receiver_queues.send(user.tenant, receiver, message)
            except Exception as error:  # noqa: BLE001 - it must not end the other receivers
                return f"{receiver.name}: {_describe_unexpected(error)}"
            if not problem:
                on_reached(sent := replace(sent, reached=[*sent.reached, id_]))
            return problem

        receivers = self._receivers(user, rule, sent, devices, on_remark).items()
        problems = await asyncio.gather(
            *(send_to(id_, each) for id_, each in receivers if id_ not in notification.reached)
        )
        return replace(sent, problem="; ".join(sorted(set(problems) - {""})))

    async def _reveals_hidden_face(
        self, user: Principal, rule: NotificationRule, camera: str, event: Event | None
    ) -> bool:
        """Whether sending would reveal a face or name that the user may no longer see.

        The rule's title alone tells who was there, and a permission may have ended since the match.
        """
        searches = await self.searches.list_searches(user.tenant) if rule.search else ()
        rule = next((rule.for_search(e.condition) for e in searches if e.name == rule.search), rule)
        if not rule.asks_who:
            return False
        if event is not None:
            return not rule.accepts_name(event)
        known = await self.events.cameras.known_names(Caller.of(user))  # the event's region is away
        if rule.faces:
            return camera not in known.people.cameras
        here = replace(known, people=known.people.only_at(frozenset([camera])))
        return not any(map(here.find, rule.names))

    def _receivers(
        self,
        user: Principal,
        rule: NotificationRule,
        notification: Notification,
        devices: Sequence[PushDevice],
        on_remark: Callable[[str], None],
    ) -> dict[str, Receiver]:
        tenant = user.tenant
        found = {
            e.id: Receiver("the push service", e.endpoint, partial(self._to_device, tenant, e))
            for e in devices
        }
        for sealed, name in zip(rule.services, rule.service_names, strict=True):
            url = ""
            with suppress(DecryptionFailed):
                url = self.cipher.unseal(sealed, f"{tenant}/notification/service")
            send = partial(self._to_service, user, notification, url, name, on_remark=on_remark)
            found[hash_secret(sealed)[:16]] = Receiver(name, url, send, messages_at_once(tenant))
        return found | self.actions(user, rule, notification)

    async def _read_event(
        self, user: Principal, stored: Notification
    ) -> tuple[Notification, Event | None]:
        """Read a notification's event, and fill in its label; the event is None if unavailable.

        Plates and names are not stored with the notification, so they come from the event.
        """
        if stored.region or stored.label in _DESCRIBED_LABELS:
            with suppress(KilocamError):  # an intruder may have cut the line: do not wait for it
                event = await self.events.event(user, stored.camera, stored.event)
                return replace(stored, label=stored.label or event.label), event
        return replace(stored, label=stored.subject), None

    async def _tell_story(self, user: Principal, event: Event, language: str) -> str:
        path = NO_PATH
        if event.shows_object:
            with suppress(KilocamError, TimeoutError):
                async with asyncio.timeout(_PATH_WAIT_S):
                    path = await self.events.path(user, event)
        with use_language(language):
            return join_clauses(tell_in_message(event, path, now_us()))

    async def _to_device(
        self, tenant: str, device: PushDevice, message: NotificationMessage
    ) -> str:
        problem = await self.push.send(device, message)
        if problem == GONE:
            await self.documents.remove(tenant, PushDevice, device.id)
        return problem

    async def _to_service(
        self,
        user: Principal,
        about: Notification,
        url: str,
        name: str,
        message: NotificationMessage,
        *,
        on_remark: Callable[[str], None],
    ) -> str:
        link = f"\n{self.public_url.rstrip('/')}{message.link}" if self.public_url else ""
        send = partial(self._is_accepted, user.tenant, url, message.title, message.body + link)
        picture = await self._read_picture(user, about)
        try:
            if await send(picture):
                return ""
            if picture and await send(b""):  # Apprise does not tell why a service has refused
                on_remark(f"{name} took the message only without its picture: allow files there")
                return ""
        except AddressClosed as error:
            return f"{name}: {error}"
        return f"{name} did not take the message: check its address in the rule"

    async def _is_accepted(
        self, tenant: str, url: str, title: str, body: str, picture: bytes
    ) -> bool:
        """Whether a service takes a message; raises `AddressClosed`."""
        try:
            return bool(url) and await self.services.send(tenant, url, title, body, picture)
        except AddressClosed:
            raise
        except OSError:  # also the timeout
            return False

    async def _read_picture(self, user: Principal, about: Notification) -> bytes:
        """The JPEG for a notification; empty if it cannot be read in time."""
        if about.kind == _TEST:
            return await asyncio.to_thread(draw_sample_picture)
        if about.event:
            with suppress(KilocamError, OSError):
                async with asyncio.timeout(_PICTURE_WAIT_S):
                    return await self.events.picture(user, about.camera, about.at_us)
        return b""


def _own(user: Principal, devices: Sequence[PushDevice]) -> list[PushDevice]:
    return [each for each in devices if (each.owner, each.stamp) == (user.subject, user.stamp)]


def _is_still_wanted(
    user: Principal, rule: NotificationRule, stored: Notification, corrected: str | None
) -> bool:
    """Whether a stored notification should still be sent, after changes since its match.

    The user may have lost the camera, or the event's class may have been corrected. A corrected
    match of a saved search is never sent.
    """
    if corrected == "" or (stored.camera and not user.sees(stored.camera)):
        return False
    if corrected in (None, stored.label):
        return True
    is_chosen = not rule.wanted_classes or corrected in stored_labels(rule.wanted_classes)
    is_excluded = corrected in stored_labels(rule.excluded_classes)
    return rule.trigger == "event" and is_chosen and not is_excluded


def _describe_unexpected(error: Exception) -> str:
    if isinstance(error, KilocamError):
        return str(error)
    _log.error("sending a notification failed", exc_info=error)
    return f"{type(error).__name__}; the log has the traceback"
