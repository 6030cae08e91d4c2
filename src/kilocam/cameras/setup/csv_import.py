"""Import and export of many cameras as CSV.

An import is an operation. Its first step checks all rows, and the others apply them. So a step
that is repeated does not report its own cameras as unchanged.
"""

import json
from collections.abc import Awaitable, Callable, Container, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated, Any, Literal, cast, get_origin

from pydantic import BaseModel, Field

from kilocam.cameras.setup.camera_editor import AddCamera, CameraEditor, ChangeCamera
from kilocam.core import ConfigError, check_id, format_duration, group_values, redact_camera_url
from kilocam.core.operations import Finished, NewOperation, NextStep, OperationKind, OperationRun
from kilocam.core.types.api_model import ApiModel
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.object_limits import format_limits
from kilocam.events.retention.preview import (
    FootageLossOut,
    PlannedChange,
    RetentionPreview,
    sum_losses,
)
from kilocam.fleet import (
    AddressCipher,
    Camera,
    CameraDetails,
    DecryptionFailed,
    Fleet,
    FleetConflict,
    FleetNotFound,
    InvalidFleetRequest,
    Role,
    check_camera_url,
    id_from_name,
    read_camera_csv,
)
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.camera_csv import COLUMNS, READ_COLUMNS, CsvCameras
from kilocam.fleet.csv_values import is_placeholder, read_keep, read_number, read_switch
from kilocam.fleet.removed_cameras import choose_camera_id

_Result = Literal["added", "changed", "unchanged", "refused"]
_Cells = Mapping[str, str]
_Parse = Callable[[type[Any], Mapping[str, object]], Any]
"""Checks values as the API does. `Any`: the type of a request, and the request."""
_ROW_ERRORS = ConfigError, FleetConflict, FleetNotFound, InvalidFleetRequest, Problem
_KIND = "import_cameras"
_STEP_ROWS = 100
_UNQUOTED = frozenset({"url", "detect_url", "onvif_url", "user", "password", "groups", "labels"})
_TEXTS = frozenset({"id", "name", "url", "user", "password", "groups", "labels"})


class ImportedRow(ApiModel):
    """The result for one line."""

    line: int
    id: str
    result: _Result
    problem: str
    name: Annotated[str, Field(description="The name as it was read.")] = ""
    keep: Annotated[str, Field(description="The new retention as it was read, if any.")] = ""
    loss: Annotated[str, Field(description="The stored footage that this row deletes.")] = ""


class ImportOut(ApiModel):
    """The results; a refused row does not stop the others."""

    rows: list[ImportedRow]
    ignored_columns: list[str]
    loss: Annotated[FootageLossOut, Field(description="What shorter retention deletes.")]


