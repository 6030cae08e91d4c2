"""Words for the detail of a notification: what was recognised, a hit, or an absence."""

from collections.abc import Mapping
from datetime import datetime, timedelta, tzinfo

from kilocam.core import MINUTE_US
from kilocam.core.languages import translatable, translate, translate_term
from kilocam.events import Event
from kilocam.events.kinds.event_attributes import (
    DELIVERED,
    FACE_KNOWN,
    FACE_NOT_SEEN,
    FACE_STRANGER,
    TAKEN,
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
