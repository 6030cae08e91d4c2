"""Writes answers about events: what was counted, where and when, and what is uncertain.

Text from cameras only appears in quotation marks, and is shortened.
"""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.core import Span, merge_spans
from kilocam.events.ask.coverage import (
    AUDIO_CLASSES,
    UnanalysedAudio,
    describe_missing,
    is_complete,
)
from kilocam.events.ask.plan import Intent, QuestionPlan, is_present
from kilocam.events.ask.text_format import (
    format_camera,
    format_clock,
    format_count,
    format_length,
    format_range,
    join_words,
)
from kilocam.events.ask.types import CameraCoverage
from kilocam.events.public_event import describe_plate
from kilocam.events.search.query_parser import class_noun, stored_labels
from kilocam.events.types import Event

MAX_CITATIONS = 10
_MAX_QUOTED = 160
_MAX_TIMES = 6
_UNPRINTED = re.compile(r'[\x00-\x1f\x7f"“”\u2028-\u202e\u2066-\u2069]+')


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanResult:
    """Events that match a plan, with their coverage."""

    plan: QuestionPlan
    events: Sequence[Event]
    """Newest first."""
    has_all: bool
    """Whether these are all matches."""
    where: str
    when: str
    coverage: tuple[CameraCoverage, ...] = ()
    cameras: int = 0
    """Number of cameras whose coverage matters."""
    checked_us: tuple[int, int] = (0, 0)
    """The time of the coverage."""
    unanalysed_audio: Sequence[UnanalysedAudio] = ()
    """Sound that was not analysed yet when the events were read."""
    zones: tuple[str, ...] = ()
    """Zones of the question; an event was in one of them."""
    from_us: int | None = None
    to_us: int

    @property
    def is_complete(self) -> bool:
        """Whether the time is fully recorded and analysed."""
        return is_complete(self.coverage, self.cameras)

    @property
    def missing_text(self) -> str:
        """Description of missing footage and analysis."""
        return describe_missing(self.coverage, self.cameras)


def format_answer(found: PlanResult) -> tuple[str, list[Event]]:
    """Return the answer and the events that it cites."""
    if not found.events:
        return _answer_none(found), []
    seen = {each.label for each in found.events}
    for labels in found.plan.together:
        if seen.isdisjoint(stored_labels(labels)):
            plan = replace(found.plan, labels=labels, looks=(), motion=())
            return _answer_none(replace(found, plan=plan)), []
    text, cited = _ANSWERS[found.plan.intent](found)
    more = [] if found.has_all or found.plan.intent in _VALID_FOR_NEWEST else [_ONLY_NEWEST]
    if found.plan.present:
        present_count = _count_present(found)
        if found.plan.intent is Intent.COUNT:
            text = f"{present_count} there now. Altogether: {text}"
        else:
            more.append(f"{present_count} still there." if present_count else _NONE_RECENTLY)
    if found.plan.is_uncertain and not text.startswith("Perhaps"):
        first = text[0] if found.plan.intent is Intent.WHICH_CAMERA else text[0].lower()
        text = f"Perhaps {first}{text[1:]}".replace("Perhaps yes.", "Perhaps.", 1)
    if (
        found.plan.intent in _CITED_IN_ORDER
        and found.plan.from_us is not None
        and not (found.plan.now or found.plan.newest_first)
    ):
        cited = sort_by_time(cited, found.plan.from_us)
    return " ".join([text, *more, *_word_notes(found.plan)]), cited[:MAX_CITATIONS]


def sort_by_time(events: Sequence[Event], from_us: int) -> list[Event]:
    """Sort events by start; those that began before `from_us` come last."""
    return sorted(events, key=lambda each: (each.start_us < from_us, each.start_us, each.id))


def format_pending_answer(found: PlanResult) -> tuple[str, list[Event]]:
    """Return the answer to a question for the newest sentence while newer sound is not analysed."""
    return (
        f"The last {_describe_one(found)} is not known yet. {found.missing_text} "
        "Ask again in a minute, or for everything so far.",
        [],
    )


