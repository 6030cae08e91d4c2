"""Turns a question in English into a plan: intent, filters, cameras and time.

Classes, cameras and times are read as in a search. A question that a plan cannot express is
refused, with examples of what works: half an answer would be a wrong one. The cameras and the time
now are arguments.
"""

import difflib
import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, tzinfo

from kilocam.core.names import NamedCamera
from kilocam.events.ask.plan import (
    EXAMPLES,
    PRESENT_US,
    TEXT_CLASSES,
    Intent,
    QuestionPlan,
    UnknownCameraQuestion,
    UnsupportedQuestion,
    group_labels,
)
from kilocam.events.ask.question_phrases import (
    normalise_question,
    refuse_alert,
    refuse_comparison,
    refuse_fragment,
    refuse_pronouns,
    refuse_relations,
    refuse_speaker,
    refuse_state,
    refuse_unsupported,
    refuse_whole_time,
)
from kilocam.events.ask.text_format import format_camera, join_words
from kilocam.events.ask.vocabulary import (
    CAMERA_WORDS,
    CLOTHING_WORDS,
    COMMON_WORDS,
    IGNORED_WORDS,
    MOTION_WORDS,
    OUTAGE_WORDS,
    PERSON_WORDS,
    RECORDING_WORDS,
    SOUND_VERBS,
    STATUS_WORDS,
)
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.alert_requests import SOUND_WORDS
from kilocam.events.search.named_cameras import (
    CAMERA_MARK,
    NamedPlaces,
    as_named,
    find_cameras,
    unquote_names,
)
from kilocam.events.search.query_parser import (
    COLOURS,
    SearchQuery,
    class_of,
    correct_spelling,
    has_meaning,
    labels_of_class,
    normalise_characters,
    parse_query,
    topic_words,
)
from kilocam.events.search.time_parser import NUMBERS, parse_time_expression

