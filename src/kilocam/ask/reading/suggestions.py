"""Makes questions to offer in place of a refused one. The reader keeps those that work."""

import re
from collections.abc import Iterator

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.intents import named_intent
from kilocam.ask.grammar.times import HABIT
from kilocam.ask.plan import Intent, QuestionPlan, UnclearQuestion, group_labels
from kilocam.ask.question_language import TranslatedQuestion
from kilocam.ask.reading.mentions import find_mentions, find_time_words
from kilocam.ask.text_format import format_camera, format_period, join_parts, join_words
from kilocam.ask.types import Suggestion
from kilocam.ask.wording.event_text import describe_classes, describe_place, name_class
from kilocam.core.languages import ENGLISH, translate
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES, labels_of


def list_choices(
    error: UnclearQuestion, typed: str, sentence: TranslatedQuestion
) -> list[Suggestion]:
    """The question with each choice in place of its unclear words."""
    unclear = re.escape(sentence.typed_for(error.typed))
    found = re.search(rf"(?<!\w){unclear}(?!\w)", typed, re.IGNORECASE) if unclear else None
    suggestions = []
    for choice in error.choices:
        question = f"{typed.rstrip('?.! ')} {translate('at {cameras}', cameras=choice)}"
        if found:
            question = typed[: found.start()] + choice + typed[found.end() :]
        suggestions.append(Suggestion(label=choice, question=question))
    return suggestions


def list_near_questions(
    sentence: TranslatedQuestion, context: QuestionContext, *, is_alert: bool
) -> Iterator[str]:
    """Plain questions with the first class, the cameras and the time of a sentence, or fewer."""
    found = find_mentions(sentence.english, context)
    named = (*map(labels_of, found.words), tuple(found.labels))
    labels = next((e for e in named if e and TEXT_AND_AUDIO_CLASSES.isdisjoint(e)), ())
    things = name_class(group_labels(labels or ("person",))[0], 2)
    cameras = join_words([format_camera(each) for each in sorted(found.cameras)[:3]], "or")
    where = cameras and translate("at {cameras}", cameras=cameras)
    is_english = sentence.language == ENGLISH
    when = find_time_words(sentence.english, context) if is_english else sentence.typed_time
    when = "" if when in ("yet", "already") or HABIT.search(when) else when
    if is_alert:
        start, times = translate("Notify me of {things}", things=things), [""]
    elif not labels:
        start, times = translate("What happened"), [when or translate("today"), translate("today")]
    elif named_intent(sentence.english.lower()) is Intent.COUNT:
        start, times = translate("Number of {things}", things=things), [when, ""]
    else:
        start, times = translate("Show me {things}", things=things), [when, ""]
    for time in dict.fromkeys(times):
        yield join_parts(start, where, time)


def describe_reading(plan: QuestionPlan, now_us: int) -> str:
    """The classes, places and time of a plan, where its sentence exists only in English."""
    when = "" if plan.from_us is None else format_period(plan.from_us, plan.to_us or now_us, now_us)
    return join_parts(describe_classes(plan), describe_place(plan).strip(), when)
