"""The kind `export`: a clip, time-lapse or case becomes a file that can be downloaded for a day."""

from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any

from kilocam.api.catalogue import Endpoint, EndpointSet, In, endpoint
from kilocam.api.endpoints.footage.stored_files import (
    check_case,
    download_headers,
    stored_answer,
    while_masks_hold,
)
from kilocam.core import format_time, now_us, parse_time
from kilocam.core.operations import Finished, NewOperation, OperationKind, OperationRun
from kilocam.core.operations.store import missing_operation
from kilocam.core.types.api_model import ApiModel
from kilocam.core.units import DAY_US
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import DocumentStore, Role
from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.access.long_calls import LongCalls, OperationStatus, Prepare, may_see
from kilocam.fleet.access.problem import Problem
from kilocam.recording.evidence import EXPORT_PREFIX, Case, ExportsFull, OperationFiles, StoredFile

EXPORT = "export"
_KEEP_US = DAY_US


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportAnswer(BinaryAnswer):
    """An answer that can also be stored. A download needs the same `masks`, or the `case`."""

    body: AsyncGenerator[bytes, None]
    file_name: str
    progress: Callable[[int], float]
    """From 0 to 1, after so many bytes."""
    masks: str = ""
    case: str = ""


class OneExport(ApiModel):
    """An operation of the kind `export`."""

    id: str


class ExportEndpoints(EndpointSet):
    """Stores the answers of other operations, and serves them."""

    def __init__(
        self,
        long: LongCalls,
        written: OperationFiles,
        cameras: CameraLookup,
        documents: DocumentStore,
    ) -> None:
        self._documents = documents
        self._long, self._written, self._cameras = long, written, cameras
        # `Any`: the stored input of each call.
        self._calls: dict[str, Callable[[Caller, Any], Awaitable[BinaryAnswer]]] = {}
        long.add(OperationKind(EXPORT, self._step, written.undo))

    def starter(
        self,
        name: str,
        takes: type[In],
        call: Callable[[Caller, In], Awaitable[ExportAnswer]],
        prepare: Prepare[In],
    ) -> Callable[[Caller, In], Awaitable[OperationStatus]]:
        """`Operation.begin` for `call`, which stored operations know by `name`."""
        self._calls[name] = lambda caller, given: call(caller, takes.model_construct(**given))

        async def order(caller: Caller, given: In) -> NewOperation:
            return replace(await prepare(caller, given), input={"call": name, "given": dict(given)})

        return self._long.starter(order)

    def read_through(self, name: str, operation: Endpoint[Any, Any]) -> None:
        """Replace the call `name` by an operation that also reaches the cameras of sites."""
        construct = operation.takes.model_construct
        self._calls[name] = lambda caller, given: operation.call(caller, construct(**given))

    async def _answer(self, run: OperationRun) -> ExportAnswer:
        caller = await self._long.caller(run)
        answer = await self._calls[run.input["call"]](caller, run.input["given"])
        if isinstance(answer, ExportAnswer):
            return answer
        # It comes from a site, which tells no length. Its body ends if the masks change.
        assert isinstance(answer.body, AsyncGenerator)
        _, view = await self._cameras.view(caller, run.record.cameras[0])
        return ExportAnswer(
            content_type=answer.content_type,
            body=answer.body,
            headers=answer.headers,
            file_name=run.record.title,
            progress=lambda _: 0.0,
            masks=view.masks,
        )

    async def _step(self, run: OperationRun) -> Finished:
        answer = await self._answer(run)
        try:
            file = await self._written.write(run, answer.body, answer.progress, EXPORT_PREFIX)
        except ExportsFull as error:
            raise Problem(413, "too-large", str(error)) from None
        result = file.model_dump() | {
            "url": f"/v1/operations/{run.id}/file?tenant={run.tenant}",
            "expires": format_time(now_us() + _KEEP_US),
            "file_name": answer.file_name,
            "content_type": answer.content_type,
            "masks": answer.masks,
            "case": answer.case,
            "left_out": answer.headers.get("Kilocam-Left-Out", ""),
        }
        return Finished(result, undo_after_s=_KEEP_US / 1e6)

    @endpoint(
        name="get_export",
        summary="Get the file that an export has made.",
        method="GET",
        path="/v1/operations/{id}/file",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        runs="operation",
        media_type="application/octet-stream",
    )
    async def download(self, caller: Caller, given: OneExport) -> BinaryAnswer:
        """The file, for its author or an administrator, while they may see what it shows."""
        record = await self._long.store.get(caller.tenant, given.id)
        if record.kind != EXPORT or not may_see(caller, record):
            raise missing_operation(given.id)
        if not (result := record.result) or parse_time(result["expires"]) < now_us():
            remedy = "wait for its end" if record.is_open else "export it again"
            raise Problem(404, "not-found", f"export {record.id} has no file now: {remedy}")
        file = StoredFile.model_validate(result)

        def read(start: int, end: int) -> AsyncGenerator[bytes, None]:
            chunks = self._written.files.read(caller.tenant, file, start, end)
            if not result["case"]:
                chunks = while_masks_hold(self._cameras, caller, key, view, chunks)
            return chunks

        if result["case"]:
            check_case(caller, await self._documents.get(caller.tenant, Case, result["case"]))
        else:
            key, view = await self._cameras.view(caller, record.cameras[0])
            if view.hidden and view.masks != result["masks"]:
                raise Problem(
                    409, "changed", "the masks of the camera have changed: export it again"
                )
        answer = stored_answer(file, read, download_headers("attachment", result["file_name"]))
        return replace(answer, content_type=result["content_type"], name=result["file_name"])