_UUID = re.compile(r"\b[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}\b")
_QUOTED = re.compile(r'"([^"]{1,100})"')
_NAME_AFTER_CAMERA = re.compile(r"\bcam(?:era)?\s+'?([a-z0-9][\w-]*)")
_ANY_CAMERA = re.compile(r"(?:\b(?:which|what|any|every|each|no|a|your|my|our)|~) cam(?:era)?\b")
"""The word after this is what the camera did, not its name; `~` replaces a camera's name."""
_PEAK = re.compile(
    r"\b(?:largest|highest|greatest|biggest|maximum|peak|max) (?:number|count)\b(?: of\b)?"
    r"|(?:\bat )?\b(?:most|maximum) (?=.*\bat once\b|.*\bat (?:the same|a|one) time\b)"
    r"|\bat once\b|\b(?:all )?at (?:the same|a|one) time\b"
)
"""Words that make "how many" a question for the most at the same time."""
_NOW = re.compile(r"\b(?:right now|now|currently|at the moment|at present|rn)\b")
_INTENTS = (
    (Intent.COUNT, r"\bhow (?:many|often)\b|\bcount\b|\bnumber of\b|\bhow much traffic\b"),
    (Intent.HOW_LONG, r"\bhow long\b|\bhow much time\b|\bduration\b"),
    (Intent.WHICH_CAMERA, r"\b(?:which|what) cam(?:era)?s?\b|^\s*where\b"),
    (Intent.COLOUR, r"\b(?:what|which) colou?rs?\b"
     rf"|^\s*what (?:was|is|did) .*\bwear(?:ing)?\b(?! (?:an?|the|{'|'.join(COLOURS)})\b)"),
    (Intent.FIRST, r"\bfirst\b(?! (?:floor|aid|door|gate))|\bearliest\b"
     r"|^\s*when did .*\b(?:start|begin)"),
    (Intent.LAST, r"\bmost recent(?:ly)?\b|\blatest\b|\bnewest\b"),
    (Intent.WHEN, r"^\s*(?:at )?(?:when|what times?)\b"),
    (Intent.SUMMARY, r"\bsummar|\boverview\b|\bgoing on\b|\bhappen(?:ed|ing|s)?\b"
     r"|^\s*(?:what|which)\b"
     r"|^\s*(?:was|is|were) (?:there )?any(?:thing| activity)\b|\bactivity\b"),
    (Intent.ANY, r"^\s*(?:was|were|is|are|did|do|does|has|have|had|any|can)\b"
     r"|\bany(?:body|one|thing)\b"),
    (Intent.FIND, r"^\s*(?:please )?(?:find|show|list|search|give|display|get|look|see)\b"),
)  # fmt: skip
_FOOTAGE_INTENTS = (Intent.COVERAGE, Intent.CAMERAS)
_MAY_MEAN_LAST = (Intent.WHEN, Intent.SUMMARY, Intent.FIND, Intent.ANY)
"""These intents become `LAST` if the question says "last"."""
_OF_LAST_EVENT = (Intent.COLOUR, Intent.HOW_LONG)
"""For these intents, "last" means the newest event only."""
_MAY_BE_PRESENT = (Intent.COUNT, Intent.ANY, Intent.WHICH_CAMERA)
_PRESENT_TENSE = re.compile(r"\b(?:is|are|there's|where's)\b(?!.*\b(?:was|were|did|been)\b)")
_ORDER_INTENTS = {
    "first": Intent.FIRST, "earliest": Intent.FIRST, "last": Intent.LAST, "latest": Intent.LAST,
}  # fmt: skip
"""The answer for the first or last event also names its camera."""
_NUMBER_OF = re.compile(rf"\b(\d{{1,2}}|{'|'.join(NUMBERS)}) (?:(?:{'|'.join(COLOURS)}) )?([a-z]+)")
_NEED_SUBJECT = (Intent.COUNT, Intent.HOW_LONG, Intent.COLOUR, Intent.WHEN, Intent.WHICH_CAMERA)
"""Without a class, questions with these intents continue an earlier one."""
_QUESTION_WORD = re.compile(r"\s*(?:wh(?:at|en|ere|ich|o|om|ose|y)|how)s?\b")
_RECENT = re.compile(r"\b(?:recent(?:ly)?|new)\b")
_OR = re.compile(
    rf"(?:\bor|/)(?: *(?:an?|any|the|some|even|maybe|was|were|is|are|there|did|"
    rf"{'|'.join(COLOURS)}))* *$"
)
"""The words between two classes of which one is enough; not those of "in or on the car"."""
_MAX_CHOICES = 8
"""Cameras that are offered as a choice."""
_MAX_LONE_WORDS = 3
"""Up to so many words alone are a search."""
_MAX_WORDS = 16
"""A search ignores further words."""
_FOREIGN = re.compile(r"[^\W\d_a-z]")
"""Letters that no English word has."""
_LETTERING = re.compile(r"\b(?:signs?|plates?|lettering|written)\b")
_ONE_PERSON = re.compile(
    r"\bthe (?!last |first )(?:\w+ )?(?:man|woman|boy|girl|lady|guy|gentleman|child|kid)\b"
)
_MENTIONED = re.compile(r"\b(?:sa(?:id|ys?)|mention\w*|talk\w*|speak\w*|spoken?|signs?|with)\b")
"""Somebody who mentions an alarm did not hear one; a man with a horn is seen, not heard."""
_RULE = re.compile(
    r"\b(?:zones?|lines?|rules?|cross\w*|enter\w*|exit\w*|left|leav\w*|inside|outside|loiter\w*)\b"
    r"|\b(?:c[ao]mes?|coming|go|goes|going|went|gone|walk\w*|r[au]n|dr[io]ve\w*) out\b"
    r"|\b(?:gets?|getting|got|gotten) (?:out|away)\b"
)
_DIRECTION = re.compile(r"\b(left to right|right to left)\b")
_SECOND_OBJECT = re.compile(rf"\band (?:an?|one) (?:(?:{'|'.join(COLOURS)}) )?([a-z]+)")
"""After "a red car", "and a blue one" is another car; a hat after "a red coat" may be the same
person's."""


