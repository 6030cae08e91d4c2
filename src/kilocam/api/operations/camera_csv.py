"""Import and export of many cameras as CSV."""

import re
from collections import defaultdict
from collections.abc import Container, Mapping, Sequence
from typing import Annotated, Literal

from pydantic import Field

from kilocam.accounts import UserDirectory
from kilocam.api.catalogue import (
    ApiModel,
    BinaryAnswer,
    Body,
    Caller,
    Catalogue,
    Nothing,
    Operation,
)
from kilocam.api.input_checks import parse_duration_field, parse_input
from kilocam.api.operations.cameras import AddCamera, CameraOperations, ChangeCamera
from kilocam.api.problems import Problem
from kilocam.core import ConfigError, check_id, format_duration, redact_camera_url
from kilocam.core.camera_options import CameraOptions
from kilocam.fleet import (
    Camera,
    CameraDetails,
    Fleet,
    FleetConflict,
    InvalidFleetRequest,
    Role,
    check_camera_url,
    id_from_name,
    read_camera_csv,
    write_camera_csv,
)
from kilocam.fleet.camera_csv import COLUMNS

_Result = Literal["added", "changed", "unchanged", "refused"]
_Cells = Mapping[str, str]
_GERMAN = {"ja": "yes", "wahr": "yes", "nein": "no", "falsch": "no"}


class ImportCameras(ApiModel):
    """A CSV file with a header. Rows of existing cameras change only the columns in the file."""

    dry_run: Annotated[bool, Field(description="Only check the file.")] = False
    body: Body


class ImportedRow(ApiModel):
    """The result for one line."""

    line: int
    id: str
    result: _Result
    problem: str


class ImportOut(ApiModel):
    """The results; a refused row does not stop the others."""

    rows: list[ImportedRow]
    ignored_columns: list[str]


class CameraCsvOperations:
    """The operations; a row has the same checks as a request to `cameras`."""

    def __init__(self, fleet: Fleet, cameras: CameraOperations, users: UserDirectory) -> None:
        self._fleet = fleet
        self._cameras = cameras
        self._users = users

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(Operation(
            name="export_cameras", summary="Get all cameras as CSV, without passwords.",
            method="GET", path="/v1/cameras.csv", needs=Role.OPERATOR, media_type="text/csv",
            takes=Nothing, gives=BinaryAnswer, call=self.export,
        ))  # fmt: skip
        catalogue.add(Operation(
            name="import_cameras", summary="Add and change cameras from a CSV file.",
            method="POST", path="/v1/cameras.csv", needs=Role.OPERATOR, accepts=("text/csv",),
            takes=ImportCameras, gives=ImportOut, call=self.import_file,
        ))  # fmt: skip

    async def export(self, caller: Caller, _given: Nothing) -> BinaryAnswer:
        """A file whose import changes nothing."""
        return BinaryAnswer(
            content_type="text/csv; charset=utf-8",
            body=write_camera_csv((await self._rows(caller.tenant)).values()),
            headers={"Content-Disposition": 'attachment; filename="cameras.csv"'},
        )

    async def import_file(self, caller: Caller, given: ImportCameras) -> ImportOut:
        """Apply each row."""
        rows = read_camera_csv(await given.body())
        existing = await self._rows(caller.tenant)
        ids_by_name = defaultdict(list)
        for id_, stored in existing.items():
            ids_by_name[(stored["name"] or id_).casefold()].append(id_)
        first_lines: dict[str, int] = {}
        results = []
        for line, cells in rows.items():
            id_, name = cells.get("id", "").lower(), cells.get("name", "")
            try:
                id_ = id_ or _find_id(name, ids_by_name[name.casefold()], existing)
                if first_lines.setdefault(check_id("camera", id_), line) != line:
                    raise InvalidFleetRequest(
                        f"line {first_lines[id_]} has the same camera: rename or remove one"
                    )
                request = _request(id_, cells, existing.get(id_))
                result, problem = await self._apply(caller, request, dry_run=given.dry_run), ""
            except (ConfigError, FleetConflict, InvalidFleetRequest, Problem) as error:
                result, problem = "refused", str(error)
            results.append(ImportedRow(line=line, id=id_, result=result, problem=problem))
        await self._users.refresh(caller.tenant)
        ignored = {name for cells in rows.values() for name in cells} - {*COLUMNS}
        return ImportOut(rows=results, ignored_columns=sorted(ignored))

    async def _apply(
        self, caller: Caller, request: AddCamera | ChangeCamera, *, dry_run: bool
    ) -> _Result:
        if isinstance(request, AddCamera):
            if not dry_run:
                await self._cameras.store_new(caller, request)
                caller.audit("add_camera", request.id, "from a CSV file")
            return "added"
        changed = request.model_fields_set - {"id"}
        without_secret = not request.password and redact_camera_url(request.url) == request.url
        if (
            "url" in changed
            and without_secret
            and await self._fleet.has_secret(caller.tenant, request.id)
        ):
            raise InvalidFleetRequest("a changed address needs the user and the password again")
        if changed and not dry_run:
            await self._cameras.store_change(caller, request)
            caller.audit("change_camera", request.id, " ".join(sorted(changed)))
        return "changed" if changed else "unchanged"

    async def _rows(self, tenant: str) -> dict[str, _Cells]:
        details = self._users.cameras(tenant)
        return {
            each.id: _cells(each, details.get(each.id) or CameraDetails())
            for each in await self._fleet.all_cameras(tenant)
        }


