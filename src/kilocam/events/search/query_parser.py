"""Turns a question in English into filters and words for full-text search.

"people at the gate in the last 10 minutes" becomes the class person, the camera `gate` and a time.
`time_parser.py` reads times, `named_cameras.py` cameras, and `lexicon.py` has
the nouns. Words in quotation marks are phrases (`phrases.py`). Cameras, the time now and the time
zone are arguments.
"""

import difflib
import re
import unicodedata
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, tzinfo
from functools import lru_cache

from kilocam.core import DAY_US, group_values
from kilocam.core.names import NamedCamera
from kilocam.core.types.object_classes import CAMERA_GROUPS, OBJECT_GROUPS, UNKNOWN
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.phrases import Phrase, extract_phrases
from kilocam.events.search.lexicon import (
    CLASS_GROUPS,
    COLOUR_NAMES,
    CYCLIST,
    TEXT_AND_AUDIO_CLASSES,
    UNKNOWN_THING,
    class_of,
    is_visible_kind,
    kind_of,
)
from kilocam.events.search.named_cameras import ANY_TIME_US, as_named, find_cameras, unquote_names
from kilocam.events.search.place_words import add_place_words
from kilocam.events.search.time_parser import parse_time_expression, reject_unparsed_time
from kilocam.events.search.vocabulary import (
    COLOURS,
    COMMON_WORDS,
    EVENT_WORDS,
    PRESENCE_WORDS,
    STOP_WORDS,
)
from kilocam.events.types import Event, EventFilter
from kilocam.fleet.names.zone_name import ZoneName, spell_zone

WORD = re.compile(
    r"[^\W_](?:[\w'-]|[^\s!-\x7f\u00a1-\u00bf\u2000-\u200b\u200e-\u206f\u3000-\u3004\u3008-\u3020"
    r"\uff00-\uff0f\uff1a-\uff20])*"
    r"|[\u2190-\u2bff\U0001f000-\U0001faff]"
)
"""A word of any script, with the marks above and below its letters; or one emoji."""
_MAX_WORDS = 16
_MAX_TEXT_LENGTH = 500
_SECONDARY_COLOUR_FACTOR = 0.75
"""Weight of a colour that is not the main one."""

