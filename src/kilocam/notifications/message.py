"""The text of a notification, in the language of its rule."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime, tzinfo

from kilocam.core import format_time
from kilocam.core.ids import EventSource, source_of_event
from kilocam.core.languages import capitalise, translatable, translate, translate_noun, use_language
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.notifications.inbox import Notification

_LEAD_US = 4_000_000
_SUBJECTS = {
    "offline": translatable("Offline"),
    "disk": translatable("Footage is not stored"),
    "no_analysis": translatable("No analysis"),
    "retention": translatable("Too little space for footage"),
    "frozen": translatable("Frozen picture"),
    "black": translatable("Black picture"),
    "covered": translatable("Covered"),
    "moved": translatable("Camera moved"),
    "out_of_focus": translatable("Out of focus"),
    "wrong_clock": translatable("Wrong clock"),
    "low_frame_rate": translatable("Low frame rate"),
    "low_bit_rate": translatable("Low bit rate"),
    "line": translatable("Line crossed"),
    "machine_away": translatable("Machine is away"),
    "speech": translatable("Speech"),
    UNKNOWN: translatable("Something moved"),
}
"""Subjects that are not called by the noun of their class."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationMessage:
    """A message; its links are relative to the server's address and need a sign-in."""

    title: str
    body: str
    link: str
    picture: str
    tag: str
    """A device shows a message that arrives twice only once."""


Receiver = Callable[[str, NotificationMessage], Awaitable[str]]
"""Takes a tenant's message; returns the problem, or an empty text."""


def compose_message(
    notification: Notification, camera_name: str, language: str, zone: tzinfo, plate: str = ""
) -> NotificationMessage:
    """Such as "Person · Front door · 02:04"."""
    subject, camera, at_us = (
        notification.label or notification.kind,
        notification.camera,
        notification.at_us,
    )
    if notification.kind == "machine_away":
        subject, camera_name = notification.kind, notification.label
    more = f" (+{notification.count - 1})" if notification.count > 1 else ""
    with use_language(language):
        what: str = translate_noun(subject, subject.replace("_", " "))
        if subject in _SUBJECTS and source_of_event(notification.event) is not EventSource.EXTERNAL:
            what = translate(_SUBJECTS[subject])
        doubt = translate("not checked") if notification.not_checked else ""
    parts = (
        capitalise(what),
        doubt,
        plate,
        camera_name + more,
        f"{datetime.fromtimestamp(at_us // 1_000_000, zone):%H:%M}",
    )
    link, picture = f"/#/camera/{camera}" if camera else "/", ""
    if notification.event:
        link += f"?at={format_time(at_us - _LEAD_US)}&event={notification.event}"
        picture = f"/v1/cameras/{camera}/snapshot.jpg?at={format_time(at_us)}&width=640"
    return NotificationMessage(
        title=notification.rule_name, body=" · ".join(filter(None, parts)), link=link,
        picture=picture, tag=f"{notification.id}-{at_us}",
    )  # fmt: skip
