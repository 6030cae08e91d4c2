"""Reads alerts in plain words: "tell me when a person is at the gate".

An event must contain every word of a saved search. So the words of the request itself are removed,
and a search whose other words no event can contain is refused.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.core.types.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES, UNKNOWN_THING, class_of
from kilocam.events.search.query_parser import (
    SearchQuery,
    class_noun,
    normalise_characters,
    split_name,
)
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS

_FILLERS = frozenset(re.findall("[a-z']+", """
    come comes coming came go goes going went walk walks walking walked drive drives driving drove
    pull pulls pulling arrive arrives arriving arrived appear appears appeared approach approaches
    approaching pass passes passing passed past show shows turn turns visit visits get gets step
    steps detected detects detect spotted spots spot sees noticed visible present around nearby
    along across onto inside towards toward next something anything happens activity there's
    somebody's someone's anyone's ever new wear wears wearing dressed whenever anywhere thanks
"""))  # fmt: skip
"""Words that only say that something is there."""
_ANY_TEXT = frozenset({"something", "anything", "word", "words"})
_MESSAGE = (
    r"(?:(?:an?|the|some) )?(?:(?:new|push|text|instant) )?"
    r"(?:alerts?|alarm|notifications?|messages?|e-?mails?|mail|texts?|sms|push|warnings?"
    r"|heads[ -]up|shout|ping|rule)"
)
_WHEN = (
    r"(?:whenever|when|if|once|as soon as|the (?:moment|minute)"
    r"|(?:the )?(?:every|each|any|next) ?time|in case)"
)
_POLITE = (
    r"(?:(?:hi|hello|hey|kilocam|please|always|just|(?:can|could|would|will) (?:you|i|we)"
    r"|(?:i|we)(?: want| need|'d like| would like)(?: you)?(?: to)?),? )*"
)
_NOTIFY = (
    r"(?:(?:notify|alert|ping|warn|text|message|e-?mail|mail|call|ring|inform|wake|buzz|page|remind)"
    rf" (?:me|us)(?: up)?|(?:send|give|get|receive|create|make|add|set(?: up)?|raise|trigger|sound)"
    rf"(?: me| us)? {_MESSAGE}|(?:be|get) (?:notified|alerted|told|warned|informed)"
    r"|keep (?:me|us) (?:posted|informed))"
    r"(?: (?:by|via|with|on|to) (?:an? |my )?(?:e-?mail|text|sms|push|phone))?"
)
_WATCH = (
    r"(?:(?:watch|look) out for|(?:watch|monitor) for|be on the lookout for"
    r"|keep (?:an eye (?:out for|on)|watch (?:for|on)))"
)
_TELL = r"(?:tell (?:me|us)|let (?:me|us) know|know)"
_SOON = r"(?: (?:please|immediately|at once|right away|straight away))*"
_REQUEST = re.compile(
    rf"^{_POLITE}(?:{_NOTIFY}{_SOON}(?: (?:{_WHEN}|about|of|for|on))?|{_WATCH}"
    rf"|(?:notify|alert|warn|flag(?: it)?|{_MESSAGE}){_SOON}:? {_WHEN}"
    r"|(?:notify|alert|warn) (?:on|of|about|for)"
    rf"|(?P<tell>{_TELL}){_SOON} (?P<when>{_WHEN}))\b[:,]?"
)
_REQUEST_AT_END = re.compile(
    rf"^{_WHEN} (.+?),? (?:then )?{_POLITE}(?:{_NOTIFY}|{_TELL}){_SOON}\W*$"
)
_NOT_FUTURE = re.compile(
    r"\b(?:was|were|did|had|came|went|saw|been|yesterday|ago|now|currently|last|yet)\b"
    r"|^(?!.*\b(?:is|are|has|have|gets?|sees?|(?:come|arrive|appear|show|enter|walk|leave)s)\b)"
    r".*\b\w{3,}ed\b"
)
"""With these words, "tell me when" asks about the past or the present."""
ALL_THAT_MOVES = f"people, vehicles, animals or {UNKNOWN_THING}"
_DURATION = re.compile(r"\b(?:for|than|over) (?:\w+ ){1,3}(?:second|sec|minute|min|hour)s?\b")
_STORED_WORDS = frozenset(SIGNAL_LABELS).union(*map(split_name, FAULT_LABELS))
"""Words of events that are no objects, and that can be found by their class."""


def asks_for_alert(question: str) -> bool:
    """Whether a question in lower case asks to be told of something that will happen."""
    found = _REQUEST.match(question)
    if found is None:
        return bool(_REQUEST_AT_END.match(question))
    may_be_question = found["tell"] and found["when"] in ("when", "if")
    return not (may_be_question and _NOT_FUTURE.search(question[found.end() :]))


def alert_condition(text: str) -> tuple[str, bool]:
    """Return what an alert waits for, and whether the text is a request such as "tell me when"."""
    plain = normalise_characters(text).lower()
    if found := _REQUEST.match(plain):
        return plain[found.end() :].strip(), True
    if found := _REQUEST_AT_END.match(plain):
        return found[1], True
    return plain, False


def plain_condition(condition: str, *, is_request: bool) -> str:
    """Write a condition as a search; words in quotation marks stay as they are."""
    parts = condition.split('"')
    for at in range(0, len(parts), 2):
        parts[at] = re.sub(r"\b(?:enters?|entering)\b(?= \w)", "in", parts[at])
        if is_request:
            parts[at] = re.sub(r"\b(?:some|any)thing moves\b", ALL_THAT_MOVES, parts[at])
            parts[at] = re.sub(
                r"\b(?:movements?|motion)\b", "people, vehicles or animals", parts[at]
            )
    return '"'.join(parts)


def without_fillers(query: SearchQuery) -> SearchQuery:
    """Remove words such as "walks" and "arrives", unless they may be those of a text."""
    if TEXT_AND_AUDIO_CLASSES.intersection(query.labels):
        return replace(query, words=tuple(w for w in query.words if w not in _ANY_TEXT))
    if not query.filter_count and not _STORED_WORDS.intersection(query.words):
        return query
    return replace(query, words=tuple(word for word in query.words if word not in _FILLERS))


def mend_words(text: str, labels: Sequence[str], words: Sequence[str]) -> tuple[str, ...]:
    """Return the words that an earlier release stored, without those of the request."""
    condition, is_request = alert_condition(text)
    if is_request:
        wanted = COLOURS.union(re.findall(r"[\w'-]+", condition))  # "gray" is stored as "grey"
        words = [word for word in words if word in wanted or not word.isascii()]
    return without_fillers(SearchQuery(labels=tuple(labels), words=tuple(words))).words


def check_alert(
    query: SearchQuery, condition: str, camera_ids: Sequence[str], *, is_request: bool,
    has_captions: bool,
) -> str:  # fmt: skip
    """Return a note on what the alert does not check, or an empty text.

    Args:
        query: the search, without fillers.
        condition: its text.
        camera_ids: events contain the words of their camera's id.
        is_request: the text was a request, not a list of words.
        has_captions: whether a language model describes events.

    Raises:
        InvalidEventRequest: no event can match.
    """
    objects = set(query.labels) - TEXT_AND_AUDIO_CLASSES
    is_about_text = bool(query.phrases) or len(objects) < len(query.labels)
    if not is_about_text and _DURATION.search(condition):
        raise InvalidEventRequest(
            "a saved search cannot tell how long something stays: add a loitering rule to the "
            "camera, or leave the duration out"
        )
    if objects and query.phrases and not TEXT_AND_AUDIO_CLASSES.intersection(query.labels):
        raise InvalidEventRequest(
            "this alert would never fire, because words in quotation marks are looked for in signs "
            "and speech, not on objects: leave out either the object or these words"
        )
    known = COLOURS.union(*map(split_name, query.cameras or camera_ids))
    unknown = [w for w in query.words if w not in known and (objects or w not in _STORED_WORDS)]
    if is_about_text or not unknown:
        return _describe_several(query, condition) or _describe_signals(query)
    words = " or ".join(f'"{word}"' for word in unknown)
    is_sound = bool(SOUND_WORDS.intersection(unknown)) or "glass" in unknown
    if not has_captions and (objects or (is_request and not is_sound)):
        raise InvalidEventRequest(
            f"this alert would never fire: Kilocam cannot recognise {words} in pictures, and no "
            "language model writes captions. Name only objects, colours, cameras and zones, as in "
            "'person in red at gate'. Put words of speech or signs in quotation marks; for a sound "
            "write 'sound barking'"
        )
    where = "its caption" if objects else "a caption, a sign, speech or a sound"
    if not has_captions:
        where = "a sign, speech or a sound"
    return (
        f"Kilocam cannot recognise {words} in pictures. An event gives an alert only if {where} "
        "has these words."
    )


def _describe_signals(query: SearchQuery) -> str:
    signals = [word for word in query.words if word in SIGNAL_LABELS and not query.labels]
    return f'Only cameras that report "{signals[0]}" themselves give this alert.' if signals else ""


def _describe_several(query: SearchQuery, condition: str) -> str:
    """Say that "person with a dog" does not wait for both."""
    kinds = dict.fromkeys(filter(None, map(class_of, query.class_words)))
    if len(kinds) < 2 or " or " in condition:
        return ""
    return f"Each {' and each '.join(map(class_noun, kinds))} gives an alert, also alone."