_UNKNOWN_THINGS = re.compile(
    r"\b(?:unknown|unidentified|unrecogni[sz](?:ed|able)) (?:moving )?(?:thing|object|movement)s?\b"
    r"|\b(?:some|any)thing (?:unknown|unidentified|unrecogni[sz](?:ed|able))\b"
    r"|(?<!\bdid )(?<!\bhas )(?<!\bhad )\bsomething moved\b|^unknowns?$"
)
OBJECT_CLASSES = tuple(OBJECT_GROUPS)
"""The classes and groups of objects; drawn rules may name only these."""
_ANY_PERSON_WORDS = ("somebody", "someone", "anybody", "anyone", "everybody", "everyone", "people")
_TOPIC = re.compile(
    r"\b(?:about|mention(?:ed|s)?(?! by)) (.+)"
    r"|\b(?:said|says?|shout(?:ed)?) (?!about )(?:(?:the|an?|any|some|my|our) )?([a-z]+)"
    r"|\b([a-z]+) (?:(?:was|were|is|ever|been) )*mentioned\b"
)
"""The topic of speech or writing: it is searched in text, not as an object."""
_EXCLUSION = re.compile(
    r"(?<!\S)(?:not?|without|except|excluding|but|besides|apart|other than)(?!\S)"
)
_SOUND_MAKER = re.compile(
    r"\b(?:dogs? (?=bark)|cats? (?=meow)|cars? (?=horn))|(?<=barking) dogs?\b"
)
"""Matches the maker of a sound, as in "dog barking". It is dropped, as a sound's event has no such
class."""
_ANY_TEXT = frozenset({"something", "anything", "word", "words"})
_NOUNS = {
    "person": ("person", "people"), "bus": ("bus", "buses"), "sheep": ("sheep", "sheep"),
    "cycle": ("bicycle or motorcycle", "bicycles or motorcycles"), "text": ("sign", "signs"),
    "speech": ("spoken sentence", "spoken sentences"), UNKNOWN: ("unknown thing", "unknown things"),
}  # fmt: skip
"""Classes whose plural is irregular or whose name needs another word."""
ABBREVIATIONS = {
    "ppl": "people", "any1": "anyone", "some1": "someone", "every1": "everyone", "noone": "no one",
    "nite": "night", "2nite": "tonight", "tonite": "tonight", "2day": "today",
    "yday": "yesterday", "2moro": "tomorrow", "wich": "which", "whitch": "which", "wen": "when",
    "wat": "what", "wher": "where", "howmany": "how many", "cud": "could", "pls": "please",
    "plz": "please", "happend": "happened", "w/": "with", "w/o": "without", "wk": "week",
    "wknd": "weekend", "yest": "yesterday", "tdy": "today", "btwn": "between", "veh": "vehicles",
    "pics": "pictures", "vids": "videos", "vid": "video", "msg": "message", "notif": "notification",
    "lmk": "let me know", "gimme": "give me", "lemme": "let me", "thx": "thanks", "wuz": "was",
    "wot": "what", "wut": "what", "pkg": "package", "abt": "about", "thru": "through",
    "txt": "text", "til": "until", "wanna": "want to", "hmu": "alert me",
    "wtf": "what", "tldr": "summary", "sitrep": "summary", "hows": "how is",
}  # fmt: skip
_TIME_WORDS = (
    "yesterday", "tonight", "midnight", "morning", "afternoon", "evening", "minute", "tomorrow",
    "monday", "tuesday", "wednesday", "thursday", "saturday", "sunday",
)  # fmt: skip
"""The words of time whose misspellings are corrected. Friday and the months are left out: they are
short, or similar to other words."""
_MIN_CORRECTED_LENGTH = 6
_MIN_SIMILARITY = 0.82
_CORRECTED_WORD = re.compile(r"(?<![\w/'-])[a-z0-9]+(?:/o?)?(?![\w/'-])")
_MARKS = str.maketrans(
    {
        **dict.fromkeys("\u2018\u2019\u201a\u201b\u2032\u2039\u203a\u02bc\u00b4`", "'"),
        **dict.fromkeys("\u201c\u201d\u201e\u201f\u2033\u00ab\u00bb\u300c\u300d\u300e\u300f", '"'),
        **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2212", "-"),
        **dict.fromkeys("\u00ad\u200b\u200e\u200f\u2060\ufeff"),
    }
)
"""Apostrophes, quotation marks and dashes of phones and word processors; invisible characters."""
LONG_EVENT_US = DAY_US
"""Events longer than this are searched with their own query, `search_lasting`."""

FilterParameters = tuple[list[str] | None, list[str] | None, int | None, int | None]


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryContext:
    """What the words of one caller's question refer to."""

    cameras: Sequence[NamedCamera] = ()
    """Names and groups of the cameras that the caller may see."""
    permitted: frozenset[str] | None = None
    """The only cameras that the caller may name; None: all."""
    zone: tzinfo | None = None
    """The time zone of typed times; None: that of `EventQueries`."""
    region_zones: Sequence[tuple[str, str]] = ()
    """The camera and name of each zone that only a region knows."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchQuery:
    """A question as filters and words."""

    labels: tuple[str, ...] = ()
    cameras: tuple[str, ...] = ()
    zones: tuple[str, ...] = ()
    from_us: int | None = None
    to_us: int | None = None
    phrases: tuple[Phrase, ...] = ()
    """OCR text or transcripts must contain each phrase."""
    words: tuple[str, ...] = ()
    """The words for full-text search: all that are no class, camera, zone, time or phrase."""
    class_words: tuple[str, ...] = field(default=(), compare=False)
    """The words that `labels` stand for, as they were written."""
    description: str = field(default="", compare=False)
    """The question without its cameras, zones and time, for a model that compares pictures."""

    @property
    def has_filters(self) -> bool:
        """Whether it has a class, a camera, a zone or a time."""
        return bool(self.labels or self.cameras or self.zones or self.from_us is not None)

    @property
    def has_only_words(self) -> bool:
        """Whether it has only words for full-text search."""
        return bool(self.words) and not self.has_filters and not self.phrases

    @property
    def filter_count(self) -> int:
        """Number of kinds of filters that it has: classes, cameras, zones, phrases, time."""
        kinds = (self.labels, self.cameras, self.zones, self.phrases, self.from_us is not None)
        return sum(map(bool, kinds))

    @property
    def exclusion_word(self) -> str:
        """The first word that excludes something ("cars without people"), or an empty string."""
        excludes_objects = self.has_filters and not TEXT_AND_AUDIO_CLASSES & set(self.labels)
        found = _EXCLUSION.search(" ".join(self.words)) if excludes_objects else None
        return found[0] if found else ""

    def narrow(self, wanted: EventFilter) -> EventFilter | None:
        """Combine the question's filters with `wanted`; None if no event can match both."""
        given = {x for word in wanted.labels for x in labels_of_class(word)}
        labels = _intersection(given | ({CYCLIST} if "bicycle" in given else set()), self.labels)
        cameras = _intersection(wanted.cameras, self.cameras)
        zones = _intersection(wanted.zones, self.zones)
        if labels is None or cameras is None or zones is None:
            return None
        return replace(
            wanted,
            labels=labels,
            cameras=cameras,
            zones=zones,
            from_us=max((t for t in (wanted.from_us, self.from_us) if t is not None), default=None),
            to_us=min((t for t in (wanted.to_us, self.to_us) if t is not None), default=None),
        )

    def score(self, event: Event, hits: int) -> float:
        """Return how well an event that passed the filters matches, from 0 to 1.

        Half is the share of the question that it matches, half the detector's score. Events whose
        main colour matches come before those with only some of that colour.
        """
        terms = self.filter_count + len(self.words)
        share = (self.filter_count + min(hits, len(self.words))) / terms if terms else 1.0
        colours = set(self.words) & set(event.colours)
        is_main_colour = not colours or event.colours[0] in colours
        return round(
            share
            * (0.5 + 0.5 * min(event.score, 1.0))
            * (1 if is_main_colour else _SECONDARY_COLOUR_FACTOR),
            4,
        )


