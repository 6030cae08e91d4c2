"""Answers "what is he doing?" with a sentence of the vision model, and with stored facts.

The sentence is only quoted: it changes no plan, no verdict and no citation.
"""

import re
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.text_format import format_length, format_zones, join_parts, join_words
from kilocam.ask.types import Reply, Step
from kilocam.ask.wording.event_text import describe_event, quote
from kilocam.core.languages import (
    capitalise,
    current_language,
    translatable,
    translate,
    translate_count,
)
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.types import Event
from kilocam.events.visual_search.picture_checks.types import ActionCaption, ActionRequest

_PROBLEMS = {
    "missing": translatable("Without a vision model, I can't tell what is being done."),
    "picture": translatable("It has no picture that is clear enough for the model."),
    "limit": translatable("The limits of a question allow no further picture."),
    "late": translatable("The model has not answered in time; ask again."),
    "failed": translatable("The model gave no usable answer."),
    "outdated": translatable('This copy of the model cannot write; renew it with "{command}".'),
}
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


async def describe_action(
    finder: EventFinder, event: Event, limit_s: float, facts: str = ""
) -> Reply:
    """Say what the object of an event is doing, or why that is not known; `facts` names it."""
    caption = ActionCaption(problem="picture")
    if event.shows_object:
        finder.report_step(Step(did="model", came="asking the vision model what the object does"))
        request = ActionRequest(
            limit_s=limit_s,
            language=current_language(),
            spent_tokens=finder.spent_tokens,
            sent_count=finder.sent_count,
        )
        caption = await finder.data.caption_action(event, request)
    reply = Reply(
        answer=_describe_facts(event, facts),
        citations=finder.data.cite([event]),
        coverage=translate("Only stored events were looked up."),
    )
    if not (words := translate_caption(caption.text, caption.language).rstrip(".")):
        text = join_parts(reply.answer, mark_doubt(Doubt.READING, _describe_problem(caption)))
        missing = VISION_MODEL if caption.problem == "missing" else ""
        return replace(reply, answer=text, missing_model=missing)
    doubt = translate_count(
        caption.picture_count,
        "That is a model's reading of one picture, and may be wrong.",
        "That is a model's reading of {count} pictures, and may be wrong.",
    )
    reading = translate("According to {model}: {text}.", model=caption.model, text=quote(words))
    text = join_parts(reading, mark_doubt(Doubt.READING, doubt), reply.answer)
    return replace(reply, answer=text, coverage=doubt, by=caption.model)


def translate_caption(caption: str, language: str) -> str:
    """What can be told of a model's sentence in the current language; empty if nothing."""
    if language == current_language():
        return caption
    text = "" if re.search(r"\bnot?\b|n't", caption.lower()) else caption.lower()
    found = (each for words, each in _ACTIONS.items() if re.search(rf"\b(?:{words})\b", text))
    return join_words([translate(each) for each in found])


def _describe_problem(caption: ActionCaption) -> str:
    if caption.text:
        return translate("The model writes only English; ask in English for its sentence.")
    text = _PROBLEMS.get(caption.problem, _PROBLEMS["failed"])
    return translate(text, command=f"kilocam models add {VISION_MODEL}")


def _describe_facts(event: Event, facts: str) -> str:
    length = format_length(event.end_us - event.start_us)
    is_still = event.still and event.shows_object
    zones = format_zones(event.zones)
    return join_parts(
        facts or f"{capitalise(describe_event(event))}.",
        translate("{length}, from the first to the last picture.", length=length),
        translate("It was not moving when it was last seen.") if is_still else "",
        translate("Zones: {zones}.", zones=join_words(zones)) if zones else "",
    )
