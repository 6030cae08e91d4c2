"""Uploads the files of a plan in batches, and waits until each batch is searchable."""

import json
import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import Any

from kilocam.analysis.model_catalogue.progress import SetupProgress
from kilocam.cli.api_client import ApiClient, ServerError, call_patiently, one_line
from kilocam.cli.operation_progress import wait_for_operation
from kilocam.cli.progress_line import ProgressLine
from kilocam.cli.video_import.plan import ImportPlan, PlannedFile, format_length
from kilocam.core import KilocamError, format_size, format_time

_BATCH_BYTES = 2 << 30
"""Uploads take disk space until their batch is stored."""
_CHUNK_BYTES = 1 << 20
_MAX_NAME = 500
_UPLOAD_WAIT_S = 600.0
"""The server reads a file without an index to its end before it answers."""
_Json = Mapping[str, Any]


@dataclass(slots=True)
class CameraImport:
    """The sum of the batches of one camera; times are in RFC 3339."""

    camera: str
    start: str = ""
    end: str = ""
    files: int = 0
    events: int = 0
    stored_s: float = 0
    existing_s: float = 0
    erased_s: float = 0
    notes: list[str] = field(default_factory=list)

    def add(self, result: _Json) -> None:
        """Add the result of the next batch."""
        self.camera = result["camera"]
        self.start, self.end = self.start or result["from"], max(self.end, result["to"])
        for name in ("files", "events", "stored_s", "existing_s", "erased_s"):
            setattr(self, name, getattr(self, name) + result[name])
        self.notes = list(dict.fromkeys([*self.notes, *result["notes"]]))

    @property
    def page(self) -> str:
        """The fragment of the address at which the web UI shows the film and its summary."""
        return f"#/camera/{self.camera}?film={self.start},{self.end}"

    def lines(self) -> list[str]:
        """The result for the user."""
        left_out = {"already there": self.existing_s, "left out as erased": self.erased_s}
        parts = [
            f"{format_length(self.stored_s)} stored",
            *(f"{format_length(s)} {why}" for why, s in left_out.items() if round(s)),
        ]
        if self.events or (self.stored_s and not self.notes):
            parts.append(f"{self.events} event{'' if self.events == 1 else 's'}")
        elif self.stored_s:  # the notes say what was left out
            parts.append("0 events in the footage that was analysed")
        notes = [f"  {one_line(each)}" for each in self.notes]
        return [f"camera {self.camera}: {', '.join(parts)}", *notes]

    def format_output(self, client: ApiClient, *, as_json: bool) -> str:
        """What a command prints: JSON, or the lines with the address of the page."""
        lines = [*self.lines(), f"  {client.address('/')}{self.page}"]
        return json.dumps(asdict(self)) if as_json else "\n".join(lines)


@dataclass(frozen=True, slots=True)
class ImportTransfer:
    """Runs a plan. A file that the server refuses is added to the plan's problems."""

    client: ApiClient
    plan: ImportPlan
    tenant: str | None = None
    same_camera: bool | None = False
    """For the id of a removed camera, as in the API."""

    def run(self) -> Iterator[CameraImport]:
        """The result of each camera, when its footage is searchable.

        Raises:
            KilocamError: the disk is full, the server is gone, or an import has failed.
        """
        for camera, files in self.plan.by_camera().items():
            total, batches = CameraImport(camera), list(_batches(files, self._limits()))
            for number, batch in enumerate(batches, 1):
                subject = f"{camera}, part {number} of {len(batches)}" if batches[1:] else camera
                if status := self._begin(subject, batch):
                    total.add(wait_for_operation(self.client, subject, status, self.tenant))
            if total.files:
                yield total

    def _begin(self, subject: str, batch: Sequence[PlannedFile]) -> _Json | None:
        """Upload a batch and order its import; None if all of its files were refused."""
        sent: list[_Json] = []
        try:
            sent.extend(self._upload_batch(subject, batch))
            if not sent:
                return None
            headers = {"Prefer": "respond-async", "Idempotency-Key": secrets.token_hex(16)}
            order = partial(
                self.client.call,
                "POST",
                f"/v1/cameras/{batch[0].camera}/imports",
                query=self._query,
                body={"files": sent, "same_camera": self.same_camera},
                headers=headers,
            )
            return dict(call_patiently(order))
        except KilocamError, KeyboardInterrupt:
            with suppress(ServerError):  # the rest expires
                for each in sent:
                    self.client.call("DELETE", f"/v1/uploads/{each['upload']}", query=self._query)
            raise

    def _upload_batch(self, subject: str, batch: Sequence[PlannedFile]) -> Iterator[_Json]:
        limits, done_bytes = self._limits(), 0
        total_bytes = sum(each.size_bytes for each in batch)

        def chunks(file: PlannedFile) -> Iterator[bytes]:
            try:
                with file.path.open("rb") as opened:  # it may still grow
                    while chunk := opened.read(min(_CHUNK_BYTES, file.size_bytes - opened.tell())):
                        at = done_bytes + opened.tell()
                        line.show(SetupProgress(subject, "uploading", at, total_bytes))
                        yield chunk
                    if opened.tell() < file.size_bytes:  # the server would wait for the rest
                        raise _FileRefused(f"{file.name} has changed meanwhile: import it again")
            except OSError as error:
                raise _FileRefused(f"{file.name} cannot be read: {error.strerror}") from None

        def upload(file: PlannedFile) -> Any:
            return self.client.call(
                "POST",
                "/v1/uploads",
                content=chunks(file),
                wait_s=_UPLOAD_WAIT_S,
                query={**self._query, "name": file.name[-_MAX_NAME:], "fps": self.plan.fps},
                headers={
                    "Content-Type": "application/octet-stream",
                    "Content-Length": str(file.size_bytes),
                },
            )

        with ProgressLine() as line:
            for file in batch:
                try:
                    _check_size(file, limits)
                    id_ = call_patiently(partial(upload, file))["id"]
                except (_FileRefused, ServerError) as error:
                    if isinstance(error, ServerError) and error.status not in (413, 422):
                        raise
                    self.plan.problems.append(one_line(error))
                else:
                    yield {"upload": id_, "start": format_time(file.start_us)}
                done_bytes += file.size_bytes

    def _limits(self) -> _Json:
        ask = partial(self.client.call, "GET", "/v1/uploads/limits", query=self._query)
        return dict(call_patiently(ask))

    @property
    def _query(self) -> _Json:
        return {"tenant": self.tenant}


class _FileRefused(KilocamError):
    """One file cannot be sent; the others can."""


def _check_size(file: PlannedFile, limits: _Json) -> None:
    """A client that is still sending does not get the server's refusal."""
    has = f"{file.name} has {format_size(file.size_bytes)}"
    if file.size_bytes > limits["max_bytes"]:
        raise _FileRefused(f"{has}, and the limit is {format_size(limits['max_bytes'])}: divide it")
    if file.size_bytes > limits["free_bytes"]:
        raise KilocamError(
            f"{has}, and the disk has room for {format_size(limits['free_bytes'])}: free some "
            "space, or raise storage.max_size"
        )


def _batches(files: Sequence[PlannedFile], limits: _Json) -> Iterator[list[PlannedFile]]:
    max_bytes = min(_BATCH_BYTES, limits["free_bytes"] // 2)
    batch: list[PlannedFile] = []
    size_bytes = 0
    for file in files:
        size_bytes += file.size_bytes
        if batch and (size_bytes > max_bytes or len(batch) == limits["max_files"]):
            yield batch
            batch, size_bytes = [], file.size_bytes
        batch.append(file)
    yield batch
