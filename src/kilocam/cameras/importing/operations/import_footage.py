"""Imports uploads into a camera: an operation stores them, and follows their analysis."""

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.cameras.importing.client import ImportClient
from kilocam.cameras.importing.errors import ImportingError, NoRoomForImport, VideoRefused
from kilocam.cameras.importing.messages import ImportReport, UploadedFile
from kilocam.core import (
    DAY_US,
    MINUTE_US,
    SITE_SCHEME,
    CameraKey,
    Span,
    format_time,
    merge_spans,
    now_us,
    url_scheme,
)
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationFailed,
    OperationKind,
    OperationRecord,
    OperationRun,
    OperationState,
    OperationStore,
)
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.core.types.operation_kinds import IMPORT_KIND, SHIFT_KIND
from kilocam.events.backfill.import_orders import ANALYSE_IMPORT_KIND, ImportAnalysisOrders
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.fleet import Camera, Fleet
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.removed_cameras import SameCamera

MAX_IMPORT_FILES = 10_000
"""Maximum number of files in one import: a week of one-minute files. Such a request still fits the
limit of 1 MiB."""
UploadId = Annotated[str, Field(max_length=64, description="Id of the upload.")]
STORING_SHARE = 0.2
"""Of the progress."""
FOLLOW_S = 0.4
_MAX_UNDO_FAILURES = 10
"""The machine that has stored the footage may never return."""
_MAX_AHEAD_US = MINUTE_US
"""Clocks differ. The import of a video that ends a little in the future waits for that moment."""


class FileToImport(ApiModel):
    """An upload and its time."""

    upload: UploadId
    start: Annotated[
        Moment | None,
        Field(description="Of its first picture (RFC 3339). Default: the upload's `start`."),
    ] = None


class ImportFootage(ApiModel):
    """Uploads for one camera."""

    id: Annotated[str, Field(description="The camera; a new id makes one without an address.")]
    files: Annotated[list[FileToImport], Field(min_length=1, max_length=MAX_IMPORT_FILES)]
    name: Annotated[str, Field(max_length=80, description="The name of a new camera.")] = ""
    same_camera: SameCamera = None


class FootageImport(ApiModel):
    """A finished import."""

    camera: str
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    files: int
    stored_s: float
    existing_s: Annotated[float, Field(description="Left out, as the camera has footage there.")]
    erased_s: Annotated[float, Field(description="Left out, as that time was erased.")]
    truncated: bool
    converted: bool
    events: Annotated[int, Field(description="Those that this import has added.")]
    notes: list[str]
    link: Annotated[str, Field(description="The footage in the web UI.")]


@dataclass(frozen=True, slots=True)
class ImportSteps:
    """What imports and shifts work with."""

    long: LongCalls
    fleet: Fleet
    users: UserDirectory
    client: ImportClient
    ranges: ImportedRanges
    orders: ImportAnalysisOrders


