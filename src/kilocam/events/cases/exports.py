"""The kind `export`: a clip, time-lapse or case becomes a file that can be downloaded for a day."""

from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from pydantic import BaseModel

from kilocam.core import DAY_US, CameraKey, format_time, now_us, parse_time
from kilocam.core.operations import Finished, NewOperation, OperationKind, OperationRun
from kilocam.core.operations.store import missing_operation
from kilocam.events.cases.store import CaseStore
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import BinaryAnswer, Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls, OperationStatus, Prepare, may_see
from kilocam.recording.evidence import EXPORT_PREFIX, ExportsFull, OperationFiles, StoredFile
from kilocam.recording.playback import ViewOptions

EXPORT = "export"
_KEEP_US = DAY_US


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportAnswer(BinaryAnswer):
    """An answer that can also be stored. A download needs the same `masks`, or the `case`."""

    body: AsyncGenerator[bytes]
    file_name: str
    progress: Callable[[int], float]
    """Gives the progress from 0 to 1 for the number of bytes sent."""
    masks: str = ""
    case: str = ""


class ExportFile(NamedTuple):
    """A finished export; `read` gives the bytes of [start, end)."""

    file: StoredFile
    read: Callable[[int, int], AsyncGenerator[bytes]]
    name: str
    content_type: str


@dataclass(frozen=True, slots=True)
class Exports:
    """Stores the answers of endpoints, and reads them again."""

    long: LongCalls
    written: OperationFiles
    cameras: CameraLookup
    cases: CaseStore
    # `Any`: the stored input of each call.
    _calls: dict[str, Callable[[Caller, Any], Awaitable[BinaryAnswer]]] = field(
        default_factory=dict
    )

    def __post_init__(self) -> None:
        self.long.add(OperationKind(EXPORT, self._step, self.written.undo))

    def starter[In: BaseModel](
        self,
        name: str,
        takes: type[In],
        call: Callable[[Caller, In], Awaitable[ExportAnswer]],
        prepare: Prepare[In],
    ) -> Callable[[Caller, In], Awaitable[OperationStatus]]:
        """`Endpoint.begin` for `call`, which stored operations know by `name`."""
        self.set_call(name, takes, call)

        async def order(caller: Caller, given: In) -> NewOperation:
            return replace(await prepare(caller, given), input={"call": name, "given": dict(given)})

        return self.long.starter(order)

    def set_call[In: BaseModel](
        self, name: str, takes: type[In], call: Callable[[Caller, In], Awaitable[Any]]
    ) -> None:
        """Let `call` answer the exports of this name. `Any`: a catalogue forgets the type."""
        self._calls[name] = lambda caller, given: call(caller, takes.model_construct(**given))

    async def _answer(self, run: OperationRun) -> ExportAnswer:
        caller = await self.long.caller(run)
        answer = await self._calls[run.input["call"]](caller, run.input["given"])
        if isinstance(answer, ExportAnswer):
            return answer
        # It comes from a site, which tells no length. Its body ends if the masks change.
        assert isinstance(answer.body, AsyncGenerator)
        _, view = await self.cameras.view(caller, run.record.cameras[0])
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
            file = await self.written.write(run, answer.body, answer.progress, EXPORT_PREFIX)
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

    async def open(self, caller: Caller, id_: str) -> ExportFile:
        """The file, for its author or an administrator, while they may see what it shows."""
        record = await self.long.store.get(caller.tenant, id_)
        if record.kind != EXPORT or not may_see(caller, record):
            raise missing_operation(id_)
        if not (result := record.result) or parse_time(result["expires"]) < now_us():
            remedy = "wait for its end" if record.is_open else "export it again"
            raise Problem(404, "not-found", f"export {record.id} has no file now: {remedy}")
        file = StoredFile.model_validate(result)

        def read(start: int, end: int) -> AsyncGenerator[bytes]:
            chunks = self.written.files.read(caller.tenant, file, start, end)
            if not result["case"]:
                chunks = while_masks_hold(self.cameras, caller, key, view, chunks)
            return chunks

        if result["case"]:
            await self.cases.get(caller, result["case"])
        else:
            key, view = await self.cameras.view(caller, record.cameras[0])
            if view.hidden and view.masks != result["masks"]:
                raise Problem(
                    409, "changed", "the masks of the camera have changed: export it again"
                )
        return ExportFile(file, read, result["file_name"], result["content_type"])


async def while_masks_hold(
    cameras: CameraLookup,
    caller: Caller,
    key: CameraKey,
    view: ViewOptions,
    chunks: AsyncGenerator[bytes],
) -> AsyncGenerator[bytes]:
    """Stop when the masks change: a download may take hours."""
    async with aclosing(chunks):
        async for chunk in chunks:
            await cameras.check_view(caller, key, view)
            yield chunk