def quote(text: str) -> str:
    """Quote text from a camera on one line."""
    plain = _UNPRINTED.sub(" ", text).strip()
    return f'"{plain[:_MAX_QUOTED]}…"' if len(plain) > _MAX_QUOTED else f'"{plain}"'


def describe_classes(plan: QuestionPlan, many: int = 2) -> str:
    """Describe classes and colours: `red cars`, `people in red or blue`."""
    colours = (" or " if plan.any_colour else " and ").join(plan.colours)
    names = " or ".join(class_noun(kind, many) for kind in plan.class_names or ("event",))
    if colours and plan.class_names == ("person",):
        return f"{names} in {colours}"
    return f"{colours} {names}".strip()


def describe_matches(found: PlanResult, many: int) -> str:
    """Describe the matches: `2 people at gate today`."""
    return f"{many} {_describe_subject(found, many)}{_describe_place(found)} {found.when}"


def _describe_one(found: PlanResult) -> str:
    return f"{_describe_subject(found, 1)}{_describe_place(found)}"


def _describe_subject(found: PlanResult, many: int) -> str:
    text_words = [*found.plan.words, *found.plan.phrases]
    text_part = f" with {join_words([quote(each) for each in text_words])}" if text_words else ""
    zone_part = f" in zone {' or '.join(found.zones)}" if found.zones else ""
    plate_part = f" with {found.plan.plate_description}" if found.plan.plates else ""
    return f"{describe_classes(found.plan, many)}{plate_part}{text_part}{zone_part}"


def _describe_place(found: PlanResult) -> str:
    return f" {found.where}" if found.where else ""


def _detection_verb(found: PlanResult) -> str:
    """Return how the events were detected: `seen`, `heard` or `read`."""
    labels = set(found.plan.labels)
    if labels and labels <= AUDIO_CLASSES:
        return "heard"
    return "read" if labels == {"text"} else "seen"


def _word_notes(plan: QuestionPlan) -> list[str]:
    notes = []
    if plan.words:
        words = join_words([quote(each) for each in plan.words], "or")
        notes.append(f"I looked for {words} in signs, speech and captions.")
    if plan.motion:
        words = join_words([quote(each) for each in plan.motion], "or")
        notes.append(f"I can't tell how something moved, so I left out {words}.")
    if plan.looks:
        words = join_words([quote(each) for each in plan.looks], "or")
        notes.append(f"I can't recognise {words}, only people and their main colours.")
    return notes


_VALID_FOR_NEWEST = frozenset({Intent.FIND, Intent.LAST, Intent.COUNT})
"""Answers of these intents are right even if only the newest events were read, or they say so."""
_CITED_IN_ORDER = frozenset({Intent.ANY, Intent.COUNT, Intent.FIND, Intent.SUMMARY, Intent.WHEN})
"""Citations of these intents are in order of time if the question names one."""
_ONLY_NEWEST = "These are only the newest: there are too many to go through them all."
_NONE_RECENTLY = "None was seen in the last half minute."
_READ_SELDOM = (
    "I can't tell how long it was there, as signs that do not change are read rarely. It was read"
)
_COUNTS_SEVERAL_TIMES = "One {} can count several times."


def _missing_part(found: PlanResult) -> str:
    """Return the text about missing footage and analysis, as the end of an answer."""
    return "" if found.is_complete else f" {found.missing_text}"


def _answer_none(found: PlanResult) -> str:
    when = "" if not found.cameras else f" {found.when}"
    where_and_when = f"{_describe_place(found)}{when}"
    parts = [f"No {_describe_subject(found, 1)} was {_detection_verb(found)}{where_and_when}."]
    if not found.is_complete:
        parts.append(found.missing_text)
    if not found.has_all:
        parts.append("I could go through the newest events only, so this is not proven.")
    if found.from_us is None:
        parts.append(
            f"I checked back to {format_clock(found.checked_us[0])}, so this is not proven."
        )
    return " ".join([*parts, *_word_notes(found.plan)])


