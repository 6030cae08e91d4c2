"""Back-fills, which detect classes in stored footage that were switched off earlier."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.rules import check_classes
from kilocam.api.long_requests import IdempotencyKey
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.events import (
    Backfill,
    BackfillEstimate,
    BackfillRequestStore,
    BackfillScope,
    labels_of_class,
)
from kilocam.events.visibility.camera_lookup import CameraLookup, refuse_unknown_cameras
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.problem import Problem, check_time_order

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


class BackfillEndpoints(EndpointSet):
    """The endpoints for back-fills."""

    def __init__(self, backfills: BackfillRequestStore, cameras: CameraLookup) -> None:
        self._backfills = backfills
        self._cameras = cameras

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
        return _plan(await self._backfills.estimate(caller.tenant, scope))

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
        return _out(await self._backfills.create(caller.tenant, scope, key=given.key))

    async def describe(self, tenant: str, id_: str) -> OperationOut:
        """The state of a back-fill."""
        return _out(await self._backfills.get(tenant, id_))

    async def _scope(self, caller: Caller, given: LookAgain) -> BackfillScope:
        check_time_order(given.start, given.end)
        check_classes(given.classes)
        refuse_unknown_cameras(
            caller.tenant, await self._cameras.find_unknown(caller.tenant, given.cameras)
        )
        return BackfillScope(
            labels=tuple(
                sorted({label for each in given.classes for label in labels_of_class(each)})
            ),
            from_us=given.start,
            to_us=given.end,
            cameras=tuple(sorted(set(given.cameras))),
        )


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