def _find_id(name: str, namesakes: Sequence[str], taken: Container[str]) -> str:
    """The camera of a row without an id: the only one of this name, or else a new one."""
    if len(namesakes) == 1:
        return namesakes[0]
    if namesakes or not name or id_from_name(name) in taken:
        raise InvalidFleetRequest("the name is missing, or too close to another one: give an id")
    return id_from_name(name)


def _cells(camera: Camera, details: CameraDetails) -> _Cells:
    return {
        "id": camera.id,
        "name": details.name,
        "url": camera.url,
        "groups": ", ".join(details.groups),
        "labels": ", ".join(details.labels),
        "keep": format_duration(camera.keep_us) if camera.keep_us else "",
        "weight": f"{camera.weight:g}",
        "enabled": _yes_or_no(camera.enabled),
        "detect_url": camera.detect_url,
        "transport": camera.transport,
        **{
            name: _yes_or_no(value) if isinstance(value, bool) else value
            for name, value in camera.options
        },
    }


def _yes_or_no(value: bool) -> str:
    return "yes" if value else "no"


def _request(id_: str, cells: _Cells, before: _Cells | None) -> AddCamera | ChangeCamera:
    """The checked request for the cells that differ from the stored camera."""
    values = {
        n: _value(n, cell)
        for n, cell in cells.items()
        if n in COLUMNS and cell != (before or {}).get(n, "")
    }
    values["id"] = id_
    request: AddCamera | ChangeCamera
    if before is None:
        request = parse_input(AddCamera, values)
    else:
        if values.keys() & {"user", "password"}:
            values.setdefault("url", before["url"])
        request = parse_input(ChangeCamera, values)
    if "url" in values:
        check_camera_url(id_, request.full_url())
    if request.detect_url:
        check_camera_url(id_, request.detect_url)
    _check_options(request, before or {})
    if request.keep:
        parse_duration_field("keep", request.keep)
    return request


def _check_options(request: AddCamera | ChangeCamera, before: _Cells) -> None:
    """Refuse in a dry run what storing would refuse."""
    cells = {**before, **request.model_dump(exclude_unset=True)}
    if "=***" in request.detect_url:
        raise InvalidFleetRequest("*** in detect_url stands for a secret: type it again")
    options = CameraOptions(**{n: v for n, v in cells.items() if n in CameraOptions.model_fields})
    if problem := options.problem_with(cells["url"], cells.get("detect_url", "")):
        raise InvalidFleetRequest(problem[1])


def _value(column: str, cell: str) -> object:
    match column:
        case "groups" | "labels":
            return [each for each in cell.split(",") if each.strip()]
        case "keep":  # a number alone means days
            return re.sub(r"^(\d+) *(d|days?|tage?)?$", r"\1d", cell.lower()) or None
        case "weight":
            return cell.replace(",", ".") or 1
        case "enabled" | "fill_gaps" | "health":
            return _GERMAN.get(cell.lower(), cell) or True
        case "record" | "transport" | "camera_events":
            return cell.lower() or AddCamera.model_fields[column].default
    return cell
