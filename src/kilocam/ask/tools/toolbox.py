"""Runs the calls of a model, and keeps their results for the check and for the user."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, cast

from pydantic import ValidationError

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.caller_data import ToolRefused
from kilocam.ask.public_results import ToolName, ToolResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.tools import arguments
from kilocam.ask.tools.arguments import Arguments, make_schema
from kilocam.ask.tools.counting import count
from kilocam.ask.tools.events import find_events, find_similar, look
from kilocam.ask.tools.evidence import Evidence, Outcome
from kilocam.ask.tools.proposals import propose
from kilocam.ask.tools.status import read_status
from kilocam.ask.types import Step
from kilocam.ask.wording.event_text import quote
from kilocam.core import validator_message
from kilocam.core.llm.chat import ToolSpec
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.silent_regions import describe_silent_regions

_Run = Callable[[Evidence, Any, float], Awaitable[Outcome]]  # Any: the arguments beside it
_TOOLS: Mapping[str, tuple[type[Arguments], _Run]] = {
    "find": (arguments.FindArguments, find_events),
    "count": (arguments.CountArguments, count),
    "look": (arguments.LookArguments, look),
    "similar": (arguments.SimilarArguments, find_similar),
    "status": (arguments.StatusArguments, read_status),
    "propose": (arguments.ProposeArguments, propose),
}
TOOLS = tuple(
    ToolSpec(name, " ".join((takes.__doc__ or "").split()), make_schema(takes))
    for name, (takes, _) in _TOOLS.items()
)
_MAX_NAMED = 60
_MAX_ERROR_LENGTH = 600


@dataclass(frozen=True, slots=True)
class ToolOutput:
    """The text for the model, and the result for the user; a wrong call has none."""

    text: str
    result: ToolResult | None = None


class Toolbox:
    """The tools of one question.

    Args:
        finder: reads as the caller.
        pictures_s: seconds that a call may spend on pictures.
        is_lasting: see `Evidence`.
    """

    def __init__(self, finder: EventFinder, pictures_s: float, *, is_lasting: bool = False) -> None:
        self.finder, self._pictures_s = finder, pictures_s
        self.evidence = Evidence(finder, is_lasting=is_lasting)
        self.results: dict[str, ToolResult] = {}
        self.outcomes: dict[str, Outcome] = {}
        """Both by the handle of the result."""

    def describe_time(self) -> str:
        """Tell a model the present time."""
        return f"Now: {self.evidence.name_moment(self.finder.now_us)} ({self.finder.zone})."

    def describe_cameras(self) -> str:
        """Tell a model the caller's cameras, with their names and groups."""
        cameras = self.finder.cameras
        named = [join_parts(e.id, e.name and quote(e.name)) for e in cameras[:_MAX_NAMED]]
        more = f" and {len(cameras) - _MAX_NAMED} more" if cameras[_MAX_NAMED:] else ""
        groups = sorted({name for each in cameras for name in each.groups})[:_MAX_NAMED]
        boxes = sorted({each.name for each in self.finder.setup.boxes})[:_MAX_NAMED]
        return join_parts(
            f"Cameras: {', '.join(named) or 'none'}{more}.",
            f"Groups of cameras: {', '.join(map(quote, groups))}." if groups else "",
            f"Boxes with states: {', '.join(map(quote, boxes))}." if boxes else "",
        )

    async def call(self, name: str, given: Mapping[str, object] | None) -> ToolOutput:
        """Run one call, and report it as a step.

        Raises:
            ToolRefused: the caller's session or rate limit has ended, or data cannot be read.
        """
        try:
            output = await self._run(name, given)
        except ValidationError as error:
            faults = (
                f"{'.'.join(map(str, e['loc'])) or name}: {validator_message(e)}"
                for e in error.errors()
            )
            output = _wrong_call("; ".join(faults) + _suggest_tool(name, given or {}))
        except InvalidEventRequest as error:
            output = _wrong_call(str(error))
        except ToolRefused as error:
            is_silent = error.status == 503 and self.finder.is_partial
            if (error.status >= 500 and not is_silent) or error.status in (401, 429):
                raise
            output = _wrong_call(str(error))
        chips = ", ".join(each.text for each in output.result.chips) if output.result else ""
        shown = {"name": name if name in _TOOLS else "", "arguments": dict(given or {})}
        came = chips or ("done" if output.result else "the call was wrong")
        self.finder.report_step(Step(action="tool", arguments=shown, result=came))
        return output

    async def _run(self, name: str, given: Mapping[str, object] | None) -> ToolOutput:
        if name not in _TOOLS:
            return _wrong_call(f"there is no tool {name!r}; choose from {', '.join(_TOOLS)}")
        if given is None:
            return _wrong_call("the arguments must be a JSON object")
        takes, run = _TOOLS[name]
        outcome = await run(self.evidence, takes.model_validate(given), self._pictures_s)
        if silent := describe_silent_regions(self.finder.data.silent_regions(), ()):
            outcome = replace(outcome, notes=[silent, *outcome.notes])
        handle, facts = f"r{len(self.results) + 1}", outcome.facts
        self.outcomes[handle], self.evidence.facts[handle] = outcome, facts
        for row in () if name == "count" else outcome.footage:  # a count does not list its examples
            self.evidence.facts[row.handle].results.append(handle)
        result = self.results[handle] = ToolResult(
            handle=handle,
            tool=cast("ToolName", name),
            text=outcome.text,
            chips=outcome.chips,
            footage=outcome.footage,
            grouped_by=outcome.grouped_by,
            counts=outcome.counts,
            read_by=facts.read_by,
            proposal=outcome.proposal,
        )
        return ToolOutput(f"{handle}: " + "\n".join([*outcome.lines, *outcome.notes]), result)


def _wrong_call(reason: str) -> ToolOutput:
    return ToolOutput(f"Error: {reason[:_MAX_ERROR_LENGTH]}")


def _suggest_tool(name: str, given: Mapping[str, object]) -> str:
    """Small models call one tool with the arguments of another."""
    unknown = _TOOLS[name][0].list_unknown(given)
    others = [each for each, (takes, _) in _TOOLS.items() if not takes.list_unknown(unknown)]
    return f". For {' and '.join(unknown)}, call {others[0]} instead" if unknown and others else ""