def parse_question(
    text: str, *, cameras: Sequence[str | NamedCamera], now_us: int, zone: tzinfo = UTC
) -> QuestionPlan:
    """Parse a question.

    Raises:
        UnsupportedQuestion: the built-in planner cannot answer it.
        InvalidEventRequest: its time cannot be read.
    """
    asked = normalise_characters(text).lower()
    if found := _UUID.search(asked):
        is_similar = re.search(r"\b(?:similar|like|alike|resembl\w*|same)\b", asked)
        return QuestionPlan(intent=Intent.SIMILAR if is_similar else Intent.EVENT, event=found[0])
    named = as_named(cameras)
    asked = unquote_names(asked, named)
    phrases = tuple(_QUOTED.findall(asked))
    places = find_cameras(" ".join(_QUOTED.sub(" ", asked).split()), named, _is_common)
    asked = correct_spelling(places.text)
    refuse_alert(asked)
    asked = normalise_question(asked, lambda clause: _has_no_filters(clause, now_us))
    asked, peak = _remove_peak_words(asked)
    try:
        query = parse_query(asked, cameras=(), now_us=now_us, zone=zone)
    except InvalidEventRequest:
        refuse_comparison(asked)
        raise
    query = replace(query, cameras=places.cameras)
    if query.from_us is not None and query.from_us > now_us:
        raise UnsupportedQuestion(f"That time has not come yet. {EXAMPLES}")
    if len(query.words) >= _MAX_WORDS:
        raise UnsupportedQuestion(
            f"That is too much at once. Please ask in fewer words. {EXAMPLES}"
        )
    if _FOREIGN.search(asked):
        raise UnsupportedQuestion(
            f"I read English. Put words of other languages in quotation marks. {EXAMPLES}"
        )
    # Without the time, as "since monday" is understood and "since" alone is not.
    timeless, _, _ = parse_time_expression(asked, now_us, zone)
    refuse_unsupported(timeless)
    _refuse_unknown_camera(_ANY_CAMERA.sub(CAMERA_MARK, asked), query.words, named)
    plan = replace(
        _plan(asked, query, phrases), places=_place_names(places), place_words=places.words
    )
    if plan.intent not in _FOOTAGE_INTENTS and not (plan.labels or plan.text or plan.looks):
        refuse_fragment(timeless, needs_subject=plan.intent in _NEED_SUBJECT and not peak)
    return _apply_moment(plan, asked, now_us, peak=peak)


def _apply_moment(plan: QuestionPlan, asked: str, now_us: int, *, peak: bool) -> QuestionPlan:
    """Apply "at once" and "now"."""
    if peak and plan.intent not in _FOOTAGE_INTENTS:
        plan = replace(plan, intent=Intent.PEAK)
    if plan.from_us is None and plan.intent not in _FOOTAGE_INTENTS and _NOW.search(asked):
        plan = replace(plan, from_us=now_us - PRESENT_US, to_us=now_us, now=True, present=False)
        if plan.intent is Intent.COUNT and not TEXT_CLASSES & set(plan.labels):
            plan = replace(plan, intent=Intent.PEAK)  # not everybody who passed in that half minute
    return plan


def _is_common(name: str) -> bool:
    """Whether a camera's name consists of words with a meaning in questions."""
    return has_meaning(name, COMMON_WORDS)


def _place_names(places: NamedPlaces) -> tuple[str, ...]:
    return (*places.single_cameras, *(f"the {group} cameras" for group in places.groups))


def _has_no_filters(clause: str, now_us: int) -> bool:
    """Whether a clause names no class, camera, time or colour."""
    try:
        query = parse_query(clause, cameras=(), now_us=now_us)
    except InvalidEventRequest:
        return False
    return not query.has_filters and CAMERA_MARK not in clause and not COLOURS & set(query.words)


def _remove_peak_words(asked: str) -> tuple[str, bool]:
    """Return the question without "at once" and similar words, and whether it had them."""
    if not re.search(r"\bhow many\b|\bnumber\b|\bcount\b|\bmost\b|\bmaximum\b", asked):
        return asked, False
    rest = _PEAK.sub(" ", asked)
    return rest, rest != asked


