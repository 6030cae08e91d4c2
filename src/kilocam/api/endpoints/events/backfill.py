"""Endpoints that work on the past: back-fills of classes, skipped windows, and new rules."""

from dataclasses import dataclass
from functools import partial
from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.rules import check_classes
from kilocam.api.long_requests import IdempotencyKey
from kilocam.core import DAY_US, SITE_SCHEME, format_time, now_us, url_scheme
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.events import (
    Backfill,
    BackfillEstimate,
    BackfillRequestStore,
    BackfillScope,
    labels_of_class,
)
from kilocam.events.reevaluation.apply_rule import EvaluateRule, RuleEvaluation
from kilocam.events.visibility.camera_lookup import CameraLookup, refuse_unknown_cameras
from kilocam.fleet import Camera, Fleet, Role
from kilocam.fleet.access import Caller, Problem, Reach, check_time_order
from kilocam.fleet.access.long_calls import LongCalls, OperationStatus
from kilocam.fleet.pagination import read_all_pages

_MAX_DAYS = 31
Kind = Annotated[Literal["look_again"], Field(description="Kind of the operation: a back-fill.")]


class LookAgain(ApiModel):
    """Detect classes in stored footage that were switched off when it was analysed."""

    kind: Kind = "look_again"
    classes: Annotated[
        tuple[str, ...],
        Field(min_length=1, max_length=32, description="Classes or groups, such as `vehicle`."),
    ]
    cameras: Annotated[
        tuple[str, ...], Field(max_length=1000, description="Default: all cameras.")
    ] = ()
    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[Moment, Field(alias="to", description="Last moment (RFC 3339).")]


class BeginOperation(LookAgain):
    """A back-fill with a key that prevents doubled requests."""

    key: IdempotencyKey = None


class PlanOut(ApiModel):
    """Estimated work of a back-fill."""

    stretches: Annotated[
        int,
        Field(
            description="Ranges of five minutes of one camera in which a class was not detected."
        ),
    ]
    windows: Annotated[int, Field(description="Windows of about 2 seconds in these ranges.")]
    looks: Annotated[
        int, Field(description="Windows that need the detector. In the others, nothing moves.")
    ]
    core_seconds: Annotated[float, Field(description="Time on one CPU core.")]
    wall_seconds: Annotated[float, Field(description="Duration on a machine with spare time.")]
    basis: Annotated[str, Field(description="Basis of the estimate.")]


class Came(ApiModel):
    """Results so far."""

    events: Annotated[int, Field(description="New events. `list_events` and `search` return them.")]
    looked: int
    unreadable: Annotated[int, Field(description="Windows whose footage is deleted or damaged.")]
    core_seconds: float


class OperationOut(ApiModel):
    """The state of a back-fill."""

    id: str
    kind: Kind
    state: Annotated[
        str, Field(description="`queued`, `running`, `succeeded`, `failed` or `cancelled`.")
    ]
    progress: Annotated[float, Field(description="From 0 to 1.")]
    remaining_seconds: Annotated[
        float | None,
        Field(description="Estimate from the speed so far. Null: the operation has ended."),
    ]
    classes: list[str]
    cameras: Annotated[list[str], Field(description="Empty: all cameras.")]
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    plan: PlanOut
    result: Came
    error: None = None
    problem: Annotated[dict[str, object] | None, Field(description="Why it has failed (RFC 9457).")]
    created: str
    updated: str


class AnalyseWindows(ApiModel):
    """Cameras and time."""

    cameras: Annotated[
        tuple[str, ...], Field(max_length=1000, description="Default: all cameras.")
    ] = ()
    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[Moment, Field(alias="to", description="Last moment (RFC 3339).")]


class EvaluatedOut(ApiModel):
    """Results of a rule for earlier events."""

    rule: str
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    events: Annotated[int, Field(description="Number of evaluated events.")]
    hits: Annotated[int, Field(description="Number of results in this range.")]


