"""Calls of the API that run as operations: keys, waiting, and the permissions of their actors."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Annotated, Any

from pydantic import BaseModel, Field

from kilocam.core import CameraKey, format_time
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationKind,
    OperationRecord,
    OperationRun,
    OperationState,
    OperationStore,
    OperationWorker,
)
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.operation_kinds import ERASE_KIND, HISTORY_KIND, IMPORT_KIND, SHIFT_KIND
from kilocam.fleet import AuditLog, Principal, Role, TokenStore
from kilocam.fleet.access.added_masks import added_mask_times, added_masks, adding_masks
from kilocam.fleet.access.caller import Caller, role_allows
from kilocam.fleet.access.problem import Problem

KINDS = (
    "look_again", "keep_footage", "export", "fetch_footage", "apply_rule", "import_cameras",
    "add_model", "resend_dead_letters", "analyse_windows", "erase_tenant", "move_tenant",
    IMPORT_KIND, "analyse_import", SHIFT_KIND, ERASE_KIND, HISTORY_KIND,
)  # fmt: skip
type Prepare[In: BaseModel] = Callable[[Caller, In], Awaitable[NewOperation]]
"""Checks an input quickly, and makes the order."""


class OperationStatus(ApiModel):
    """The state of an operation."""

    id: str
    kind: Annotated[str, Field(json_schema_extra={"enum": list(KINDS)})]
    title: Annotated[str, Field(description="The name of its object, such as the case.")]
    state: Annotated[
        str, Field(description="`queued`, `running`, `succeeded`, `failed` or `cancelled`.")
    ]
    progress: Annotated[float, Field(description="From 0 to 1.")]
    cancellable: bool
    cameras: Annotated[list[str], Field(description="Empty: it concerns the whole tenant.")]
    actor: Annotated[str, Field(description="The name of the user or token that began it.")]
    # `Any`: JSON whose members depend on the kind.
    result: Annotated[dict[str, Any], Field(description="Empty until it has succeeded.")]
    problem: Annotated[
        dict[str, Any] | None,
        Field(description="Why it has failed, or waits for another attempt (RFC 9457)."),
    ]
    created: str
    updated: str
    exact_kind: Annotated[str, Field(description="The same as `kind`.")] = ""


class _CentralActor(BaseModel):
    """What a site cannot look up later of an actor at its central server; empty for others."""

    operated: frozenset[str] = frozenset()
    masks: dict[str, Redactions] = {}
    masks_us: dict[str, tuple[int, ...]] = {}


def _central_actor(record: OperationRecord) -> _CentralActor:
    return _CentralActor.model_validate_json(record.actor.get("central", "{}"))


def operation_status(record: OperationRecord) -> OperationStatus:
    """An operation as clients see it."""
    return OperationStatus(
        id=record.id,
        kind=record.kind,
        exact_kind=record.kind,
        title=record.title,
        state=record.state,
        progress=round(record.progress, 4),
        cameras=list(record.cameras),
        cancellable=record.is_open and not (record.is_final or record.ending),
        actor=record.actor.get("name", ""),
        result=dict(record.result),
        problem=_problem(record).body() if record.error else None,
        created=format_time(record.created_us),
        updated=format_time(record.updated_us),
    )


def may_see(caller: Caller, record: OperationRecord) -> bool:
    """Its actor and administrators see an operation and its result, while they are permitted."""
    is_own = record.actor.get("subject") == caller.actor
    return (is_own or caller.principal.role is Role.ADMIN) and _is_permitted(caller, record)


def _is_permitted(caller: Caller, record: OperationRecord) -> bool:
    """Whether the caller has the operation's role for all of its cameras."""
    principal, role = caller.principal, Role(record.role)
    if not record.cameras:
        return principal.cameras is None and role_allows(principal.role, role)
    return not principal.live_only and all(
        principal.sees(each) and role_allows(caller.for_camera(each).principal.role, role)
        for each in record.cameras
    )