def class_noun(label: str, many: int = 1) -> str:
    """The noun for `many` objects of a class: `person`, `people`."""
    one, more = _NOUNS.get(label, (label, f"{label}s"))
    return one if many == 1 else more


def asks_for_cyclists(labels: Sequence[str]) -> bool:
    """Whether only bicycles with a rider are wanted."""
    return CYCLIST in labels and "bicycle" not in labels


def similar_labels(label: str) -> tuple[str, ...]:
    """Return all labels of the groups of this label; detectors confuse them."""
    groups = [name for name, of in CLASS_GROUPS.items() if label in of]
    return tuple(sorted({label, *stored_labels([label, *groups])}))


def labels_of_class(word: str) -> tuple[str, ...]:
    """Return the labels of a class or group; an unknown name stands for itself."""
    return ("bicycle",) if word == CYCLIST else CLASS_GROUPS.get(word, (word,))


def stored_labels(words: Iterable[str]) -> list[str]:
    """Return the labels of events in some classes or groups.

    A camera's own detection of a vehicle or an animal is among them if all of its kinds are.
    """
    labels = [label for word in words for label in labels_of_class(word)]
    return labels + [name for name, group in CAMERA_GROUPS.items() if set(group) <= set(labels)]


def filter_parameters(wanted: EventFilter) -> FilterParameters:
    """Return cameras, labels, start and end as parameters of SQL queries."""
    labels = stored_labels(wanted.labels)
    return (list(wanted.cameras) or None, labels or None, wanted.from_us, wanted.to_us)


def earliest_event_start(wanted: EventFilter) -> int | None:
    """Return the earliest start of events that may match; None if there is no limit."""
    return None if wanted.from_us is None else wanted.from_us - LONG_EVENT_US


def explain_unknown_class(name: str) -> str:
    """Explain why a name is not an object class, with a suggestion; empty if it is one."""
    if name in OBJECT_CLASSES:
        return ""
    close = difflib.get_close_matches(name, OBJECT_CLASSES, n=1)
    meant = f"did you mean {close[0]!r}? " if close else ""
    return f"{name[:80]!r} is not known: {meant}there are {', '.join(OBJECT_CLASSES)}"


def matches_filter(wanted: EventFilter, event: Event) -> bool:
    """Whether an event has a wanted camera and class; times and text are not compared."""
    labels = stored_labels(wanted.labels)
    return (not labels or event.label in labels) and (
        not wanted.cameras or event.camera in wanted.cameras
    )


