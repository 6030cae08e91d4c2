"""Turns the plan of "tell me when …" into a saved search, or says why that would not work."""

from dataclasses import replace

from kilocam.alerts.released_searches import ReleasedSearch
from kilocam.alerts.search_terms import find_plate_keys
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.core.languages import translate
from kilocam.core.types.model_states import VISION_MODEL
from kilocam.core.types.object_classes import KIND_OF
from kilocam.core.types.plates import looks_like_plate
from kilocam.core.types.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import SearchQuery, split_name
from kilocam.events.search.vocabulary import SOUND_WORDS
from kilocam.visual_search.picture_checks.questions import MAX_DESCRIPTION_LENGTH

_SOUNDS = SOUND_WORDS | {"glass", "cries"}
_ALARM_KINDS = frozenset({"smoke", "fire", "car"})
_EVENT_WORDS = frozenset(SIGNAL_LABELS).union(*map(split_name, FAULT_LABELS))
"""Words that find events without a class being named."""


class MissingModel(UnsupportedQuestion):
    """The alert needs a model that is not there; `model` is its name in the catalogue."""

    def __init__(self, text: str, model: str) -> None:
        super().__init__(text)
        self.model = model


def check_alert_plan(plan: QuestionPlan, *, has_vision_model: bool) -> None:
    """Refuse an alert that would never fire, or that would fire for more than was asked.

    Raises:
        MissingModel: it works once a vision-language model is added.
        UnsupportedQuestion: the sentence has to be changed.
    """
    plan = _with_plate_as_phrase(plan)
    if problem := _unsupported_part(plan) or _impossible_match(plan):
        raise UnsupportedQuestion(problem)
    if plan.description and not has_vision_model:
        text = translate(
            'Only a vision model can check for "{description}". Add one with "{command}".',
            description=plan.description,
            command=f"kilocam models add {VISION_MODEL}",
        )
        raise MissingModel(text, VISION_MODEL)


def search_of_plan(plan: QuestionPlan, name: str, timezone: str) -> ReleasedSearch:
    """The saved search for a plan that has passed `check_alert_plan`."""
    plan = _with_plate_as_phrase(plan)
    colours = (" or " if plan.any_colour else " ").join(plan.colours)
    words = (" or " if "or" in plan.remainder else " ").join(_words(plan))
    return ReleasedSearch(
        name=name, query=name, cameras=plan.cameras, labels=plan.candidate_labels, zones=plan.zones,
        words=words or colours, plate_keys=_plate_keys(plan),
        patterns=tuple(each.pattern for each in plan.parsed_phrases), hours=plan.hours,
        timezone=timezone if plan.hours else "", min_seconds=plan.min_seconds,
        description=plan.description, note=describe_alert_needs(plan),
    )  # fmt: skip


def describe_alert_needs(plan: QuestionPlan) -> str:
    """A sentence on the optional model that the alert depends on, or an empty text."""
    if "sound" not in plan.labels and not _sound_words(plan):
        return ""
    return translate('Sounds are only found after "{command}".', command="kilocam setup --sounds")


def _with_plate_as_phrase(plan: QuestionPlan) -> QuestionPlan:
    """Saved searches know single plates, but neither names nor lists."""
    if not looks_like_plate(plan.plate_words):
        return plan
    return replace(plan, phrases=(*plan.phrases, plan.plate_words.lower()), plate_words="")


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
    if plan.plate_words:
        return translate(
            "For a number plate, save a search with the plate in quotation marks. For known or "
            "unknown plates, add a notification rule."
        )
    if plan.direction or (plan.together and not plan.description):
        return translate(
            "An alert cannot wait for a direction, or for several objects at once. Name one "
            "object, and a camera or a zone."
        )
    return ""


def _impossible_match(plan: QuestionPlan) -> str:
    has_objects = any(each in KIND_OF or each == CYCLIST for each in plan.labels)
    words = _words(plan)
    has_text = bool(words or plan.parsed_phrases)
    places_and_times = (plan.cameras, plan.zones, plan.hours, plan.min_seconds)
    if not any((plan.labels, plan.colours, plan.description, has_text, *places_and_times)):
        return translate("That would notify you of everything. Name an object, a camera or a word.")
    if plan.description and not has_objects:
        return translate(
            "This alert would never fire, because only pictures of people, vehicles, animals and "
            'bags are checked. Name one of them, as in "a person with a package".'
        )
    if _plate_keys(plan) and not plan.colours:
        return ""
    is_text = plan.searches_text or _sound_words(plan)
    if words and not is_text and (has_objects or not _EVENT_WORDS.issuperset(words)):
        return translate(
            'This alert would never fire, because I cannot recognise "{words}". Put spoken or '
            "written words in quotation marks.",
            words=" ".join(words),
        )
    needs_object = plan.colours or plan.zones or plan.description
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
    return _sound_words(plan) or tuple(each for each in words if each not in ("", "or"))


def _sound_words(plan: QuestionPlan) -> tuple[str, ...]:
    """The words that the name of a sound has: of "the doorbell rings" only "doorbell"."""
    if plan.labels not in ((), ("sound",)):
        return ()
    known = _SOUNDS | _ALARM_KINDS if "alarm" in plan.words else _SOUNDS
    return tuple(each for each in plan.words if each in known)


def _plate_keys(plan: QuestionPlan) -> tuple[str, ...]:
    return tuple(find_plate_keys(SearchQuery(words=_words(plan), phrases=plan.parsed_phrases), ""))
