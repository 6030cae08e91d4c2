"""Finds the words that ask for an alert, such as "tell me when"; `kilocam.ask` reads the rest."""

import re
from collections.abc import Sequence

from kilocam.events.search.query_parser import SearchQuery, normalise_characters, without_fillers
from kilocam.events.search.vocabulary import COLOURS

_MESSAGE = (
    r"(?:(?:an?|the|some) )?(?:(?:new|push|text|instant) )?"
    r"(?:alerts?|alarm|notifications?|messages?|e-?mails?|mail|texts?|sms|push|warnings?"
    r"|heads[ -]up|shout|ping|rule|buzz|nudge|note|ring|holler)"
)
_WHEN = (
    r"(?:whenever|when|if|once|as soon as|the (?:moment|minute|second(?= (?!car|pers|one))|instant)"
    r"|(?:the )?(?:every|each|any|next) ?time|in case)"
)
_POLITE = (
    r"(?:(?:hi|hello|hey|kilocam|please|always|just|(?:can|could|would|will) (?:you|i|we)"
    r"|(?:i|we)(?: want| wish| need|'d like| would like)(?: you)?(?: to)?),? )*"
)
_NOTIFY = (
    r"(?:(?:notify|alert|ping|warn|text|message|e-?mail|mail|call|ring|inform|wake|buzz|beep|dm"
    r"|advise|nudge|write to|page|remind) (?:me|us)(?: up)?|(?:send|shoot|drop|push|give|have|get"
    r"|receive|create|make|add|set(?: up)?|raise|trigger|sound)"
    rf"(?: me| us)? {_MESSAGE}|(?:be|get) (?:notified|pinged|alerted|told|warned|informed)"
    r"|keep (?:me|us) (?:posted|informed)|drop (?:me|us) a line|send word"
    r"|(?:buzz|ping|ring|alert|notify) my phone|(?:holler|yell|shout)(?: at me)?(?= if| when))"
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
    r"|^(?!.*\b(?:is|are|has|have|gets?|sees?|(?:come|arrive|appear|show|enter|walk|leave"
    r"|stay|crosse|goe|loiter|stop|fire|trigger|exceed)s)\b)"
    r".*\b\w{3,}ed\b"
)
"""Matches the words with which "tell me when" asks about the past or present, not for an alert."""
_AWAITED = re.compile(
    r"(?!.*\b(?:was|were|did|had|yesterday|ago)\b)(?=.*\b(?:no|nobody|noone|nothing|not|empty)\b)"
    r".*\b(?:by (?:\d|noon|mid)|(?:for|in) (?:[\w ]{1,20} )?(?:minute|hour|day)s?\b(?<!the day))"
)
"""Matches a request for an absence, which may sound like the past: "tell me if nobody has been here
for an hour"."""
_MAX_NAME_LENGTH = 100


def asks_for_alert(question: str) -> bool:
    """Whether a question in lower case asks to be notified of something that will happen."""
    found = _REQUEST.match(question)
    if found is None:
        return bool(_REQUEST_AT_END.match(question))
    may_be_question = found["tell"] and found["when"] in ("when", "if")
    rest = question[found.end() :]
    return not (may_be_question and _NOT_FUTURE.search(rest) and not _AWAITED.match(rest))


def alert_condition(text: str) -> tuple[str, bool]:
    """Strip words such as "tell me when" from a text; return the rest, and whether it had them."""
    plain = normalise_characters(text).lower()
    if found := _REQUEST.match(plain):
        return plain[found.end() :].strip(), True
    if found := _REQUEST_AT_END.match(plain):
        return found[1], True
    return plain, False


def name_alert(text: str) -> str:
    """Name the notification rule that a sentence asks for: what it waits for, as it was typed."""
    typed, condition = normalise_characters(text), alert_condition(text)[0]
    at = max(typed.lower().rfind(condition), 0)
    name = "".join(filter(str.isprintable, typed[at : at + len(condition)])).strip(" .!?")
    return (name[:1].upper() + name[1:])[:_MAX_NAME_LENGTH].strip()


def mend_words(text: str, labels: Sequence[str], words: Sequence[str]) -> tuple[str, ...]:
    """Return the words that an earlier release stored, without those of the request."""
    condition, is_request = alert_condition(text)
    if is_request:
        wanted = COLOURS.union(re.findall(r"[\w'-]+", condition))  # "gray" is stored as "grey"
        words = [word for word in words if word in wanted or not word.isascii()]
    return without_fillers(SearchQuery(labels=tuple(labels), words=tuple(words))).words