def _plan(bare: str, query: SearchQuery, phrases: tuple[str, ...]) -> QuestionPlan:
    words = query.words
    labels = _correct_labels(query, bare, phrases)
    is_about_sound = SOUND_WORDS & set(words) or (
        re.search(r"\bhear(?:d|s|ing)?\b", bare) and set(words) - IGNORED_WORDS
    )
    if is_about_sound and not _MENTIONED.search(bare):
        labels, words = (), tuple(word for word in words if word not in SOUND_VERBS)
    things = set(labels) - TEXT_CLASSES
    topics = topic_words(bare) if TEXT_CLASSES & set(labels) else frozenset[str]()
    used_words = set(re.findall(r"[a-z'-]+", bare)) - topics
    colours = tuple(word for word in words if word in COLOURS - topics)
    looks = tuple(sorted((PERSON_WORDS | CLOTHING_WORDS) & used_words))
    if labels and not things:  # text and speech have no looks or colours
        looks, colours = (*looks, *colours), ()
    states = RECORDING_WORDS & used_words
    left = tuple(
        word for word in words
        if word not in IGNORED_WORDS | (MOTION_WORDS - topics) and word not in (*colours, *looks)
    )  # fmt: skip
    rules = bool(_RULE.search(bare)) and set(labels) != {"speech"}
    intent = _intent(
        bare, query, states, tuple(w for w in left if w not in RECORDING_WORDS), phrases
    )
    if intent in _FOOTAGE_INTENTS:
        left = tuple(word for word in words if word in CAMERA_WORDS)
    else:
        refuse_whole_time(bare)
        if "speech" in labels:
            refuse_speaker(bare, left)
        refuse_pronouns(bare, labels, nothing=not (labels or left or phrases))
        if left and not (labels or phrases or is_about_sound or colours or rules):
            refuse_state(bare)
    if things and any(many in left and class_of(of) for many, of in _NUMBER_OF.findall(bare)):
        raise UnsupportedQuestion(
            "I can't check a number, only count. Ask 'how many people were there at once?'"
        )
    _refuse_several_objects(bare, labels, colours, intent)
    return QuestionPlan(
        intent=intent,
        labels=labels,
        class_words=query.class_words,
        together=_needed_together(bare, labels) if intent is Intent.ANY else (),
        cameras=query.cameras,
        from_us=query.from_us,
        to_us=query.to_us,
        colours=colours,
        any_colour=" or " in bare,
        words=left,
        phrases=phrases,
        rules=rules,
        motion=tuple(word for word in words if word in MOTION_WORDS - topics),
        looks=looks,
        direction="_".join(way[0].split()) if (way := _DIRECTION.search(bare)) else "",
        one=bool(colours and _ONE_PERSON.search(bare)),
        newest=intent in _OF_LAST_EVENT and "last" in query.words,
        newest_first=query.from_us is not None and bool(_RECENT.search(bare)),
        present=query.from_us is None
        and intent in _MAY_BE_PRESENT
        and bool(_PRESENT_TENSE.search(bare)),
    )


def _needed_together(bare: str, labels: tuple[str, ...]) -> tuple[tuple[str, ...], ...]:
    """Return the labels of each thing, if there are several that "or" does not join."""
    things: list[set[str]] = []
    end = 0
    for word in re.finditer(r"[a-z'-]+", bare):
        kind = class_of(word[0])
        named = set(labels).intersection((kind, *labels_of_class(kind))) if kind else set()
        if not named:
            continue
        between, end = bare[end : word.start()], word.end()
        is_listed = between.strip(" an") == "," and " or " in bare[end:]
        if things and (is_listed or _OR.search(between)):
            things[-1] |= named
        elif named not in things:
            things.append(named)
    return tuple(tuple(sorted(each)) for each in things) if len(things) > 1 else ()


def _correct_labels(query: SearchQuery, bare: str, phrases: tuple[str, ...]) -> tuple[str, ...]:
    """Return the labels of a question, corrected for signs and number plates."""
    labels = query.labels
    if set(labels) >= TEXT_CLASSES and _LETTERING.search(bare):  # a sign "says" something
        labels = tuple(label for label in labels if label != "speech")
    if re.search(r"\bplates?\b", bare) and "text" in labels and set(labels) - TEXT_CLASSES:
        if not phrases and not re.search(r"\d", " ".join(query.words)):
            raise UnsupportedQuestion(
                f"I read number plates, but I can't tell whose they are. {EXAMPLES}"
            )
        labels = ("text",)  # the plate is searched, not the car
    return labels


