"""The parts of the answer to "what is he doing?": the action in other languages, and facts."""

import re

from kilocam.ask.text_format import format_length, format_zones, join_parts, join_words
from kilocam.ask.wording.event_text import describe_event
from kilocam.core.languages import capitalise, current_language, translatable, translate
from kilocam.events.types import Event

_ACTIONS = {
    r"riding \w+ (?:bicycle|bike)|cycling|biking": translatable("is riding a bicycle"),
    "phone": translatable("is using a phone"),
    "carrying|holding": translatable("is holding something"),
    "running|jogging": translatable("is running"),
    "walking|crossing": translatable("is walking"),
    "standing|waiting": translatable("is standing"),
    "sitting": translatable("is sitting"),
    "lying|laying|sleeping": translatable("is lying down"),
    "talking|speaking": translatable("is talking"),
    "eating|drinking|grazing": translatable("is eating or drinking"),
    "looking": translatable("is looking at something"),
    "driving": translatable("is driving"),
    "parked": translatable("is parked"),
}
"""What can be told in another language of a sentence by a model that writes only English."""


def translate_caption(caption: str, language: str) -> str:
    """What can be told of a model's sentence in the current language; empty if nothing."""
    if language == current_language():
        return caption
    text = "" if re.search(r"\bnot?\b|n't", caption.lower()) else caption.lower()
    found = (each for words, each in _ACTIONS.items() if re.search(rf"\b(?:{words})\b", text))
    return join_words([translate(each) for each in found])


def describe_facts(event: Event, facts: str, *, is_action: bool) -> str:
    """Name an event, unless `facts` does; for an action, add how long and where it was."""
    facts = facts or f"{capitalise(describe_event(event))}."
    if not is_action:
        return facts
    length = format_length(event.end_us - event.start_us)
    is_still = event.still and event.shows_object
    zones = format_zones(event.zones)
    return join_parts(
        facts,
        translate("{length}, from the first to the last picture.", length=length),
        translate("It was not moving when it was last seen.") if is_still else "",
        translate("Zones: {zones}.", zones=join_words(zones)) if zones else "",
    )
