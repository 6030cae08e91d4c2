"""Reads counts for each camera, hour or day: "trucks per day", "which cameras saw nobody?"."""

import re
from typing import Literal

from kilocam.ask.grammar.idioms import compile_replacements, replace_all

Unit = Literal["", "hour", "day", "camera"]
_UNITS: dict[str, Unit] = {"h": "hour", "d": "day", "c": "camera"}
_UNIT = r"(hour|hr|day|cam(?:era)?)"
_EACH = re.compile(
    rf",? ?(?:\b(?:broken down|split(?: it| that| them)?(?: up)?|grouped|hour|day"
    rf"|camera) )?(?:\b(?:per|by) |/){_UNIT}\b(?! (?:\d|or night))"
)
_COUNTS_EACH = re.compile(
    rf"\b(?:(?:for|on|at|in|by) )?(?:each|every) {_UNIT}\b|\b(hourly|daily)\b"
)
_COUNTS = re.compile(
    r"\b(?:how many|counts?|numbers?|totals?|tally|break (?:(?:it|that) )?down|breakdown|hourly"
    r"|(?:on )?average)\b"
)
_WHICH = re.compile(
    r"^(?:(?:on|at|in|during) )?(?:which|what|(?:(?:was|were|is|are) there )?(?:any|an?)|were there"
    rf"|(?:show|list)(?: me)?(?: the)?|) ?(?:of (?:the|my|our) )?{_UNIT}s?\b(?P<rest>.*)"
)
_NONE = compile_replacements(
    (r"\b(?:nobody|no[ -]?one)\b", "people"),
    (r"\bnothing\b", "events"),
    (r"\b(?:with )?(?:no|zero)\b|\bwithout\b|\b(?:not|never)\b", ""),
)
_NO_MEANING = re.compile(r"\b(?:at all|(?:a )?single|when|where|that|(?:on |in )?which)\b")
_OF_CAMERAS = re.compile(
    r"\b(?:not (?:record|work|online|connect|run|respond|avail)\w*\W*(?:$|today|yest|now|last|this"
    r"|at|right)|footage|recordings?|signal|picture|connection|gaps?)"
)
_GARMENT = re.compile(r"\b(?:saw|seen?|had|has|caught|shows?) .*\w (?:without|with no|not)\b")


def cut_breakdown(text: str) -> tuple[str, Unit, bool]:
    """Return a question for one count, its unit, and whether only units without any are wanted."""
    if '"' in text:
        return text, "", False
    if (which := _WHICH.match(text)) and not (_OF_CAMERAS.search(text) or _GARMENT.search(text)):
        rest = replace_all(_NONE, which["rest"])
        if rest != which["rest"].strip():
            return f"how many events {_NO_MEANING.sub('', rest)}", _UNITS[which[1][0]], True
    found = _EACH.search(text) or (_COUNTS.search(text) and _COUNTS_EACH.search(text))
    if not found:
        return text, "", False
    rest = _COUNTS.sub(" ", f"{text[: found.start()]} {text[found.end() :]}")
    subject = (
        "events" if re.search(r"\b(?!and|now|can|you)[a-z]{3}", rest) else ""
    )  # or the last one
    return (
        f"how many {subject} {rest if subject else ''}",
        _UNITS[next(filter(None, found.groups()))[0]],
        False,
    )