def _refuse_several_objects(
    bare: str, labels: tuple[str, ...], colours: tuple[str, ...], intent: Intent
) -> None:
    """Refuse questions about several objects with colours or relations between them."""
    class_count = len(group_labels(labels))
    has_second_object = len(colours) > 1 and any(
        word == "one" or class_of(word) for word in _SECOND_OBJECT.findall(bare)
    )
    if colours and (class_count > 1 or has_second_object):
        raise UnsupportedQuestion(
            f"I can't tell which colour goes with which thing. Ask for one of them. {EXAMPLES}"
        )
    if class_count > 1 and intent is not Intent.ANY:
        refuse_relations(bare)


def _intent(
    bare: str,
    query: SearchQuery,
    states: frozenset[str],
    left: tuple[str, ...],
    phrases: tuple[str, ...],
) -> Intent:
    """Return the intent; `left` are the words without a known meaning.

    Raises:
        UnsupportedQuestion: there is no known intent.
    """
    something = bool(query.labels or phrases)
    if not something and not left and (intent := _footage_intent(bare, query, states)):
        return intent
    asked = next((intent for intent, pattern in _INTENTS if re.search(pattern, bare)), None)
    if asked is Intent.COUNT and re.search(r"\bhow many cam(?:era)?s?\b", bare):
        return Intent.WHICH_CAMERA
    if asked is Intent.WHICH_CAMERA:
        return next((_ORDER_INTENTS[word] for word in query.words if word in _ORDER_INTENTS), asked)
    if asked is Intent.SUMMARY and TEXT_CLASSES & set(query.labels):
        return Intent.LAST if "last" in query.words else Intent.QUOTE
    if asked is Intent.SUMMARY and left and not something:
        asked = None  # such as "what is the meaning of life"
    if asked is None and _QUESTION_WORD.match(bare):
        raise UnsupportedQuestion(f"I don't understand the question. {EXAMPLES}")
    if asked in (None, *_MAY_MEAN_LAST) and "last" in query.words:
        return Intent.LAST
    if asked is not None:
        return asked
    if something or (query.words and len(left) <= _MAX_LONE_WORDS):
        return Intent.ANY if bare.rstrip().endswith("?") else Intent.FIND  # "a dog at the gate?"
    if query.cameras and not left:
        return Intent.SUMMARY
    raise UnsupportedQuestion(f"I don't understand the question. {EXAMPLES}")


def _footage_intent(bare: str, query: SearchQuery, states: frozenset[str]) -> Intent | None:
    """Return the intent of a question about cameras and footage; None if it is about events."""
    of_cameras = bool(re.search(r"\bcam(?:era)?s?\b", bare))
    if states & STATUS_WORDS:
        return Intent.CAMERAS if query.from_us is None else Intent.COVERAGE
    if states and (of_cameras or query.cameras or states & OUTAGE_WORDS or "footage" in states):
        now = states & CAMERA_WORDS and query.from_us is None
        listing = re.match(r"\s*(?:which|what|how many|list|show|are|is)\b", bare)
        return Intent.CAMERAS if now and listing else Intent.COVERAGE
    listed = re.search(
        r"\b(?:how many|list|show|what|which)(?: me| the| all)* cam(?:era)?s?\b", bare
    )
    seeing = re.search(r"\bsaw\b|\bseen?\b", bare)
    return Intent.CAMERAS if listed and not seeing and not query.cameras else None


def _refuse_unknown_camera(
    asked: str, words: Sequence[str], cameras: Sequence[NamedCamera]
) -> None:
    for name in _NAME_AFTER_CAMERA.findall(asked):
        if name in words and name not in COMMON_WORDS:
            names = [format_camera(each.id) for each in cameras]
            similar = difflib.get_close_matches(name, names, n=_MAX_CHOICES, cutoff=0)
            shown = sorted(similar, key=names.index)
            rest = len(cameras) - len(shown)
            options = [*shown, *([f"one of {rest} others"] if rest else [])]
            raise UnknownCameraQuestion(
                f"Which one: {join_words(options, 'or')}?" if cameras else "There is no camera yet."
            )