def _repeat_note(found: PlanResult) -> str:
    """Return the note that one person may count several times; empty for speech and text."""
    kinds = found.plan.class_names
    if _detection_verb(found) != "seen":
        return ""
    return _COUNTS_SEVERAL_TIMES.format(
        class_noun(kinds[0]) if len(kinds) == 1 else "person or thing"
    )


def _answer_count(found: PlanResult) -> tuple[str, list[Event]]:
    many = len(found.events)
    least = "" if found.has_all and found.is_complete else "At least "
    parts = [
        f"{least}{describe_matches(found, many)}.",
        _repeat_note(found) if many > 1 else "",
        *_describe_shares(found),
    ]
    if not found.is_complete:
        parts.append(found.missing_text)
    return " ".join(filter(None, parts)), list(found.events)


def _answer_peak(found: PlanResult) -> tuple[str, list[Event]]:
    """Return the largest number of events at the same time, and when it began."""
    steps = sorted(
        [(each.start_us, 1) for each in found.events]
        + [(each.end_us + 1, -1) for each in found.events]
    )
    now = most = at_us = 0
    for step_us, step in steps:
        now += step
        if now > most:
            most, at_us = now, step_us
    together = [each for each in found.events if each.start_us <= at_us <= each.end_us]
    least = "" if found.has_all and found.is_complete else "At least "
    text = (
        f"{least}{most} at once, from {format_clock(at_us)} on. In all there were "
        f"{describe_matches(found, len(found.events))}."
    )
    return text + _missing_part(found), together


def _describe_shares(found: PlanResult) -> list[str]:
    """Count by class and by camera, if there are several."""
    parts = []
    for name, of in (("class", [e.label for e in found.events]),
                     ("camera", [format_camera(e.camera) for e in found.events])):  # fmt: skip
        counts = Counter(of)
        if len(counts) > 1:
            each = [f"{key} {many}" for key, many in sorted(counts.items(), key=_most_first)]
            rest = f", {len(each) - 12} others" if len(each) > 12 else ""
            parts.append(f"By {name}: {', '.join(each[:12])}{rest}.")
    return parts


def _most_first(item: tuple[str, int]) -> tuple[int, str]:
    return -item[1], item[0]


def _answer_any(found: PlanResult) -> tuple[str, list[Event]]:
    kinds = found.plan.class_names
    if len(kinds) > 1 or found.plan.together:
        parts = []
        for kind in kinds:
            labels = stored_labels([kind])
            many = sum(each.label in labels for each in found.events)
            parts.append(f"{many or 'no'} {class_noun(kind, many)}")
        text = f"There were {join_words(parts)}{_describe_place(found)} {found.when}."
        if found.plan.together:
            text = f"Perhaps. {text} I can't tell whether they were together."
        elif found.plan.present and not _count_present(found):
            text = f"None now. Earlier: {text}"
        else:
            text = f"Yes. {text}"
        return text + _missing_part(found), list(found.events)
    yes = "Yes. "
    if found.plan.present and not _count_present(found):
        seldom = kinds == ("text",)  # a sign that does not change is not read again
        yes = "Perhaps. " if seldom else "None now. Earlier: "
    return f"{yes}{_describe_presence(found)}", list(found.events)


