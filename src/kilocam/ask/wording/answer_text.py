"""Writes answers about events: what was counted, where and when, and what is uncertain."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.doubtful_classes import is_doubtful
from kilocam.ask.headline import Doubt, mark_doubt, mark_verdict
from kilocam.ask.plan import PRESENT_US, Intent, is_present
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.text_format import (
    format_camera,
    format_clock,
    format_length,
    format_range,
    join_parts,
    join_words,
)
from kilocam.ask.wording.event_text import (
    add_limits,
    at_camera,
    describe_event,
    describe_subject,
    list_events,
    name_class,
    quote_event,
)
from kilocam.ask.wording.match_text import (
    MAX_SHARES,
    describe_matches,
    describe_one,
    describe_scope,
    describe_shares,
    describe_word_limits,
    detection_verb,
    most_first,
    repeat_clause,
    repeat_note,
)
from kilocam.core import Span, group_values, merge_spans
from kilocam.core.languages import (
    capitalise,
    name_colours,
    translatable,
    translate,
    translate_count,
)
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event

_MAX_TIMES = 6
_MAX_SURE_AT_ONCE = 3
"""Among more objects, tracks are lost and overlap, so their number is no lower bound."""
_MAX_QUOTES_FIRST = 2
_VALID_FOR_NEWEST = frozenset({Intent.FIND, Intent.LAST, Intent.COUNT})
"""Answers of these intents are right even if only the newest events were read, or they say so."""
_CITED_IN_ORDER = frozenset({Intent.ANY, Intent.COUNT, Intent.FIND, Intent.SUMMARY, Intent.WHEN})
"""Citations of these intents are in order of time if the question names one."""
_NONE_FOUND = {
    "seen": translatable("No {thing} was seen{where}{when}."),
    "heard": translatable("No {thing} was heard{where}{when}."),
    "read": translatable("No {thing} was read{where}{when}."),
}
_NEIGHBOUR = {
    "before": translatable("Before that: {event}."),
    "after": translatable("After that: {event}."),
}
_NO_NEIGHBOUR = translatable("No further {thing} was found{where}{when}.")
_PRESENCE = {
    "seen": (
        translatable("{one!c} was at {cameras} from {range}"),
        translatable("{things!c} were at {cameras} from {range}"),
    ),
    "heard": (
        translatable("{one!c} was heard at {cameras} from {range}"),
        translatable("{things!c} were heard at {cameras} from {range}"),
    ),
    "read": (
        translatable("{one!c} was read at {cameras} from {range}"),
        translatable("{things!c} were read at {cameras} from {range}"),
    ),
}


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
    if found.is_minimum and found.plan.intent is not Intent.WHICH_CAMERA:
        text = capitalise(text)
    more = []
    if _is_doubted(found, cited):
        doubt = translate("The detector may be mistaken, and no other model has confirmed it.")
        more.append(mark_doubt(Doubt.UNCHECKED, doubt))
    if not found.has_all and found.plan.intent not in _VALID_FOR_NEWEST:
        doubt = translate("These are only the newest: there are too many to go through them all.")
        more.append(mark_doubt(Doubt.UNCHECKED, doubt))
    if found.plan.present:
        count = count_present(found)
        if found.plan.intent is Intent.COUNT:
            text = translate("{count} there now. Altogether: {answer}", count=count, answer=text)
            text = _at_least(text, is_exact=not found.is_minimum)
        elif count:
            more.append(translate("{count} still there.", count=count))
        elif found.may_deny:
            more.append(translate("None was seen in the last half minute."))
    if found.plan.is_uncertain and found.plan.intent is Intent.WHICH_CAMERA:
        text = translate("Perhaps {cameras}", cameras=text)
    elif found.plan.is_uncertain and found.plan.intent is not Intent.ANY:
        text = translate("Perhaps {answer!l}", answer=text)
    if (
        found.plan.intent in _CITED_IN_ORDER
        and found.plan.from_us is not None
        and not (found.plan.now or found.plan.newest_first)
    ):
        cited = sort_by_time(cited, found.plan.from_us)
    return " ".join([text, *more, *describe_word_limits(found.plan)]), cited[:MAX_CITATIONS]


def sort_by_time(events: Sequence[Event], from_us: int) -> list[Event]:
    """Sort events by start; those that began before `from_us` come last."""
    return sorted(events, key=lambda each: (each.start_us < from_us, each.start_us, each.id))


def format_pending_answer(found: PlanResult) -> tuple[str, list[Event]]:
    """Return the answer to a question for the newest sentence while newer sound is not analysed."""
    text = translate(
        "The last {thing} is not known yet. {missing} Ask again in a minute, or for everything "
        "so far.",
        thing=describe_one(found),
        missing=found.missing_text,
    )
    return text, []


def _with_missing(found: PlanResult, *parts: str) -> str:
    """End an answer with the text about missing footage and analysis."""
    return join_parts(*parts, found.missing_text)


def _answer_none(found: PlanResult) -> str:
    if found.is_minimum:
        return translate("I can't tell.")
    if found.is_unrecorded and not found.events:
        return found.blind_text
    if found.is_mostly_erased:
        has_rest = found.has_all and any(each.recorded for each in found.coverage)
        rest = translate("I found no match in the remaining footage.") if has_rest else ""
        return _with_missing(found, found.blind_text, rest)
    plan = replace(found.plan, looks=(), body_styles=())  # nothing was there to recognise
    limits = describe_word_limits(plan, has_matches=False)
    scope = describe_scope(found if found.cameras else replace(found, when=""))
    thing = describe_subject(found.plan, 1)
    if found.is_mostly_unanalysed:
        asked = translate("Searched for: {thing}{where}{when}.", thing=thing, **scope)
        return join_parts(found.blind_text, found.missing_text, asked, *limits)
    none = _NO_NEIGHBOUR if found.plan.neighbour else _NONE_FOUND[detection_verb(found)]
    text, doubts = translate(none, thing=thing, **scope), []
    if not found.has_all:
        doubts.append(
            translate("I could go through the newest events only, so this is not proven.")
        )
    elif found.cameras:
        text = mark_verdict("no", text)
    if found.from_us is None:
        start = format_clock(found.checked_us[0])
        doubts.append(translate("I checked back to {time}, so this is not proven.", time=start))
    marked = (mark_doubt(Doubt.COVERAGE, each) for each in doubts)
    return join_parts(found.blind_text, text, found.missing_text, *marked, *limits)


def _is_doubted(found: PlanResult, events: Sequence[Event]) -> bool:
    """Whether the detector may have mistaken each of these matches."""
    if found.plan.present and count_present(found):
        events = [each for each in events if is_present(each, found.to_us)]
    return bool(events) and not found.is_judged and all(is_doubtful(found.plan, e) for e in events)


def _at_least(amount: str, *, is_exact: bool) -> str:
    return amount if is_exact else translate("At least {amount}", amount=amount)


def _answer_count(found: PlanResult) -> tuple[str, list[Event]]:
    many = len(found.events)
    count, is_exact = describe_matches(found, many), found.has_all and found.is_complete
    note = repeat_note(found) if many > 1 else ""
    is_exact |= found.is_minimum  # `count` says "at least" already
    if note and not is_exact:  # with repeats, the number is no lower bound
        count = translate("{amount}, as far as I could check", amount=count)
    else:
        count = _at_least(count, is_exact=is_exact)
    return _with_missing(found, f"{count}.", note, *_describe_shares(found)), list(found.events)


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
    amount, note = _at_least(str(most), is_exact=found.has_all and found.is_complete), ""
    if most > _MAX_SURE_AT_ONCE:
        amount = translate("About {count}", count=most)
        note = translate("In a group, one can be hidden or count twice.")
    text = translate(
        "{amount} at once, from {time} on. In all there were {matches}.",
        amount=amount,
        time=format_clock(at_us),
        matches=describe_matches(found, len(found.events)),
    )
    return _with_missing(found, text, mark_doubt(Doubt.MODEL, note)), together


def _describe_shares(found: PlanResult) -> list[str]:
    labels, cameras = zip(*((each.label, each.camera) for each in found.events), strict=True)
    return describe_shares(Counter(labels), Counter(cameras))


def _answer_any(found: PlanResult) -> tuple[str, list[Event]]:
    plan = found.plan
    has_several = len(plan.class_names) > 1 or bool(plan.together)
    text = _describe_each_class(found) if has_several else _describe_presence(found)
    is_gone = plan.present and not count_present(found)
    if plan.together:
        text = translate("Perhaps. {answer} I can't tell whether they were together.", answer=text)
    # A sign that does not change is not read again.
    elif is_gone and plan.class_names != ("text",) and found.may_deny:
        text = translate("None now. Earlier: {answer}", answer=text)
        text = text if _ends_unseen(found) else mark_verdict("no", text)
        text = translate("Perhaps {answer!l}", answer=text) if plan.is_uncertain else text
    elif is_gone or plan.is_uncertain or _is_doubted(found, found.events):
        text = translate("Perhaps. {answer}", answer=text)
    else:
        text = translate("Yes. {answer}", answer=text)
    return _with_missing(found, text) if has_several else text, list(found.events)


def _ends_unseen(found: PlanResult) -> bool:
    return any(e.gaps and e.gaps[-1].end_us > found.to_us - PRESENT_US for e in found.coverage)


def _describe_each_class(found: PlanResult) -> str:
    parts = []
    for kind in found.plan.class_names:
        labels = stored_labels([kind])
        many = sum(each.label in labels for each in found.events)
        things = name_class(kind, many)
        if many or found.may_deny:
            parts.append(f"{many} {things}" if many else translate("no {things}", things=things))
    counts = add_limits(join_words(parts), found.plan)
    if found.is_minimum:
        counts = translate("at least {amount}", amount=counts)
    return translate("There were {counts}{where}{when}.", counts=counts, **describe_scope(found))


def _describe_presence(found: PlanResult) -> str:
    """Describe when and where, as in `People were at gate from 15:31 to 15:36`."""
    first, last, many = _first(found.events), _last(found.events), len(found.events)
    cameras = sorted({format_camera(each.camera) for each in found.events})
    if len(cameras) > _MAX_TIMES:
        cameras = [translate("{count} cameras", count=len(cameras))]
    what = describe_subject(found.plan, many)
    one = translate("an {thing}" if what[0] in "aeiou" else "a {thing}", thing=what)
    text = translate_count(
        many,
        *_PRESENCE[detection_verb(found)],
        one=one,
        things=what,
        cameras=join_words(cameras),
        range=format_range(first.start_us, last.end_us),
    )
    count = _count_sightings(many)
    if found.is_minimum:
        count = translate("at least {amount}", amount=count)
    notes = "; ".join(filter(None, [count, repeat_clause(found)]))
    return f"{text}." if many == 1 else f"{text} ({notes})."


def _count_sightings(many: int) -> str:
    return translate_count(many, "{count} sighting", "{count} sightings")


def count_present(found: PlanResult) -> int:
    """Count the events that are still there."""
    return sum(is_present(each, found.to_us) for each in found.events)


def _describe_extent(found: PlanResult) -> str:
    """Count the matches, and say when they began and ended."""
    first, last = _first(found.events), _last(found.events)
    matches = describe_matches(found, len(found.events))
    if first.id == last.id:
        return translate("{what}, from {range}", what=matches, range=_describe_time(first)) + "."
    if len(found.plan.cameras) == 1:
        times = format_range(first.start_us, last.end_us)
        return translate("{what}, from {range}", what=matches, range=times) + "."
    return translate(
        "{matches}, the first from {start} at {first_camera}, the last until {end} at {camera}.",
        matches=matches,
        start=format_clock(first.start_us),
        end=format_clock(last.end_us),
        first_camera=format_camera(first.camera),
        camera=format_camera(last.camera),
    )


def _describe_time(event: Event) -> str:
    return at_camera(format_range(event.start_us, event.end_us), event.camera)


def _answer_first(found: PlanResult) -> tuple[str, list[Event]]:
    return _answer_one(found, translatable("The first {thing}: {event}."), _first(found.events))


def _answer_last(found: PlanResult) -> tuple[str, list[Event]]:
    last = max(found.events, key=lambda each: (found.plan.last_us(each), each.id))
    return _answer_one(found, translatable("The last {thing}: {event}."), last)


def _answer_one(found: PlanResult, sentence: str, event: Event) -> tuple[str, list[Event]]:
    sentence = _NEIGHBOUR[found.plan.route] if found.plan.neighbour else sentence
    text = translate(sentence, thing=describe_one(found), event=describe_event(event))
    return _with_missing(found, text), [event]


def _answer_when(found: PlanResult) -> tuple[str, list[Event]]:
    many = len(found.events)
    newest = translate("The newest {count}:", count=_MAX_TIMES) if many > _MAX_TIMES else ""
    listed = f"{'; '.join(map(_describe_time, found.events[:_MAX_TIMES]))}." if many > 1 else ""
    return join_parts(_describe_extent(found), newest, listed), list(found.events)


def _answer_how_long(found: PlanResult) -> tuple[str, list[Event]]:
    is_text = {each.label for each in found.events} == {"text"}
    if is_text and all(each.start_us == each.end_us for each in found.events):
        text = translate(
            "I can't tell how long it was there, as signs that do not change are read rarely. It "
            "was read: {events}.",
            events="; ".join(map(describe_event, found.events[:_MAX_TIMES])),
        )
        return text, list(found.events[:_MAX_TIMES])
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
        text = translate(
            "{total} altogether, with at least one in view: {matches}. The longest stayed "
            "{length}: {event}.",
            total=format_length(all_us),
            matches=describe_matches(found, len(found.events)),
            length=format_length(longest_us),
            event=describe_event(longest),
        )
    note = mark_doubt(
        Doubt.METHOD, translate("That is from the first to the last picture that shows it.")
    )
    others = [each for each in found.events if each.id != longest.id]
    return _with_missing(
        found, _at_least(text, is_exact=not (is_text or found.is_minimum)), note
    ), [longest, *others]


def _length_us(span: Span) -> int:
    return span.end_us - span.start_us


def _answer_which_camera(found: PlanResult) -> tuple[str, list[Event]]:
    by_camera = group_values((format_camera(each.camera), each) for each in found.events)
    order = sorted(by_camera.items(), key=lambda item: (-len(item[1]), item[0]))
    shown = [f"{camera} ({_count_sightings(len(events))})" for camera, events in order]
    rest = translate("{count} others", count=len(shown) - MAX_SHARES)
    cameras = join_words([join_words(shown[:MAX_SHARES]), rest] if shown[MAX_SHARES:] else shown)
    text = add_limits(f"{cameras} {found.when}", found.plan)
    return _with_missing(found, f"{text}."), [events[0] for _, events in order]


def _answer_colour(found: PlanResult) -> tuple[str, list[Event]]:
    if len(found.events) == 1:
        [one] = found.events
        colours = name_colours(one.colours) or translate("Not told")
        return translate("{colours}: {what}.", colours=colours, what=describe_event(one)), [one]
    many = Counter(name_colours(e.colours) or translate("colour not told") for e in found.events)
    shown = [f"{colour} ({count})" for colour, count in sorted(many.items(), key=most_first)]
    colours, matches = join_words(shown[:MAX_SHARES]), describe_matches(found, len(found.events))
    return translate("{colours}: {what}.", colours=colours, what=matches), list(found.events)


def _answer_quote(found: PlanResult) -> tuple[str, list[Event]]:
    with_text = [each for each in found.events if quote_event(each)]
    shown = with_text[:MAX_CITATIONS]
    quotes = [f"{at_camera(format_clock(e.start_us), e.camera)}: {quote_event(e)}" for e in shown]
    first, rest = ("; ".join(e) for e in (quotes[:_MAX_QUOTES_FIRST], quotes[_MAX_QUOTES_FIRST:]))
    matches, more = describe_matches(found, len(found.events)), len(with_text) - len(shown)
    text = join_parts(
        f"{matches}: {first}." if first else f"{matches}.",
        translate("Before that: {event}.", event=rest) if rest else "",
        translate("And {count} more.", count=more) if more else "",
        mark_doubt(Doubt.METHOD, translate("Words may be misread or misheard.")),
    )
    return text, shown


def _answer_summary(found: PlanResult) -> tuple[str, list[Event]]:
    parts = _describe_extent(found), *_describe_shares(found), repeat_note(found)
    return _with_missing(found, *parts), list(found.events)


def _answer_find(found: PlanResult) -> tuple[str, list[Event]]:
    from_us = None if found.plan.newest_first else found.plan.from_us
    events = list(found.events) if from_us is None else sort_by_time(found.events, from_us)
    shown = events[: min(found.plan.limit or MAX_CITATIONS, MAX_CITATIONS)]
    matches = _at_least(
        describe_matches(found, len(events)), is_exact=found.has_all or found.is_minimum
    )
    part = translate(
        "The newest {count}:" if from_us is None else "The first {count}:", count=len(shown)
    )
    if found.plan.limit and len(shown) < len(events):
        rest = translate("In all: {matches}.", matches=matches)
        return f"{part} {'; '.join(map(describe_event, shown))}. {rest}", shown
    if 1 < len(shown) == len(events):
        return f"{matches}. {list_events(shown)}", shown
    head = f"{matches}:" if len(events) == 1 else f"{matches}. {part}"
    return f"{head} {'; '.join(map(describe_event, shown))}.", shown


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
