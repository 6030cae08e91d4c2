"""Sends notifications to the devices of a user and to the services of a rule."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial

from kilocam.accounts import UserDirectory
from kilocam.core import KilocamError
from kilocam.core.failures import LastingFailure
from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.retry import backoff
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events import Event, stored_labels
from kilocam.events.public_event import describe_plate
from kilocam.fleet import AddressCipher, DecryptionFailed, DocumentStore, Principal, hash_secret
from kilocam.ingest.tenant_networks import TenantNetworks
from kilocam.notifications.apprise_services import ServiceSender
from kilocam.notifications.inbox import Inbox, Notification
from kilocam.notifications.message import NotificationMessage, Receiver, compose_message
from kilocam.notifications.rules import NotificationRule
from kilocam.notifications.web_push import GONE, PushDevice, PushSender

_AT_ONCE = 8
_MAX_ATTEMPTS = 12
"""They take about an hour."""
_FAILURE_VALID_S = 3600.0
"""A rule may have nothing more to send, or be removed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationSender:
    """Sends at least once.

    `picture` gives a camera's JPEG of a moment, and `event` a camera's event, as a user may see
    them. Both ask the region, if the camera has one.
    """

    documents: DocumentStore
    users: UserDirectory
    inbox: Inbox
    push: PushSender
    cipher: AddressCipher
    picture: Callable[[Principal, str, int], Awaitable[bytes]]
    public_url: str
    event: Callable[[Principal, str, str], Awaitable[Event]] | None = None
    services: ServiceSender = field(
        default_factory=lambda: ServiceSender(TenantNetworks({}).service_rule)
    )
    actions: Callable[[Principal, NotificationRule, Notification], dict[str, Receiver]] = field(
        default=lambda *_: {}
    )
    """Further receivers by id: the webhook and the camera of a rule."""

    def seal_service(self, tenant: str, url: str) -> str:
        """The stored form of a service's URL."""
        return self.cipher.seal(url, f"{tenant}/notification/service")

    async def send_due(self, tenant: str, region: str = "") -> None:
        """Send the new notifications of this server or a region, and those that are due again."""
        while due := await self.inbox.claim_due(tenant, _AT_ONCE, region):
            await asyncio.gather(*(self._attempt(tenant, each) for each in due))

    async def _attempt(self, tenant: str, notification: Notification) -> None:
        sent, waits_s = replace(notification, problem=""), [backoff(notification.attempts, 10, 900)]
        corrected = await self.inbox.correct(tenant, notification)
        for rule in await self.documents.list(tenant, NotificationRule, [notification.rule]):
            user = self.users.principal(tenant, rule.user)
            if corrected is None or not _still_fits(rule, notification.label, corrected.label):
                break
            if user and user.sees(notification.camera):
                sent = await self.send(user, rule, corrected)
                _report_to_health(tenant, rule, sent.problem)
                if sent.problem:
                    waits_s += map(self.push.wait_s, await self.devices(user))
        again = sent.problem not in ("", GONE) and sent.attempts < _MAX_ATTEMPTS
        await self.inbox.settle(tenant, sent, max(waits_s) if again else None)

    async def devices(self, user: Principal) -> list[PushDevice]:
        """The devices on which a user has turned push on."""
        devices = await self.documents.list(user.tenant, PushDevice)
        return [each for each in devices if (each.owner, each.stamp) == (user.subject, user.stamp)]

    async def send(
        self, user: Principal, rule: NotificationRule, notification: Notification
    ) -> Notification:
        """Try all receivers that it has not reached; the result has `reached` and `problem`."""
        details = self.users.cameras(user.tenant).get(notification.camera)
        camera_name = (details.name if details else "") or notification.camera
        zone = self.users.zone(user.tenant)
        notification, plate = await self._read_event(user, notification)
        language = rule.other_language or rule.language
        message = compose_message(notification, camera_name, language, zone, plate)
        picture = b""
        if rule.services and notification.event:
            with suppress(KilocamError):  # a message without a picture is better than none
                picture = await self.picture(user, notification.camera, notification.at_us)
        receivers: Mapping[str, Receiver]
        receivers = {e.id: partial(self._to_device, e) for e in await self.devices(user)} | {
            hash_secret(sealed)[:16]: partial(self._to_service, sealed, name, picture)
            for sealed, name in zip(rule.services, rule.service_names, strict=True)
        }
        receivers = {**receivers, **self.actions(user, rule, notification)}
        waiting = [id_ for id_ in receivers if id_ not in notification.reached]
        problems = await asyncio.gather(*(receivers[id_](user.tenant, message) for id_ in waiting))
        reached = [id_ for id_, problem in zip(waiting, problems, strict=True) if not problem]
        return replace(
            notification,
            reached=[*notification.reached, *reached],
            problem="; ".join(sorted(set(problems) - {""})),
        )

    async def _read_event(self, user: Principal, stored: Notification) -> tuple[Notification, str]:
        """The notification with its label, and the plate, which expires too soon to be stored."""
        if self.event is not None and (stored.region or stored.label in PLATE_LABELS):
            with suppress(KilocamError):  # an intruder may have cut the line: do not wait for it
                event = await self.event(user, stored.camera, stored.event)
                return replace(stored, label=stored.label or event.label), describe_plate(event)
        return replace(stored, label=stored.subject), ""

    async def _to_device(
        self, device: PushDevice, tenant: str, message: NotificationMessage
    ) -> str:
        problem = await self.push.send(device, message)
        if problem == GONE:
            await self.documents.remove(tenant, PushDevice, device.id)
        return problem

    async def _to_service(
        self, sealed: str, name: str, picture: bytes, tenant: str, message: NotificationMessage
    ) -> str:
        link = f"\n{self.public_url.rstrip('/')}{message.link}" if self.public_url else ""
        with suppress(DecryptionFailed, OSError):  # also the timeout
            url = self.cipher.unseal(sealed, f"{tenant}/notification/service")
            try:
                if await self.services.send(
                    tenant, url, message.title, message.body + link, picture
                ):
                    return ""
            except AddressClosed as error:
                return f"{name}: {error}"
        return f"{name} did not take the message: check its address in the rule"


def _still_fits(rule: NotificationRule, detected: str, label: str) -> bool:
    """Whether a rule asks for an event whose class may be corrected. A saved search may not."""
    if label == detected:
        return True
    return rule.trigger == "event" and (not rule.classes or label in stored_labels(rule.classes))


def _report_to_health(tenant: str, rule: NotificationRule, problem: str) -> None:
    subject = f"alert {rule.name}"
    failure = LastingFailure("task_failing", "outputs", subject, tenant=tenant)
    if problem in ("", GONE):
        failure.clear()
    else:
        failure.report(problem, valid_s=_FAILURE_VALID_S)