class _ImportPlan(BaseModel):
    """The report so far, and the requests that are still to be applied, by line."""

    rows: dict[int, ImportedRow]
    pending: dict[int, str]
    losses: dict[str, FootageLossOut]

    def next_requests(self) -> dict[int, AddCamera | ChangeCamera]:
        return {
            line: AddCamera.model_validate_json(text)
            if self.rows[line].result == "added"
            else ChangeCamera.model_validate_json(text)
            for line, text in list(self.pending.items())[:_STEP_ROWS]
        }

    def report(self, file: CsvCameras) -> ImportOut:
        return ImportOut(
            rows=list(self.rows.values()),
            ignored_columns=sorted(
                {name for each in file.values() for name in each} - {*READ_COLUMNS}
            ),
            loss=sum_losses(self.losses.values()),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class CsvImporter:
    """A row has the same checks as a request for one camera."""

    fleet: Fleet
    editor: CameraEditor
    users: UserDirectory
    preview: RetentionPreview
    long: LongCalls
    cipher: AddressCipher
    parse: _Parse
    add_at_site: Callable[[Caller, AddCamera], Awaitable[object]]

    def __post_init__(self) -> None:
        self.long.add(OperationKind(_KIND, self._step, self._stop))

    async def try_file(self, caller: Caller, data: bytes, site: str) -> ImportOut:
        """The report of a dry run, without an operation."""
        file = _read_file(data)
        plan = await self._plan(caller.tenant, file, site)
        while plan.pending:
            await self._apply(caller, plan, dry_run=True)
        return plan.report(file)

    def make_order(self, tenant: str, data: bytes, site: str, *, dry_run: bool) -> NewOperation:
        """The file is sealed, as it has passwords. The rows are the first of a stored pair."""
        sealed = self.cipher.seal(json.dumps([_read_file(data), True]), f"import {tenant}")
        return NewOperation(
            _KIND, {"file": sealed, "dry_run": dry_run, "site": site}, role=Role.OPERATOR
        )

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        caller, context = await self.long.caller(run), f"import {run.tenant}"
        rows, _ = json.loads(self.cipher.unseal(run.input["file"], context))
        file = {int(line): cells for line, cells in rows.items()}
        if run.checkpoint:
            plan, added = await self._resume(run)
            await self._apply(caller, plan, added, dry_run=run.input["dry_run"])
        else:
            plan = await self._plan(run.tenant, file, run.input.get("site", ""))
        if plan.pending:
            sealed = self.cipher.seal(plan.model_dump_json(), context)
            checkpoint = {"plan": sealed, "attempt": run.attempt}
            return NextStep(checkpoint, 1 - len(plan.pending) / len(plan.rows))
        await self.users.refresh(run.tenant)
        return Finished(plan.report(file).model_dump(mode="json"))

    async def _stop(self, run: OperationRun) -> None:
        """The rows that were applied stay."""
        if run.checkpoint:
            with suppress(DecryptionFailed):  # the key file was lost
                await self._resume(run)
            await self.users.refresh(run.tenant)

    async def _resume(self, run: OperationRun) -> tuple[_ImportPlan, set[str]]:
        """The plan, and the cameras that an interrupted step added; it may owe them their names."""
        text = self.cipher.unseal(run.checkpoint["plan"], f"import {run.tenant}")
        plan, added = _ImportPlan.model_validate_json(text), set[str]()
        if run.checkpoint["attempt"] == run.attempt or run.input["dry_run"]:
            return plan, added
        urls = {each.id: each.url for each in await self.fleet.all_cameras(run.tenant)}
        for new in plan.next_requests().values():
            if isinstance(new, AddCamera) and new.site:
                added |= {new.id} if _id_here(new.site, new.id) in urls else set()
            elif isinstance(new, AddCamera) and urls.get(new.id) == redact_camera_url(
                new.full_url()
            ):
                details = await self.fleet.documents.get_or(run.tenant, CameraDetails(id=new.id))
                given = new.model_dump(include={*CameraDetails.model_fields}, exclude_defaults=True)
                await self.fleet.documents.put(run.tenant, details.replace(**given))
                added.add(new.id)
        return plan, added

    async def _plan(self, tenant: str, rows: Mapping[int, _Cells], site: str) -> _ImportPlan:
        await self.users.refresh(tenant)  # a process that has just started lacks the names
        results, requests = await self._check_rows(tenant, rows, site)
        changes = [_planned(each) for each in requests.values() if isinstance(each, ChangeCamera)]
        pending = {line: e.model_dump_json(exclude_unset=True) for line, e in requests.items()}
        losses = await self.preview.losses(tenant, changes)
        return _ImportPlan(rows=results, pending=pending, losses=losses)

    async def _apply(
        self, caller: Caller, plan: _ImportPlan, added: Container[str] = (), *, dry_run: bool
    ) -> None:
        """Apply the next requests, and note their results in the plan."""
        for line, request in plan.next_requests().items():
            try:
                if dry_run and not _site(request):  # a site checks its own network
                    await self.editor.check_reach(caller, request)
                elif not dry_run and request.id not in added:
                    await self._store(caller, request)
                loss = plan.losses[request.id].text if request.id in plan.losses else ""
                update = {"keep": request.keep or "", "loss": loss}
            except _ROW_ERRORS as error:
                plan.losses.pop(request.id, None)
                update = {"result": "refused", "problem": str(error)}
            plan.rows[line] = plan.rows[line].model_copy(update=update)
            del plan.pending[line]

    async def _check_rows(
        self, tenant: str, rows: Mapping[int, _Cells], site: str
    ) -> tuple[dict[int, ImportedRow], dict[int, AddCamera | ChangeCamera]]:
        """The expected result of each line, and the requests of those that change something."""
        here = await self.load_rows(tenant)
        existing = {} if site else here
        removed = await self.fleet.removed_cameras(tenant)
        ids_by_name = group_values(
            ((stored["name"] or id_).casefold(), id_) for id_, stored in existing.items()
        )
        first_lines: dict[str, int] = {}
        address_lines: dict[str, int] = {}
        results, requests = {}, {}
        for line, cells in rows.items():
            id_, name = cells.get("id", "").lower(), cells.get("name", "")
            try:
                id_ = id_ or _find_id(name, ids_by_name[name.casefold()], existing)
                id_ = _choose_id(check_id("camera", id_), cells, site, removed, existing)
                if first_lines.setdefault(id_, line) != line:
                    raise InvalidFleetRequest(
                        f"line {first_lines[id_]} has the same camera: rename or remove one"
                    )
                request = _request(self.parse, id_, cells, existing.get(id_))
                if _id_here(site, id_) in removed:
                    request = request.model_copy(update={"same_camera": True})
                if site:
                    request = request.model_copy(update={"site": site})
                    if _id_here(site, id_) in here:
                        raise InvalidFleetRequest("the site has this camera: change its settings")
                result, problem = await self._expected_result(tenant, request), ""
                if (
                    request.url
                    and (same := address_lines.setdefault(request.full_url(), line)) != line
                ):
                    raise InvalidFleetRequest(
                        f"line {same} has the same address: correct or remove one"
                    )
                if result != "unchanged":
                    requests[line] = request
            except _ROW_ERRORS as error:
                result, problem = "refused", str(error)
            results[line] = ImportedRow(
                line=line, id=_id_here(site, id_), result=result, problem=problem, name=name[:100]
            )
        return results, requests

    async def _expected_result(self, tenant: str, request: AddCamera | ChangeCamera) -> _Result:
        if isinstance(request, AddCamera):
            return "added"
        changed = request.model_fields_set - {"id"}
        without_secret = not request.password and redact_camera_url(request.url) == request.url
        if "url" in changed and without_secret and await self.fleet.has_secret(tenant, request.id):
            raise InvalidFleetRequest("a changed address needs the user and the password again")
        return "changed" if changed else "unchanged"

    async def _store(self, caller: Caller, request: AddCamera | ChangeCamera) -> None:
        if isinstance(request, AddCamera):
            store = self.add_at_site if request.site else self.editor.store_new
            await store(caller, request)
            caller.audit("add_camera", _id_here(request.site, request.id), "from a CSV file")
        else:
            await self.editor.store_change(caller, request)
            changed = request.model_fields_set - {"id"}
            caller.audit("change_camera", request.id, " ".join(sorted(changed)))

    async def load_rows(self, tenant: str) -> dict[str, _Cells]:
        """The cells of all cameras, by id."""
        details = self.users.cameras(tenant)
        return {
            each.id: _cells(each, details.get(each.id) or CameraDetails())
            for each in await self.fleet.all_cameras(tenant)
        }


def _site(request: AddCamera | ChangeCamera) -> str:
    return request.site if isinstance(request, AddCamera) else ""


def _id_here(site: str, id_: str) -> str:
    return f"{site}-{id_}" if site and id_ else id_


def _read_file(data: bytes) -> CsvCameras:
    """The report quotes cells, so an address in the wrong column loses its password."""
    file = read_camera_csv(data)
    for cells in file.values():
        for name in cells.keys() - _UNQUOTED:
            if "://" in cells[name]:
                cells[name] = redact_camera_url(cells[name])
    return file


def _planned(request: ChangeCamera) -> PlannedChange:
    given = request.model_dump(include={"keep", "groups"}, exclude_unset=True)
    return PlannedChange(camera=request.id, **given)


def _find_id(name: str, namesakes: Sequence[str], taken: Container[str]) -> str:
    """The camera of a row without an id: the only one of this name, or else a new one."""
    if len(namesakes) == 1:
        return namesakes[0]
    if namesakes or not name or id_from_name(name) in taken:
        raise InvalidFleetRequest("the name is missing, or too close to another one: give an id")
    return id_from_name(name)


def _choose_id(
    id_: str, cells: _Cells, site: str, removed: Container[str], existing: Container[str]
) -> str:
    """The id of a row's camera: another one if a removed camera has it, unless it is the same."""
    if cell := cells.get("same_camera", ""):
        same_camera: bool | None = read_switch("same_camera", cell)
    else:
        same_camera = None if cells.get("id") else False
    chosen = choose_camera_id(_id_here(site, id_), removed, same_camera=same_camera)
    if chosen != id_ and chosen in existing and not cells.get("id"):
        raise InvalidFleetRequest("the name is too close to another one: give an id")
    return chosen.removeprefix(f"{site}-") if site else chosen


def _cells(camera: Camera, details: CameraDetails) -> _Cells:
    return {
        "id": camera.id,
        "name": details.name,
        "url": camera.url,
        "groups": ", ".join(details.groups),
        "labels": ", ".join(details.labels),
        "keep": format_duration(camera.keep_us) if camera.keep_us else "",
        "weight": f"{camera.weight:g}",
        "enabled": _cell(camera.enabled),
        "detect_url": camera.detect_url,
        "transport": camera.transport,
        **{name: _cell(value) for name, value in camera.options},
    }


def _cell(value: object) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    return format_limits(value) if isinstance(value, dict) else str(value)


def _request(
    parse: _Parse, id_: str, cells: _Cells, before: _Cells | None
) -> AddCamera | ChangeCamera:
    """The checked request for the cells that differ from the stored camera."""
    values = {
        n: _value(n, cell)
        for n, cell in cells.items()
        if n in COLUMNS
        and cell != (before or {}).get(n, "")
        and (n in _TEXTS or not is_placeholder(cell))
    }
    values["id"] = id_
    request: AddCamera | ChangeCamera
    if before is None:
        if cells.get("url") == "" and values.get("enabled") is False:
            values["url"] = ""  # as the export writes a camera without an address
        if "url" not in values:
            raise InvalidFleetRequest("a new camera needs an address: write it in the column url")
        request = parse(AddCamera, values)
    else:
        if values.keys() & {"user", "password"}:
            values.setdefault("url", before["url"])
        request = parse(ChangeCamera, values)
    if "url" in values and (before or request.url):
        check_camera_url(id_, request.full_url())
    if request.detect_url:
        check_camera_url(id_, request.detect_url)
    _check_options(request, before or {})
    return cast("AddCamera | ChangeCamera", request)


def _check_options(request: AddCamera | ChangeCamera, before: _Cells) -> None:
    """Refuse in a dry run what storing would refuse."""
    cells = {**before, **request.model_dump(exclude_unset=True)}
    if "=***" in request.detect_url:
        raise InvalidFleetRequest("*** in detect_url stands for a secret: type it again")
    options = CameraOptions(**{n: v for n, v in cells.items() if n in CameraOptions.model_fields})
    if problem := options.problem_with(cells["url"], cells.get("detect_url", "")):
        raise InvalidFleetRequest(problem[1])


def _value(column: str, cell: str) -> object:
    field = AddCamera.model_fields[column]
    match column:
        case "groups" | "labels":
            return [each for each in cell.split(",") if each.strip()]
        case _ if not cell and column not in _TEXTS:
            return field.default
        case "keep":
            return read_keep(cell)
        case "weight":
            return float(read_number(column, cell))
        case _ if get_origin(field.annotation) is Literal:
            return cell.lower()
    return read_switch(column, cell) if isinstance(field.default, bool) else cell
