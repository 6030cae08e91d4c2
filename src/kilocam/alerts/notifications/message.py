"""Composes the text of a notification, in the language of its notification rule."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta, tzinfo

from kilocam.alerts.notifications.inbox import Notification
from kilocam.alerts.notifications.problems.names import problem_of
from kilocam.core import MINUTE_US, EventSource, format_time, source_of_event
from kilocam.core.languages import (
    capitalise,
    translatable,
    translate,
    translate_noun,
    translate_term,
    use_language,
)
from kilocam.core.problem_kinds import PROBLEM_KINDS, describe_problem
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events import Event
from kilocam.events.kinds.event_attributes import (
    DELIVERED,
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    TAKEN,
)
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


_HITS = {
    "zone": translatable("In the zone {rule}"),
    "left_to_right": translatable("Went in at {rule}"),
    "right_to_left": translatable("Went out at {rule}"),
    "loitering": translatable("Loitering: {rule}"),
    "crowd": translatable("Crowd: {rule}"),
    "left_object": translatable("Left object: {rule}"),
    "speed": translatable("Too fast: {rule}"),
}
"""The wording for the hit of a drawn rule, by the rule's kind or by the direction at a line."""
_ABSENCES = {
    "nothing": translatable("Nothing of this kind happened since {time}"),
    "blind": translatable("Could not see all that happened since {time}"),
}
_RECOGNISED = {
    DELIVERED: translatable("parcel delivered"),
    TAKEN: translatable("parcel taken"),
    FACE_KNOWN: translatable("Known person"),
    FACE_STRANGER: translatable("Stranger"),
    FACE_NOT_SEEN: translatable("Person, face not seen"),
}


def describe_recognised(event: Event, at_us: int, zone: tzinfo) -> str:
    """The sound, state, parcel or face of an event, in the present language; else empty."""
    if event.sound:
        return translate_term("sound", event.sound, event.sound)
    if event.state_box:
        state = f"{event.state_box}: {event.state}"
        if at_us - event.start_us < MINUTE_US:
            return state
        since = datetime.fromtimestamp(event.start_us / 1e6, zone)
        return translate("{state} since {time}", state=state, time=_format_since(since, at_us))
    text = _RECOGNISED.get(event.state or event.face, "")
    return event.name or (text and translate(text))


def describe_detail(what: str, detail: Mapping[str, str], at_us: int, zone: tzinfo) -> str:
    """What happened, in the present language; `what` is the noun for the event's class."""
    if text := _ABSENCES.get(detail.get("absence", "")):
        since = datetime.fromisoformat(detail["since"]).astimezone(zone)
        return translate(text, time=_format_since(since, at_us))
    if text := _HITS.get(detail.get("direction") or detail.get("kind", "")):
        hit = translate(text, rule=detail["rule"])
        return hit if detail["kind"] == "crowd" else f"{what} · {hit}"
    return what


def _format_since(since: datetime, at_us: int) -> str:
    is_recent = datetime.fromtimestamp(at_us / 1e6, since.tzinfo) - since < timedelta(days=1)
    return f"{since:%H:%M}" if is_recent else f"{since:%Y-%m-%d %H:%M}"