@dataclass(eq=False, repr=False)
class BackfillEndpoints(EndpointSet):
    """The endpoints for back-fills."""

    backfills: BackfillRequestStore
    cameras: CameraLookup

    @endpoint(
        name="plan_operation",
        summary="Estimate a back-fill, which analyses stored footage for other classes.",
        method="POST",
        path="/v1/operations/plan",
        needs=Role.VIEWER,
    )
    async def plan(self, caller: Caller, given: LookAgain) -> PlanOut:
        """Estimate a back-fill; nothing starts."""
        scope = await self._scope(caller, given)
        return _plan(await self.backfills.estimate(caller.tenant, scope))

    @endpoint(
        name="begin_operation",
        summary="Start a back-fill; Location names its state.",
        method="POST",
        path="/v1/operations",
        needs=Role.OPERATOR,
        status=202,
        in_header=("key",),
        location=lambda made: f"/v1/operations/{made.id}",
    )
    async def begin(self, caller: Caller, given: BeginOperation) -> OperationOut:
        """Start a back-fill, which the analyst processes run."""
        scope = await self._scope(caller, given)
        return _out(await self.backfills.create(caller.tenant, scope, key=given.key))

    async def describe(self, tenant: str, id_: str) -> OperationOut:
        """The state of a back-fill."""
        return _out(await self.backfills.get(tenant, id_))

    async def _scope(self, caller: Caller, given: LookAgain) -> BackfillScope:
        check_time_order(given.start, given.end)
        check_classes(given.classes)
        refuse_unknown_cameras(
            caller.tenant, await self.cameras.find_unknown(caller.tenant, given.cameras)
        )
        return BackfillScope(
            labels=tuple(
                sorted({label for each in given.classes for label in labels_of_class(each)})
            ),
            from_us=given.start,
            to_us=given.end,
            cameras=tuple(sorted(set(given.cameras))),
        )


class AnalyseWindowEndpoints(EndpointSet):
    """The endpoint that analyses skipped windows."""

    def __init__(self, long: LongCalls, fleet: Fleet) -> None:
        self._begin = long.starter(self._prepare)
        self._fleet = fleet

    @endpoint(
        name="analyse_windows",
        summary="Analyse stored footage that was skipped under overload or in an outage.",
        method="POST",
        path="/v1/analysis/skipped",
        needs=Role.OPERATOR,
        status=202,
        begin=lambda self: self._begin,
    )
    async def analyse(self, caller: Caller, given: AnalyseWindows) -> OperationStatus:
        """Begin the operation."""
        return await self._begin(caller, given)

    async def _prepare(self, caller: Caller, given: AnalyseWindows) -> NewOperation:
        check_time_order(given.start, given.end)
        to_us, named = min(given.end, now_us()), sorted(set(given.cameras))
        if not 0 < to_us - given.start <= _MAX_DAYS * DAY_US:
            detail = f"'from' has to be in the past, and at most {_MAX_DAYS} days before 'to'"
            raise Problem(422, "invalid", detail)
        pages = partial(self._fleet.cameras, caller.tenant, only=named or None)
        found = {each.id: _is_analysed_here(each) for each in await read_all_pages(pages)}
        refuse_unknown_cameras(caller.tenant, [each for each in named if each not in found])
        if other := next((each for each in named if not found[each]), None):
            detail = f"camera {other!r} gets its events from its site or its own detector"
            raise Problem(422, "invalid", f"{detail}: leave it out")
        order = {"cameras": [*filter(found.get, found)], "from_us": given.start, "to_us": to_us}
        return NewOperation("analyse_windows", order, cameras=named, role=Role.OPERATOR)


@dataclass(eq=False, repr=False)
class ApplyRuleEndpoints(EndpointSet):
    """The endpoint that applies a rule to earlier events."""

    rules: RuleEvaluation

    @endpoint(
        name="evaluate_rule",
        summary="Apply a rule to earlier events.",
        method="POST",
        path="/v1/cameras/{id}/rules/{name}/evaluate",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_region",
        begin=lambda self: self.rules.long.starter(self.rules.prepare),
    )
    async def evaluate(self, caller: Caller, given: EvaluateRule) -> EvaluatedOut:
        """Wait for the results."""
        if given.end - given.start > DAY_US:
            detail = "the range is longer than 24 hours: send the header Prefer: respond-async"
            raise Problem(422, "invalid", detail)
        return EvaluatedOut(**(await self.rules.long.run(caller, given, self.rules.prepare)).result)


def _is_analysed_here(camera: Camera) -> bool:
    is_replaced = bool(camera.options.onvif_url) and camera.options.camera_events == "replace"
    return url_scheme(camera.url) != SITE_SCHEME and not is_replaced


def _plan(plan: BackfillEstimate) -> PlanOut:
    return PlanOut(
        stretches=plan.stretches,
        windows=plan.windows,
        looks=plan.looks,
        core_seconds=plan.core_s,
        wall_seconds=plan.wall_s,
        basis=plan.basis,
    )


def _out(made: Backfill) -> OperationOut:
    return OperationOut(
        id=made.id,
        kind="look_again",
        state=made.state,
        progress=round(made.progress, 4),
        remaining_seconds=made.remaining_s,
        classes=list(made.scope.labels),
        cameras=list(made.scope.cameras),
        start=format_time(made.scope.from_us),
        end=format_time(made.scope.to_us),
        plan=_plan(made.plan),
        result=Came(
            events=made.events,
            looked=made.looked,
            unreadable=made.unreadable,
            core_seconds=round(made.cost_us / 1e6, 1),
        ),
        problem=Problem(409, "failed", made.error).body() if made.error else None,
        created=format_time(made.created_us),
        updated=format_time(made.updated_us),
    )
