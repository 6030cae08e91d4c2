"""Phrases about the matches of a plan, which several kinds of answers share."""

from collections.abc import Mapping

from kilocam.ask.coverage import AUDIO_CLASSES
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_camera, join_parts
from kilocam.ask.wording.event_text import (
    describe_subject,
    name_class,
    quote_all,
    quote_words,
    searched_words,
)
from kilocam.core.languages import NounPhrase, capitalise, translatable, translate, translate_noun

MAX_SHARES = 12


def describe_matches(found: PlanResult, many: int) -> str:
    """Describe the matches: `2 people at gate today`."""
    things = describe_subject(found.plan, many)
    text = translate(
        "{count} {things}{where}{when}", count=many, things=things, **describe_scope(found)
    )
    if found.is_minimum:
        text = translate("at least {amount}", amount=text)
    return NounPhrase(text, things.form)


def describe_scope(found: PlanResult) -> dict[str, str]:
    """Return place and time; each begins with a space, or is empty."""
    return {"where": f" {found.where}".rstrip(), "when": f" {found.when}".rstrip()}


def describe_one(found: PlanResult) -> NounPhrase:
    """Describe one match: `person at gate`."""
    thing = describe_subject(found.plan, 1)
    return NounPhrase(join_parts(thing, found.where), thing.form)


def detection_verb(found: PlanResult) -> str:
    """Return how the events were detected: `seen`, `heard` or `read`."""
    labels = set(found.plan.labels)
    if labels and labels <= AUDIO_CLASSES:
        return "heard"
    return "read" if labels == {"text"} else "seen"


def describe_word_limits(plan: QuestionPlan, *, has_matches: bool = True) -> list[str]:
    """Say which words were only searched in texts, and which were left out."""
    unseen = (plan.unseen,) if plan.unseen else ()
    notes = (
        (plan.motion, translatable("I can't tell how something moved, so I left out {words}.")),
        (
            plan.looks,
            translatable("I can't recognise {words}, only people and their main colours."),
        ),
        (plan.body_styles, translatable("I can't recognise {words}.")),
        (unseen, translatable("One picture cannot show {words}, so I left it out.")),
    )
    texts = [translate(note, words=quote_words(words)) for words, note in notes if words]
    if plan.words and plan.labels != ("sound",):
        words = quote_all(searched_words(plan))
        texts.insert(
            0, translate("I looked for {words} in signs, speech and captions.", words=words)
        )
    matters = has_matches and (plan.is_uncertain or plan.description)
    return [mark_doubt(Doubt.READING, each) for each in texts] if matters else texts


def repeat_clause(found: PlanResult) -> str:
    """Say that one person may count several times; empty for speech and text."""
    kinds = found.plan.class_names
    if detection_verb(found) != "seen":
        return ""
    if len(kinds) == 1:
        return translate("one {thing} can count several times", thing=name_class(kinds[0]))
    return translate("one person or thing can count several times")


def repeat_note(found: PlanResult) -> str:
    """Return `repeat_clause` as a sentence."""
    clause = repeat_clause(found)
    return mark_doubt(Doubt.METHOD, f"{capitalise(clause)}.") if clause else ""


def describe_shares(classes: Mapping[str, int], cameras: Mapping[str, int]) -> list[str]:
    """Name the counts by label and by camera's id, if there are several."""
    parts = []
    for sentence, counts, name in (
        (translatable("By class: {counts}."), classes, translate_noun),
        (translatable("By camera: {counts}."), cameras, format_camera),
    ):
        named = sorted(((name(key), many) for key, many in counts.items()), key=most_first)
        shown = [f"{key} {many}" for key, many in named]
        if rest := shown[MAX_SHARES:]:
            shown[MAX_SHARES:] = [translate("{count} others", count=len(rest))]
        if len(shown) > 1:
            parts.append(translate(sentence, counts=", ".join(shown)))
    return parts


def most_first(item: tuple[str, int]) -> tuple[int, str]:
    """Sort key for a name with its count."""
    return -item[1], item[0]