def _describe_presence(found: PlanResult) -> str:
    """Describe when and where, as in `People were at gate from 15:31 to 15:36`."""
    first, last, many = _first(found.events), _last(found.events), len(found.events)
    cameras = sorted({format_camera(each.camera) for each in found.events})
    where = f"{len(cameras)} cameras" if len(cameras) > _MAX_TIMES else join_words(cameras)
    what = _describe_subject(found, many)
    if many == 1:
        what = f"{'an' if what[0] in 'aeiou' else 'a'} {what}"
    sensed = "" if _detection_verb(found) == "seen" else f"{_detection_verb(found)} "
    text = (
        f"{what[0].upper()}{what[1:]} {'was' if many == 1 else 'were'} {sensed}at {where} from "
        f"{format_range(first.start_us, last.end_us)}"
    )
    again = _repeat_note(found)
    more = f"; {again[0].lower()}{again[1:-1]}" if again else ""
    return f"{text}." if many == 1 else f"{text} ({many} sightings{more})."


def _count_present(found: PlanResult) -> int:
    """Count the events that are still there."""
    return sum(is_present(each, found.to_us) for each in found.events)


def _describe_extent(found: PlanResult) -> str:
    first, last = _first(found.events), _last(found.events)
    if first.id == last.id:
        return f"from {format_range(first.start_us, first.end_us)} at {format_camera(first.camera)}"
    return (
        f"the first from {format_clock(first.start_us)} at {format_camera(first.camera)}, "
        f"the last until {format_clock(last.end_us)} at {format_camera(last.camera)}"
    )


def _answer_first(found: PlanResult) -> tuple[str, list[Event]]:
    first = _first(found.events)
    text = f"The first {_describe_one(found)}: {describe_event(first)}."
    return text + _missing_part(found), [first]


def _answer_last(found: PlanResult) -> tuple[str, list[Event]]:
    last = _last(found.events)
    text = f"The last {_describe_one(found)}: {describe_event(last)}."
    return text + _missing_part(found), [last]


def describe_event(event: Event) -> str:
    """Describe one event: `red person at gate, from … to …`."""
    return f"{describe_object(event)}, from {format_range(event.start_us, event.end_us)}"


def describe_object(event: Event) -> str:
    """Describe class, colours and camera, or quote the text."""
    colours = " and ".join(event.colours)
    person = event.label == "person" and colours
    what = f"person in {colours}" if person else f"{colours} {class_noun(event.label)}".strip()
    if event.plate:
        what += (
            f" {describe_plate(event)}{', a near match,' if event.plate_match == 'near' else ''}"
        )
    return f"{quote(event.text) if event.text else what} at {format_camera(event.camera)}"


def _answer_when(found: PlanResult) -> tuple[str, list[Event]]:
    many = len(found.events)
    times = [
        f"{format_range(each.start_us, each.end_us)} at {format_camera(each.camera)}"
        for each in found.events[:_MAX_TIMES]
    ]
    newest = "" if many <= _MAX_TIMES else f" The newest {_MAX_TIMES}:"
    listed = "; ".join(times) if many > 1 else ""
    text = f"{describe_matches(found, many)}, {_describe_extent(found)}.{newest} {listed}"
    return f"{text.rstrip()}{'.' if many > 1 else ''}", list(found.events)


def _answer_how_long(found: PlanResult) -> tuple[str, list[Event]]:
    if {each.label for each in found.events} == {"text"}:
        read = "; ".join(map(describe_event, found.events[:_MAX_TIMES]))
        return f"{_READ_SELDOM}: {read}.", list(found.events[:_MAX_TIMES])
    # A long event is cut only at a time that the question names.
    asked_us = 0 if found.plan.now else found.plan.from_us or 0
    spans = {
        each.id: Span(start_us=max(each.start_us, asked_us), end_us=min(each.end_us, found.to_us))
        for each in found.events
    }
    longest = max(found.events, key=lambda each: _length_us(spans[each.id]))
    longest_us = _length_us(spans[longest.id])
    if len(found.events) == 1:
        text = f"{format_length(longest_us)}: {describe_event(longest)}."
    else:
        all_us = sum(map(_length_us, merge_spans(spans.values())))
        text = (
            f"{format_length(all_us)} altogether, with at least one in view: "
            f"{describe_matches(found, len(found.events))}. The longest stayed "
            f"{format_length(longest_us)}: {describe_event(longest)}."
        )
    text += f" That is from the first to the last picture that shows it.{_missing_part(found)}"
    others = [each for each in found.events if each.id != longest.id]
    return text, [longest, *others]


