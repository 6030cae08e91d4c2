"""Composes the text of a notification, in the language of its notification rule."""

from dataclasses import dataclass
from datetime import datetime, tzinfo

from kilocam.alerts.notifications.details import describe_detail, describe_recognised
from kilocam.alerts.notifications.inbox import Notification
from kilocam.alerts.notifications.problems.names import problem_of
from kilocam.core import EventSource, format_time, source_of_event
from kilocam.core.languages import capitalise, translatable, translate, translate_noun, use_language
from kilocam.core.problem_kinds import PROBLEM_KINDS, describe_problem
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events import Event
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.public_event import describe_plate
from kilocam.events.reports.story.public_story import link_to_moment

_SUBJECTS: dict[str, str] = {
    **{kind: words[0] for kind, words in PROBLEM_KINDS.items() if kind in FAULT_LABELS},
    "line": translatable("Line crossed"),
    "speech": translatable("Speech"),
    UNKNOWN: translatable("Something moved"),
}
"""The wording for the labels that a message does not call by the noun of their class."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationMessage:
    """A message; its links are relative to the server's address and need a sign-in."""

    title: str
    body: str
    link: str
    picture: str
    tag: str
    """Identifies the message, so that a device shows it only once even if it arrives twice."""


def compose_message(
    notification: Notification,
    camera_name: str,
    language: str,
    zone: tzinfo,
    event: Event | None = None,
    *,
    story: str = "",
) -> NotificationMessage:
    """Compose a message such as "Person · Front door · 02:04", with advice or a story below.

    `event` is as the receiver may see it.
    """
    subject, camera, at_us = (
        notification.label or notification.kind,
        notification.camera,
        notification.at_us,
    )
    problem, is_over = problem_of(notification.kind)
    advice = ""
    others = notification.count - 1 + int(notification.detail.get("other_cameras", 0))
    more = f" (+{others})" if others else ""
    with use_language(language):
        what: str = translate_noun(subject, subject.replace("_", " "))
        if subject in _SUBJECTS and source_of_event(notification.event) is not EventSource.EXTERNAL:
            what = translate(_SUBJECTS[subject])
        if problem:
            what, advice, _ = describe_problem(problem, notification.detail.get("cause", ""))
            camera_name = camera_name or notification.label
        else:
            recognised = describe_recognised(event, at_us, zone) if event else ""
            what = describe_detail(recognised or what, notification.detail, at_us, zone)
        if is_over:
            what, advice = translate("Resolved: {problem}", problem=what), ""
        doubt = translate("not checked") if notification.not_checked else ""
    parts = (
        capitalise(what),
        doubt,
        describe_plate(event) if event else "",
        (camera_name + more).strip(),
        f"{datetime.fromtimestamp(at_us // 1_000_000, zone):%H:%M}",
    )
    link, picture = f"/#/camera/{camera}" if camera else "/#/health" if problem else "/", ""
    if notification.event:
        link = link_to_moment(camera, at_us, notification.event)
        picture = f"/v1/cameras/{camera}/snapshot.jpg?at={format_time(at_us)}&width=640&masked=true"
    body = f"{' · '.join(filter(None, parts))}\n{advice or story}".rstrip()
    return NotificationMessage(
        title=notification.rule_name,
        body=body,
        link=link,
        picture=picture,
        tag=f"{notification.id}-{at_us}",
    )