def parse_query(
    text: str,
    *,
    cameras: Sequence[str | NamedCamera],
    now_us: int,
    zone: tzinfo = UTC,
    zone_names: Sequence[str] = (),
) -> SearchQuery:
    """Parse a question.

    Raises:
        InvalidEventRequest: it names a day that does not exist, or a time that cannot be read.
    """
    named = as_named(cameras)
    plain = normalise_characters(text[:_MAX_TEXT_LENGTH]).lower()
    unquoted, phrases = extract_phrases(unquote_names(plain, named))
    zones, unquoted = extract_zones(unquoted, zone_names, named)
    places = find_cameras(unquoted, named, has_meaning)
    places = add_place_words(places, named, is_common, is_search=True)
    if (ids := narrow_to_zones(places.cameras, zones, named)) is None:
        return parse_query(text, cameras=cameras, now_us=now_us, zone=zone)
    rest, from_us, to_us = parse_time_expression(correct_spelling(places.text), now_us, zone)
    rest = _SOUND_MAKER.sub("", rest)
    words = _words(name_unknown_things(rest))
    labels: dict[str, None] = {}
    class_words: dict[str, None] = {}
    search_words: dict[str, None] = {}
    text_classes = {kind_of(word) for word in words} & set(TEXT_AND_AUDIO_CLASSES)
    if text_classes:  # somebody may have said "something moved"
        words = _words(rest)
    topics = topic_words(rest) if text_classes else ()
    for word in words:
        known = class_of(word) if text_classes else kind_of(word)  # a sign may say "staff"
        if (
            word in topics
            and known not in (None, *TEXT_AND_AUDIO_CLASSES)
            and word not in _ANY_PERSON_WORDS
        ):
            search_words[word] = None
        elif (text_classes and word in _ANY_PERSON_WORDS) or (
            "speech" in text_classes and known == "person"
        ):
            continue  # "someone said" does not ask for a person in the picture
        elif known is not None:
            labels.update(dict.fromkeys(CLASS_GROUPS.get(known, (known,))))
            (search_words if is_visible_kind(word) else class_words)[word] = None
        elif word not in STOP_WORDS:
            search_words[word if text_classes else COLOUR_NAMES.get(word, word)] = None
    reject_unparsed_time(search_words)
    return SearchQuery(
        labels=tuple(labels),
        cameras=ids,
        zones=tuple(map(str, zones)),
        from_us=from_us,
        to_us=to_us,
        phrases=phrases,
        words=tuple(search_words)[:_MAX_WORDS],
        class_words=tuple(class_words)[:_MAX_WORDS],
        description=_description(words),
    )


def without_fillers(query: SearchQuery) -> SearchQuery:
    """Remove words such as "walks" and "arrives", unless they may be those of a text."""
    if TEXT_AND_AUDIO_CLASSES.intersection(query.labels):
        return replace(query, words=tuple(w for w in query.words if w not in _ANY_TEXT))
    if not query.filter_count and not EVENT_WORDS.intersection(query.words):
        return query
    return replace(query, words=tuple(word for word in query.words if word not in PRESENCE_WORDS))


def name_unknown_things(text: str) -> str:
    """Write "unidentified objects" and "something moved" as the one word of their class."""
    return _UNKNOWN_THINGS.sub(UNKNOWN_THING, text)


def _description(words: Sequence[str]) -> str:
    """The words that describe the object: stop words at both ends go, but a leading "a" stays."""
    telling = [n for n, word in enumerate(words) if word not in STOP_WORDS]
    if not telling:
        return ""
    first = telling[0] - (telling[0] > 0 and words[telling[0] - 1] in ("a", "an"))
    return " ".join(words[first : telling[-1] + 1])


@lru_cache(maxsize=4096)  # one question asks for the same words many times
def has_meaning(name: str, common_words: frozenset[str] = COLOURS) -> bool:
    """Whether a name consists only of classes, a time, stop words and `common_words`."""
    try:
        query = parse_query(name, cameras=(), now_us=ANY_TIME_US)
    except InvalidEventRequest:
        return " " not in name  # "night" is a time, "night yard" is not
    has_further_noun = any(kind_of(word) and not class_of(word) for word in query.class_words)
    return common_words.issuperset(query.words) and not has_further_noun  # a camera "Pets"


def is_common(name: str) -> bool:
    """Whether a camera's name consists of words with a meaning in questions."""
    return has_meaning(name, COMMON_WORDS)


def names_any(text: str, cameras: Sequence[NamedCamera], ids: frozenset[str]) -> bool:
    """Whether a question names one of the cameras with these ids."""
    plain = unquote_names(normalise_characters(text).lower(), cameras)
    return not ids.isdisjoint(find_cameras(extract_phrases(plain)[0], cameras, has_meaning).cameras)