@dataclass(frozen=True, slots=True)
class LongCalls:
    """Begins operations for callers; `worker` runs the kinds of the API's role."""

    store: OperationStore
    worker: OperationWorker
    load_user: Callable[[str, str], Awaitable[Principal | None]]
    """The present permissions of a tenant's user."""
    tokens: TokenStore
    audit_log: AuditLog | None = None

    def add(self, kind: OperationKind) -> None:
        """Run this kind in the API's processes."""

        async def step(run: OperationRun) -> NextStep | Finished:
            central = _central_actor(run.record)
            masks = {CameraKey(run.tenant, id_): each for id_, each in central.masks.items()}
            times = {CameraKey(run.tenant, id_): each for id_, each in central.masks_us.items()}
            with adding_masks(masks, times):
                return await kind.step(run)

        self.worker.add(replace(kind, step=step))

    def starter[In: BaseModel](
        self, prepare: Prepare[In]
    ) -> Callable[[Caller, In], Awaitable[OperationStatus]]:
        """The function for `Endpoint.begin`, which returns at once."""

        async def begin(caller: Caller, given: In) -> OperationStatus:
            record = await self._order(caller, given, prepare, waits=False)
            self.worker.wake()
            return operation_status(record)

        return begin

    async def run[In: BaseModel](
        self, caller: Caller, given: In, prepare: Prepare[In]
    ) -> OperationRecord:
        """The operation after its success; its first failure is raised as a `Problem`."""
        record = await self._order(caller, given, prepare, waits=True)
        record = await self.worker.finish(record.tenant, record.id, failures=3)
        if record.state is not OperationState.SUCCEEDED:
            raise _problem(record)
        return record

    async def caller(self, run: OperationRun) -> Caller:
        """The actor with its present permissions; raises 403 if they no longer suffice."""
        actor = run.record.actor
        if principal := await self._principal(run.record):
            caller = Caller(
                tenant=run.tenant,
                principal=principal,
                address=actor["address"],
                audit_log=self.audit_log,
                is_forwarded="central" in actor,
            )
            if _is_permitted(caller, run.record):
                return caller
        detail = f"{actor['subject']} began this operation, and no longer has the permission for it"
        raise Problem(403, "forbidden", f"{detail}: begin it again as somebody who has")

    async def _principal(self, record: OperationRecord) -> Principal | None:
        tenant, subject = record.actor["tenant"], record.actor["subject"]
        kind, _, id_ = subject.partition("/")
        if kind == "token":
            token = await self.tokens.find_working(tenant, id_)
            return token.principal if token else None
        if kind != "user":
            role, operated = Role(record.actor["role"]), _central_actor(record).operated
            name = record.actor.get("name", "")
            return Principal(
                tenant=tenant, role=role, subject=subject, name=name, operated=operated
            )
        return await self.load_user(tenant, id_)

    async def _order[In: BaseModel](
        self, caller: Caller, given: In, prepare: Prepare[In], *, waits: bool
    ) -> OperationRecord:
        # Before the checks: the first request may have changed what they look at.
        if caller.key:
            earlier = await self.store.find_repeated(caller.tenant, caller.key, caller.fingerprint)
            if earlier and _is_permitted(caller, earlier):
                return earlier
        new, principal = await prepare(caller, given), caller.principal
        actor = {
            "tenant": principal.tenant,
            "subject": principal.subject,
            "role": principal.role,
            "name": principal.name,
            "address": caller.address,
        }
        if caller.is_forwarded:
            masks = {key.camera: e for key, e in added_masks().items() if key.camera in new.cameras}
            times = {key.camera: e for key, e in added_mask_times().items() if key.camera in masks}
            central = _CentralActor(operated=principal.operated, masks=masks, masks_us=times)
            actor["central"] = central.model_dump_json()
        new = replace(new, actor=actor, key=caller.key, fingerprint=caller.fingerprint)
        return await self.store.create(
            caller.tenant, replace(new, max_failures=1) if waits else new
        )


def _problem(record: OperationRecord) -> Problem:
    if record.error is None:
        return Problem(409, "cancelled", f"operation {record.id} was cancelled")
    facts = {name: value for name, value in record.error.items() if name != "title"}
    if record.is_open and record.is_final:
        facts["detail"] += f"; operation {record.id} goes on by itself"
    kind = facts.pop("type", "failed").rpartition(":")[2]
    return Problem(facts.pop("status"), kind, facts.pop("detail"), **facts)