@dataclass(frozen=True, slots=True)
class UploadImporter(ImportSteps):
    """The kind `import_footage`."""

    def __post_init__(self) -> None:
        self.long.add(OperationKind(IMPORT_KIND, self._step, self._undo))

    async def prepare(self, caller: Caller, given: ImportFootage) -> NewOperation:
        """Check a request, and make its camera and its order."""
        tenant, wanted = caller.tenant, {each.upload: each.start for each in given.files}
        if len(wanted) < len(given.files):
            raise Problem(422, "invalid", "files: an upload is named twice; name each once")
        files = await self.client.find(tenant, wanted)
        spans = {each.id: _time_of(each, wanted[each.id]) for each in files}
        camera = await self.fleet.ensure_camera(
            tenant, given.id, actor=caller.actor, name=given.name, same_camera=given.same_camera
        )
        await refuse_while_open(self.long.store, tenant, camera.id, SHIFT_KIND)
        refuse_site_camera(camera)
        await self.users.refresh(tenant)
        await self.orders.request_days(tenant, spans.values())
        times = [[id_, each.start_us, each.end_us] for id_, each in spans.items()]
        ahead_us = max(each.end_us for each in spans.values()) - now_us()
        return NewOperation(
            IMPORT_KIND,
            {"camera": camera.id, "times": times},
            title=camera.id,
            cameras=[camera.id],
            delay_s=max(0, ahead_us / 1e6 + 2),
        )

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        key = CameraKey(run.tenant, run.input["camera"])
        if not run.checkpoint:
            return await self._store(run, key)
        report = ImportReport.model_validate(run.checkpoint["report"])
        if "analysis" in run.checkpoint:
            analysis = await self.long.store.get(run.tenant, run.checkpoint["analysis"])
        else:
            await self.client.delete(run.tenant, _times(run))
            if not report.imported:
                return finish_import(key, report, None)
            analysis = await self.orders.order(key, report.imported, run.id)
        if analysis.is_open:
            progress = STORING_SHARE + (1 - STORING_SHARE) * analysis.progress
            return NextStep({**run.checkpoint, "analysis": analysis.id}, progress, FOLLOW_S)
        if analysis.state is not OperationState.SUCCEEDED:
            cause = analysis.error["detail"] if analysis.error else "it was cancelled"
            raise OperationFailed(
                f"camera {key.camera!r}: the footage is stored, but its analysis has ended early "
                f"({cause}); import it again to complete that"
            )
        return finish_import(key, report, analysis)

    async def _store(self, run: OperationRun, key: CameraKey) -> NextStep:
        await self.long.caller(run)

        def show(share: float) -> None:
            run.report(max(run.record.progress, STORING_SHARE * share))

        starts = {id_: each.start_us for id_, each in _times(run).items()}
        try:
            report = await self.client.store(key, starts, run.id, show)
        except NoRoomForImport as error:  # its own status would be tried again
            raise OperationFailed(str(error)) from None
        if not report.end_us:
            raise VideoRefused(next(iter(report.notes), "the files have no picture: choose others"))
        report.imported = merge_spans(report.imported)
        await self.ranges.add(key, report.imported)
        return NextStep({"report": report.model_dump(mode="json")}, STORING_SHARE)

    async def _undo(self, run: OperationRun) -> None:
        """Stop the work. Stored footage stays, as a case or another import may need it by now."""
        await self.client.delete(run.tenant, _times(run), run.id)
        if not run.checkpoint:
            await self._note_stored(run)
        key = f"{ANALYSE_IMPORT_KIND}/{run.id}"
        if analysis := await self.long.store.find_repeated(run.tenant, key, ""):
            await self.long.store.cancel(run.tenant, analysis.id)

    async def _note_stored(self, run: OperationRun) -> None:
        key = CameraKey(run.tenant, run.input["camera"])
        try:
            await self.ranges.add(key, await self.client.find_stored(key, _times(run), run.id))
        except ImportingError:
            if run.record.failures < _MAX_UNDO_FAILURES:
                raise


async def refuse_while_open(store: OperationStore, tenant: str, camera: str, *kinds: str) -> None:
    """A shift would erase footage that arrives while it runs."""
    for kind in kinds:
        if any(e.is_open and camera in e.cameras for e in await store.newest(tenant, kind=kind)):
            doing = "being shifted" if kind == SHIFT_KIND else "importing"
            raise Problem(409, "conflict", f"camera {camera!r} is {doing}: wait for that")


def refuse_site_camera(camera: Camera) -> None:
    """Raise 409 if a site has the camera's footage."""
    if url_scheme(camera.url) == SITE_SCHEME:
        detail = f"camera {camera.id!r} belongs to a site: do this there, or use another camera"
        raise Problem(409, "conflict", detail)


def _times(run: OperationRun) -> dict[str, Span]:
    return {id_: Span(start_us=start, end_us=end) for id_, start, end in run.input["times"]}


def _time_of(file: UploadedFile, given_us: int | None) -> Span:
    start_us = file.start_us if given_us is None else given_us
    if start_us is None:
        raise VideoRefused(f"{file.name}: its time is unknown or ambiguous; give it a start")
    start_us -= file.hidden_us  # the start is that of the first picture that players show
    if start_us < DAY_US:
        raise VideoRefused(f"{file.name}: its start is before 2 January 1970; give a later one")
    if start_us + file.duration_us > now_us() + _MAX_AHEAD_US:
        raise VideoRefused(
            f"{file.name}: with the start {format_time(start_us)} it would end in the future; "
            "give an earlier start, and check the time zone"
        )
    return Span(start_us=start_us, end_us=start_us + file.duration_us)


def finish_import(
    key: CameraKey, report: ImportReport, analysis: OperationRecord | None
) -> Finished:
    """The result, as a `FootageImport`."""
    counts = analysis.result if analysis else {}
    if unreadable := counts.get("unreadable"):
        report.add_note(f"{unreadable} windows could not be decoded, and were not analysed")
    for note in counts.get("notes", ()):
        report.add_note(note)
    start, end = format_time(report.start_us), format_time(report.end_us)
    result = FootageImport(
        camera=key.camera,
        start=start,
        end=end,
        files=report.file_count,
        stored_s=round(report.stored_us / 1e6, 3),
        existing_s=round(report.existing_us / 1e6, 3),
        erased_s=round(report.erased_us / 1e6, 3),
        truncated=report.is_truncated,
        converted=report.is_converted,
        events=counts.get("events", 0),
        notes=report.notes,
        link=f"#/camera/{key.camera}?film={start},{end}",
    )
    return Finished(result.model_dump(by_alias=True))
