"""Puts the answer first: one sentence, its main doubt, and then the details.

Code that writes a sentence marks it as a doubt, a yes or a no. `divide_reply` looks for the marked
sentences in the finished text. So the verdict is always that of the words which the user reads.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from enum import IntEnum, auto

from kilocam.ask.plan import Intent
from kilocam.ask.text_format import join_parts, shown_camera_names
from kilocam.ask.types import Reply, Verdict
from kilocam.core.languages import translate

_QUOTED = r'"[^"]*"|„[^“]*“|«[^»]*»|(?<!\w)\'[^\']*\'(?!\w)'
_END = r"(?<=[.?!])\s+|\n"


class Doubt(IntEnum):
    """Why an answer may be wrong; the weightiest reason comes first."""

    REGION = auto()
    GUESS = auto()
    """The question may have meant something else."""
    READING = auto()
    """A part of it was left out, or a model has worded the answer."""
    UNCHECKED = auto()
    """Some objects may be what was asked for, or may not."""
    MODEL = auto()
    COVERAGE = auto()
    METHOD = auto()
    """It holds for each answer of its kind."""


@dataclass(slots=True)
class _Marks:
    doubts: dict[str, Doubt] = field(default_factory=dict)
    verdicts: dict[str, Verdict] = field(default_factory=dict)


_marks: ContextVar[_Marks] = ContextVar("marks")


@contextmanager
def collect_marks() -> Iterator[None]:
    """Remember marked sentences for `divide_reply`, in this task and in tasks that it starts."""
    with _marks.set(_Marks()):
        yield


def mark_doubt(reason: Doubt, text: str) -> str:
    """Return the text; its first sentence may become the doubt of the reply."""
    if text:
        _marks.get(_Marks()).doubts[split_sentences(text)[0].strip()] = reason
    return text


def mark_verdict(verdict: Verdict, text: str) -> str:
    """Return the text; a reply that begins with its first sentence has this verdict."""
    _marks.get(_Marks()).verdicts[split_sentences(text)[0].strip()] = verdict
    return text


def split_sentences(text: str) -> list[str]:
    """Each has the space after it. None ends within a quotation or the name of a camera."""
    names = (re.escape(each) for each in shown_camera_names() if re.search("[.?!\"']", each))
    pattern = "|".join([*(f"{each} ?" for each in names), _QUOTED, f"({_END})"])
    ends = [each.end() for each in re.finditer(pattern, text) if each[1]]
    parts = (text[start:end] for start, end in zip([0, *ends], [*ends, None], strict=True))
    return list(filter(None, parts))


def divide_reply(reply: Reply) -> Reply:
    """Set `headline`, `doubt` and `verdict`, and let `answer` begin with the first two."""
    marks, rest = _marks.get(_Marks()), split_sentences(reply.answer)
    headline = _take(rest, reply.headline or _section_start(reply, "totals"))
    headline = headline or _take(rest, _first_statement(rest))
    ranks = {reply.doubt or _section_start(reply, "gaps"): Doubt.COVERAGE, **marks.doubts}
    doubts = (each for each in map(str.strip, rest) if each in ranks)
    doubt = _take(rest, min(doubts, key=ranks.__getitem__, default=reply.doubt))
    details = "".join(rest).strip()
    space = "\n" if reply.sections else " "
    return replace(
        reply,
        headline=headline,
        doubt=doubt,
        verdict=_find_verdict(reply, headline, marks),
        answer=space.join(filter(None, [join_parts(headline, doubt), details])),
    )


def _take(sentences: list[str], text: str) -> str:
    """Remove the sentences of a text and return it; empty if they are not there."""
    wanted = [each.strip() for each in split_sentences(text)]
    for at in range(len(sentences)) if wanted else ():
        found = sentences[at : at + len(wanted)]
        if [each.strip() for each in found] == wanted:
            if at and found[-1].endswith("\n"):
                sentences[at - 1] = f"{sentences[at - 1].rstrip()}\n"
            del sentences[at : at + len(wanted)]
            return text
    return ""


def _first_statement(sentences: Sequence[str]) -> str:
    """One word such as "Yes." belongs to the sentence after it."""
    count = 2 if sentences and sentences[0].rstrip(". ").isalpha() else 1
    return "".join(sentences[:count]).strip()


def _section_start(reply: Reply, kind: str) -> str:
    text = next((each.text for each in reply.sections if each.kind == kind), "")
    return _first_statement(split_sentences(text))


def _find_verdict(reply: Reply, headline: str, marks: _Marks) -> Verdict:
    plan = reply.plan
    has_claim = plan and (plan.words or (plan.further and len(plan.further.states) == 1))
    if not (plan and (plan.intent is Intent.ANY or (plan.intent is Intent.LOOK_NOW and has_claim))):
        return reply.verdict
    if reply.refused:
        return "cannot tell"
    starts: dict[str, Verdict] = {
        translate("Yes."): "yes",
        translate("No."): "no",
        translate("Probably not."): "no",
        **marks.verdicts,
    }
    found = (verdict for start, verdict in starts.items() if headline.startswith(start))
    return reply.verdict or next(found, "cannot tell")
