"""Turns the plan of an alert into its condition, or says why that would not work.

Every way to an alert in words passes through here, so all give the same condition.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace

from pydantic import ValidationError

from kilocam.alerts.condition import ALL_HOURS, Condition, check_condition
from kilocam.alerts.search_terms import find_plate, search_words
from kilocam.ask.grammar.noun_phrases import find_subjects, split_words
from kilocam.ask.grammar.refusals import NO_LIST
from kilocam.ask.plan import NO_CONDITION, Intent, QuestionPlan, UnusableAlert, group_labels
from kilocam.ask.text_format import describe_hours, join_parts
from kilocam.ask.wording.event_text import (
    english_or,
    quote_all,
    quote_description,
    quote_words,
)
from kilocam.core.languages import translate
from kilocam.core.schedules.weekly import split_times
from kilocam.core.types.object_classes import KIND_OF
from kilocam.core.types.plates import looks_like_plate, name_words
from kilocam.core.units import find_timezone
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.kinds.reported_events import SIGNAL_LABELS
from kilocam.events.search import lexicon
from kilocam.events.search.back_translation import translate_back
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.plate_mentions import names_lists
from kilocam.events.search.query_parser import SearchQuery
from kilocam.events.search.vocabulary import COLOURS, EVENT_WORDS, SOUND_WORDS
from kilocam.events.visual_search.picture_checks.questions import MAX_DESCRIPTION_LENGTH
from kilocam.fleet import InvalidField


class MissingModel(UnusableAlert):
    """The alert needs a model that is not there; `model` is its name in the catalogue."""

    def __init__(self, text: str, model: str) -> None:
        super().__init__(text)
        self.model = model


@dataclass(frozen=True, slots=True)
class AlertReading:
    """The condition of a sentence, and the plan with only the parts that it checks."""

    condition: Condition
    plan: QuestionPlan
    note: str
    """What it does not check, as sentences."""
    missing_model: str = ""
    """It could check all."""


def condition_of_plan(
    plan: QuestionPlan,
    timezone: str,
    *,
    has_vision_model: bool,
    regions: Collection[str] = (),
) -> AlertReading:
    """Return the condition of a plan; `regions` are those of its groups that cameras do not have.

    Raises:
        MissingModel: it works once a vision-language model is added.
        UnusableAlert: it would never fire, or for more than was asked.
    """
    if looks_like_plate(plan.plate_words) and not (plan.plates and plan.plates.known.entries):
        plan = replace(plan, phrases=(*plan.phrases, plan.plate_words.lower()), plate_words="")
    if problem := _unsupported_part(plan) or _impossible_match(plan):
        raise UnusableAlert(problem)
    note, missing_model = _describe_limits(plan), ""
    if plan.description and not has_vision_model:
        missing_model = VISION_MODEL
        plan, unchecked = _without_description(plan)
        note = join_parts(unchecked, note)
    try:
        condition = _make_condition(plan, timezone, regions)
        if not condition.problems:
            check_condition(condition)
    except ValidationError:
        raise UnusableAlert(translate("The plan has too many words.")) from None
    except InvalidField as error:
        text = english_or(f"{error.field}: {error}", translate("This alert cannot be saved."))
        raise UnusableAlert(text) from error
    if condition.schedule:
        note = join_parts(note, condition.schedule.describe_location(find_timezone(timezone)))
    return AlertReading(condition, plan, note, missing_model)


def are_words_meant(query: SearchQuery, plan: QuestionPlan | None, error: Exception) -> bool:
    """Whether a text that has no plan, or one that is refused, is a search for its words."""
    if plan is None:
        return not isinstance(error, UnusableAlert)
    further = plan.without_recognition().further
    has_more = plan.hours or plan.min_seconds or plan.plate_words or further != NO_CONDITION
    return not has_more and (not plan.labels or EVENT_WORDS.issuperset(query.words))


def condition_of_words(query: SearchQuery, text: str) -> AlertReading:
    """Return the condition of a search for words: "parcel at gate"."""
    plan = QuestionPlan(
        intent=Intent.ALERT,
        labels=query.labels,
        cameras=query.cameras,
        zones=query.zones,
        words=query.words,
        remainder=tuple(search_words(query, text).split()),
        phrases=tuple(" ".join(each.runs) for each in query.phrases),
    )
    note = _describe_limits(plan)
    is_text = (
        plan.phrases
        or _names_sound(plan)
        or not lexicon.TEXT_AND_AUDIO_CLASSES.isdisjoint(plan.labels)
    )
    if plan.labels and COLOURS.issuperset(plan.words):
        note = translate("Each of these colours counts for each of these objects.")
    elif not (note or is_text or _plate(plan) or {*plan.words} <= EVENT_WORDS):
        note = translate(
            "I cannot recognise {words} in pictures. Only a sign, speech, a sound or a caption "
            "with these words gives an alert.",
            words=quote_all(plan.words),
        )
    return AlertReading(_make_condition(plan, "", ()), plan, note)


def _make_condition(plan: QuestionPlan, timezone: str, regions: Collection[str]) -> Condition:
    further, words, plate = plan.further, _words(plan), _plate(plan)
    phrases = tuple(each for each in plan.phrases if any(map(str.isalnum, each)))
    if plate and (plan.colours or plan.zones):  # no sign has these
        words = phrases = ()
    words = (" or ".join(words),) if words and "or" in plan.remainder else words
    needs_all = len(plan.colours) > 1 and not plan.any_colour
    has_groups = plan.groups and set(plan.groups).isdisjoint(regions)
    has_subject = plan.labels or plan.colours or words or phrases or plan.plate_words
    hours, schedule = split_times(plan.hours)
    return Condition.model_validate(
        {
            **dict(further),
            "cameras": [e for e in plan.cameras if not has_groups or e in plan.places],
            "groups": plan.groups if has_groups else (),
            "zones": plan.zones,
            "classes": ()
            if further.names
            else group_labels(plan.candidate_labels),  # face or plate
            "any_event": not has_subject and further == NO_CONDITION,
            "colours": () if needs_all else plan.colours,
            "words": (*words, *plan.colours) if needs_all else words,
            "phrases": phrases,
            "plate": plate or further.plate,
            **_listed_plates(plan),
            "hours": hours or ALL_HOURS,
            "schedule": schedule or further.schedule,
            "timezone": timezone if plan.hours or further.absence else "",
            "min_seconds": plan.min_seconds,
            "description": plan.description,
        }
    )


def _listed_plates(plan: QuestionPlan) -> dict[str, object]:
    """The fields for "unknown plates", for the name of a list, or for that of one vehicle."""
    if not plan.plate_words:
        return {}
    if names_lists(plan.plate_words):
        return {"plates": "unlisted" if plan.plates and plan.plates.keys is None else "listed"}
    name = name_words(plan.plate_words)
    entries = plan.plates.known.by_name.get(" ".join(name), ()) if plan.plates else ()
    if lists := sorted({each.list_id for each in entries if name_words(each.list_name) == name}):
        return {"plates": "listed", "plate_lists": lists}
    if len({each.key for each in entries}) == 1:
        return {"plate": entries[0].plate}
    raise UnusableAlert(translate(NO_LIST))


def _without_description(plan: QuestionPlan) -> tuple[QuestionPlan, str]:
    """Keep the classes of "a pickup" or "a person with a bag"; return also what is not checked."""
    text = translate(
        'Only a vision model can check for {description}. Add one with "{command}".',
        description=quote_description(plan.description),
        command=f"kilocam models add {VISION_MODEL}",
    )
    words = split_words(plan.description)
    nouns = [at for at, word in enumerate(words) if word not in lexicon.LINKS | COLOURS]
    last = max(find_subjects(words), default=len(words))
    if plan.further.absence:  # "no delivery truck" is of use also by its class
        nouns = [at for at in nouns if at >= last]
    if {"without", "or"} & {*words[last:]} or not all(lexicon.kind_of(words[at]) for at in nouns):
        raise MissingModel(text, VISION_MODEL)
    others = [label for at in nouns if at > last for label in lexicon.labels_of(words[at])]
    plan = plan.with_further(with_classes=(*plan.further.with_classes, *group_labels(others)))
    text = join_parts(text, translate("This alert goes by the class alone."))
    return replace(plan, description="", words=()), text


def _describe_limits(plan: QuestionPlan) -> str:
    moves = [e for e in plan.motion if e not in lexicon.PRESENCE_VERBS and not e.startswith("mov")]
    is_checked = plan.description or plan.min_seconds
    left_out = [*(plan.looks if plan.searches_text else ()), *(() if is_checked else moves)]
    signals = [word for word in _words(plan) if word in SIGNAL_LABELS and not plan.labels]
    signal, unseen = quote_words(signals[:1]), quote_words([plan.unseen])
    hours = describe_hours(plan.hours or ALL_HOURS)
    parts = (
        plan.guesses_hours
        and translate("I took these times, for every week: {hours}. Check them.", hours=hours),
        signals
        and not _names_sound(plan)
        and translate("Only cameras that report {words} give this alert.", words=signal),
        plan.unseen and translate("One picture cannot show {words}.", words=unseen),
        plan.away and translate("It fires at home and away. Choose the mode in the alert."),
        left_out and translate("I left out {words}.", words=quote_words(left_out, "and")),
    )
    return join_parts(*(each for each in parts if isinstance(each, str)))


def _unsupported_part(plan: QuestionPlan) -> str:
    if plan.intent is not Intent.ALERT or plan.event:
        return translate('This is no alert. Begin the sentence with "Tell me when".')
    if plan.is_foreign:
        return translate(
            "I did not understand all words of this alert, and the vision model reads only "
            "English. Write the alert in English."
        )
    if len(plan.description) > MAX_DESCRIPTION_LENGTH:
        return translate("The plan has too many words.")
    if plan.from_us is not None or plan.to_us is not None:
        return translate('An alert has no date. Name times of day, such as "after 10 pm".')
    if plan.direction or (plan.together and not plan.description):
        return translate('For a direction, name a line, as in "a person crosses the door inward".')
    return ""


def _impossible_match(plan: QuestionPlan) -> str:
    has_objects = any(each in KIND_OF or each == CYCLIST for each in plan.labels)
    words = _words(plan)
    has_text = bool(words or plan.parsed_phrases)
    places_and_times = (plan.cameras, plan.zones, plan.hours, plan.min_seconds)
    has_subject = plan.labels or plan.colours or plan.description or plan.plate_words or has_text
    if not (has_subject or any(places_and_times) or plan.further != NO_CONDITION):
        return translate("That would notify you of everything. Name an object, a camera or a word.")
    if plan.description and not has_objects:
        return translate(
            "This alert would never fire, because only pictures of people, vehicles, animals and "
            'bags are checked. Name one of them, as in "a person with a package".'
        )
    if _plate(plan):
        return ""
    is_text = plan.searches_text or _names_sound(plan)
    if words and not is_text and (has_objects or not EVENT_WORDS.issuperset(words)):
        return translate(
            'This alert would never fire, because I cannot recognise "{words}". Put spoken or '
            "written words in quotation marks.",
            words=" ".join(translate_back(words)),
        )
    needs_object = plan.colours or plan.zones or plan.description or plan.further.rules
    if (has_text or (plan.searches_text and not has_objects)) and (
        needs_object or (has_objects and not plan.searches_text)
    ):
        return translate(
            "This alert would never fire, because speech, signs and sounds belong to no object, "
            "colour or zone. Leave out one of the two parts."
        )
    return ""


def _words(plan: QuestionPlan) -> tuple[str, ...]:
    """The words that an event must contain, without the operators of full-text search."""
    if plan.description:
        return ()
    words = (each.strip("-") for each in " ".join(plan.words).replace('"', " ").lower().split())
    return tuple(each for each in words if each not in ("", "or"))


def _names_sound(plan: QuestionPlan) -> bool:
    """Whether its words are those of a sound's event."""
    return not plan.labels and not (SOUND_WORDS | {"glass"}).isdisjoint(plan.words)


def _plate(plan: QuestionPlan) -> str:
    return find_plate(SearchQuery(words=_words(plan), phrases=plan.parsed_phrases))
