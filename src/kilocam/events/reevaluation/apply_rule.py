"""The operation `apply_rule`: applies a drawn rule to past events, an hour in each step."""

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.core import DAY_US, HOUR_US, format_time
from kilocam.core.operations import Finished, NewOperation, NextStep, OperationKind, OperationRun
from kilocam.core.types.api_model import RangeIn
from kilocam.events import RuleHitStore
from kilocam.fleet import Fleet, Role, load_rule_titles
from kilocam.fleet.access import Caller, Problem, check_time_order
from kilocam.fleet.access.long_calls import LongCalls

_KIND = "apply_rule"
_MAX_DAYS = 366


class EvaluateRule(RangeIn):
    """A rule and a range of up to 24 hours; with `Prefer: respond-async`, of up to a year."""

    name: Annotated[str, Field(description="Name of the rule, unique for its camera.")]


@dataclass(frozen=True, slots=True)
class RuleEvaluation:
    """Runs `apply_rule`.

    A step replaces its hour's hits, so it can be repeated and needs no undo.
    """

    fleet: Fleet
    hits: RuleHitStore
    long: LongCalls

    def __post_init__(self) -> None:
        self.long.add(OperationKind(_KIND, self._step))

    async def prepare(self, caller: Caller, given: EvaluateRule) -> NewOperation:
        """Check a request, and describe the operation that carries it out."""
        check_time_order(given.start, given.end)
        rule = await self.fleet.rules.rule(caller.tenant, given.id, given.name)
        if not 0 < given.end - given.start <= _MAX_DAYS * DAY_US:
            raise Problem(422, "invalid", f"the range is empty or over {_MAX_DAYS} days: change it")
        titles = await load_rule_titles(self.fleet.documents, caller.tenant, [rule])
        title = titles.get(rule.name, rule.name)
        return NewOperation(_KIND, given.model_dump(), title, [given.id], Role.OPERATOR)

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        await self.long.caller(run)
        rule, start_us, end_us = run.input["name"], run.input["start"], run.input["end"]
        done = run.checkpoint or {"to_us": start_us, "events": 0, "hits": 0}
        to_us = min(end_us, done["to_us"] + HOUR_US)
        found = await self.hits.evaluate(
            run.tenant,
            run.input["id"],
            rule,
            from_us=done["to_us"],
            to_us=to_us,
            since_us=run.checkpoint.get("to_us", 0),  # earlier steps took their events as a whole
        )
        counts = {"events": done["events"] + found.events, "hits": done["hits"] + found.hits}
        if to_us < end_us:
            return NextStep({"to_us": to_us, **counts}, (to_us - start_us) / (end_us - start_us))
        span = {"from": format_time(start_us), "to": format_time(end_us)}
        return Finished({"rule": rule, **span, **counts})