def _words(text: str) -> list[str]:
    """Return the words of a text without punctuation around them."""
    return [word.rstrip("'-") for word in WORD.findall(text)]


def topic_words(text: str) -> frozenset[str]:
    """Return the words for the topic of speech or writing."""
    return frozenset(_words(" ".join(map(" ".join, _TOPIC.findall(text)))))


def extract_zones(
    text: str, names: Sequence[str], cameras: Sequence[NamedCamera]
) -> tuple[tuple[str, ...], str]:
    """The zones in "on the lawn" or "in zone lawn", and the text without them.

    A name that also means a camera, a class, a colour or a time needs the word "zone".
    """
    meanings = group_values(
        (tuple(split_name(spelling)), each) for each in names for spelling in spell_zone(each)
    )
    found: list[str] = []
    for parts in sorted(filter(None, meanings), key=lambda each: -len("-".join(each))):
        name = "-".join(parts)
        if not all(part in text for part in parts):
            continue
        plain = not _has_other_meaning(name, cameras)
        lead = r"(?:zone|in|at|on|into|inside)(?: +the)?" if plain else "zone"
        text, count = re.subn(rf"\b{lead} +{'[ _-]*'.join(parts)}(?: +zone)?(?![\w-])", " ", text)
        if count:
            found += meanings[parts]
    return _with_cameras(found, names), text


def _with_cameras(found: Sequence[str], names: Sequence[str]) -> tuple[str, ...]:
    """The found zone names, each once.

    They carry their cameras only if a zone that is not meant has the same name.
    """
    meant = [each for each in found if isinstance(each, ZoneName)]
    titles = {(str(each), each.shown) for each in meant}
    if all((e, e.shown) in titles for e in names if isinstance(e, ZoneName) and e in found):
        return tuple(dict.fromkeys(map(str, found)))
    cameras = tuple(sorted({id_ for each in meant for id_ in each.cameras}))
    shown = {name: " / ".join(sorted(t for of, t in titles if of == name and t)) for name in found}
    return tuple(ZoneName(name, title, cameras) for name, title in shown.items())


def narrow_to_zones(
    asked: Sequence[str], zones: Sequence[str], cameras: Sequence[NamedCamera]
) -> tuple[str, ...] | None:
    """Narrow a question's cameras to those that have its zones; None if none has them."""
    if not (own := {id_ for each in zones if isinstance(each, ZoneName) for id_ in each.cameras}):
        return tuple(asked)
    return tuple(id_ for id_ in asked or [each.id for each in cameras] if id_ in own) or None


def _has_other_meaning(name: str, cameras: Sequence[NamedCamera]) -> bool:
    if name in COLOURS or name.isdigit():
        return True
    try:
        alone = parse_query(f"at {name}", cameras=(), now_us=ANY_TIME_US)
    except InvalidEventRequest:
        alone = None
    is_time = alone is None or alone.from_us is not None
    return bool(
        is_time or class_of(name) or find_cameras(f"at {name}", cameras, has_meaning).cameras
    )


def _intersection(given: Iterable[str], asked: Sequence[str]) -> tuple[str, ...] | None:
    """Return what is in both; an empty one does not restrict. None if nothing is in both."""
    one, other = tuple(given), tuple(asked)
    if not one or not other:
        return one or other
    return tuple(each for each in other if each in set(one)) or None


# -- spelling --------------------------------------------------------------------------------------


def normalise_characters(text: str) -> str:
    """Replace typographic characters by those of a keyboard, and repeated spaces by one."""
    return " ".join(unicodedata.normalize("NFKC", text.translate(_MARKS)).split())


def split_name(name: str) -> list[str]:
    """Return the words of a camera's or a rule's name: `front`, `yard` for `front-yard`."""
    return [part for part in name.replace("_", "-").split("-") if part]


def correct_spelling(text: str) -> str:
    """Correct a question in lower case."""
    return _CORRECTED_WORD.sub(lambda found: _correct_word(found[0]), text)


@lru_cache(maxsize=4096)
def _correct_word(word: str) -> str:
    if word.removesuffix("s") in _TIME_WORDS:
        return word  # "mornings" does not mean one morning
    if word in ABBREVIATIONS or len(word) < _MIN_CORRECTED_LENGTH:
        return ABBREVIATIONS.get(word, word)
    near = difflib.get_close_matches(word, _TIME_WORDS, n=1, cutoff=_MIN_SIMILARITY)
    return next(iter(near), word)
