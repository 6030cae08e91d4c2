"""Words for the detail of a notification: the hit of a drawn rule, or an absence."""

from collections.abc import Mapping
from datetime import datetime, timedelta, tzinfo

from kilocam.core.languages import translatable, translate

_HITS = {
    "zone": translatable("In the zone {rule}"),
    "left_to_right": translatable("Went in at {rule}"),
    "right_to_left": translatable("Went out at {rule}"),
    "loitering": translatable("Loitering: {rule}"),
    "crowd": translatable("Crowd: {rule}"),
    "left_object": translatable("Left object: {rule}"),
    "speed": translatable("Too fast: {rule}"),
}
"""By the kind of rule, or by the direction at a line."""
_ABSENCES = {
    "nothing": translatable("Nothing of this kind happened since {time}"),
    "blind": translatable("Could not see all that happened since {time}"),
}


def describe_detail(what: str, detail: Mapping[str, str], at_us: int, zone: tzinfo) -> str:
    """What happened, in the present language; `what` is the noun for the event's class."""
    if text := _ABSENCES.get(detail.get("absence", "")):
        since = datetime.fromisoformat(detail["since"]).astimezone(zone)
        is_recent = datetime.fromtimestamp(at_us / 1e6, zone) - since < timedelta(days=1)
        return translate(text, time=f"{since:%H:%M}" if is_recent else f"{since:%Y-%m-%d %H:%M}")
    if text := _HITS.get(detail.get("direction") or detail.get("kind", "")):
        hit = translate(text, rule=detail["rule"])
        return hit if detail["kind"] == "crowd" else f"{what} · {hit}"
    return what