def _length_us(span: Span) -> int:
    return span.end_us - span.start_us


def _answer_which_camera(found: PlanResult) -> tuple[str, list[Event]]:
    by_camera: dict[str, list[Event]] = {}
    for each in found.events:
        by_camera.setdefault(format_camera(each.camera), []).append(each)
    order = sorted(by_camera.items(), key=lambda item: (-len(item[1]), item[0]))
    shown = [f"{camera} ({format_count(len(events), 'sighting')})" for camera, events in order[:12]]
    rest = f" and {len(order) - 12} others" if len(order) > 12 else ""
    text = f"{join_words(shown)}{rest} {found.when}."
    return text + _missing_part(found), [events[0] for _, events in order]


def _answer_colour(found: PlanResult) -> tuple[str, list[Event]]:
    if len(found.events) == 1:
        [one] = found.events
        return f"{' and '.join(one.colours) or 'Not told'}: {describe_event(one)}.", [one]
    many = Counter(" and ".join(each.colours) or "colour not told" for each in found.events)
    shown = [f"{colour} ({count})" for colour, count in sorted(many.items(), key=_most_first)[:12]]
    return f"{join_words(shown)}: {describe_matches(found, len(found.events))}.", list(found.events)


def _answer_quote(found: PlanResult) -> tuple[str, list[Event]]:
    with_text = [each for each in found.events if each.text]
    shown = with_text[:MAX_CITATIONS]
    quotes = [
        f"{format_clock(each.start_us)} at {format_camera(each.camera)}: {quote(each.text)}"
        for each in shown
    ]
    newest = "" if len(with_text) == len(shown) else f" The newest {len(shown)}:"
    text = (
        f"{describe_matches(found, len(found.events))}.{newest} {'; '.join(quotes)}. "
        "Words may be misread or misheard."
    )
    return text, shown


def _answer_summary(found: PlanResult) -> tuple[str, list[Event]]:
    many = len(found.events)
    parts = [
        f"{describe_matches(found, many)}, {_describe_extent(found)}.",
        *_describe_shares(found),
        _repeat_note(found),
    ]
    if not found.is_complete:
        parts.append(found.missing_text)
    return " ".join(filter(None, parts)), list(found.events)


def _answer_find(found: PlanResult) -> tuple[str, list[Event]]:
    from_us = None if found.plan.newest_first else found.plan.from_us
    events = list(found.events) if from_us is None else sort_by_time(found.events, from_us)
    shown = events[:MAX_CITATIONS]
    least = "" if found.has_all else "At least "
    order = "newest" if from_us is None else "first"
    newest = "" if len(shown) == len(events) else f". The {order} {len(shown)}:"
    matches, listed = (
        describe_matches(found, len(found.events)),
        "; ".join(map(describe_event, shown)),
    )
    text = f"{least}{matches}{newest or ':'} {listed}."
    return text, list(shown)


def _first(events: Sequence[Event]) -> Event:
    return min(events, key=lambda each: (each.start_us, each.id))


def _last(events: Sequence[Event]) -> Event:
    return max(events, key=lambda each: (each.end_us, each.id))


_ANSWERS = {
    Intent.COUNT: _answer_count,
    Intent.PEAK: _answer_peak,
    Intent.FIND: _answer_find,
    Intent.ANY: _answer_any,
    Intent.FIRST: _answer_first,
    Intent.LAST: _answer_last,
    Intent.WHEN: _answer_when,
    Intent.HOW_LONG: _answer_how_long,
    Intent.WHICH_CAMERA: _answer_which_camera,
    Intent.COLOUR: _answer_colour,
    Intent.QUOTE: _answer_quote,
    Intent.SUMMARY: _answer_summary,
}
