"""The only process that opens uploaded files; `importing/workers.py` starts it.

It has the lowest priority and limited memory, and ends with its parent.
"""

import contextlib
import fcntl
import json
import os
import queue
import resource
import signal
import sys
import threading
import time
import zlib
from collections.abc import Iterator
from functools import cached_property, partial
from typing import BinaryIO

from kilocam.cameras.importing.batch import ImportBatch
from kilocam.cameras.importing.errors import ImportingError, ImportUnavailable, VideoRefused
from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.cameras.importing.free_space import storage_error
from kilocam.cameras.importing.messages import (
    HostAnswer,
    HostRequest,
    ImportReport,
    ShiftTrial,
    UploadedFile,
    VideoFacts,
)
from kilocam.cameras.importing.shifted_copy import ShiftedCopy
from kilocam.cameras.importing.stored_times import StoredTimes, find_stored
from kilocam.core import CameraKey, CameraSession, ConfigError, KilocamError, Piece, now_us
from kilocam.core.machine.resources import die_first_without_memory
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.media.codecs import VideoFileError, describe_video_file
from kilocam.recording.log import Archive, DiskIdentities, LateFootageWriter
from kilocam.recording.log.late_writer import IMPORT_FILES
from kilocam.run.installation.archives import open_archive
from kilocam.run.installation.imports import import_space, upload_folder
from kilocam.run.installation.installation import Installation

_MAX_MEMORY_BYTES = 4 << 30
_MAX_SILENT_CPU_S = 120
"""Without a piece in this time, SIGPROF ends the process."""
_REPORT_EVERY_S = 0.25


class _Worker:
    def __init__(self, installation: Installation, output: BinaryIO) -> None:
        self._installation, self._output = installation, output
        self._uploads = upload_folder(installation)
        self._rules = RetentionRuleFile(installation.data, installation.settings)
        self._done_us = self._total_us = 0

    @cached_property
    def _archive(self) -> Archive:
        return open_archive(self._installation)

    def serve(self, request: HostRequest) -> None:
        signal.setitimer(signal.ITIMER_PROF, _MAX_SILENT_CPU_S)
        actions = {
            "describe": self._describe,
            "store": self._store,
            "stored": self._find_stored,
            "try_shift": self._try_shift,
            "shift": self._shift,
        }
        try:
            answer = actions[request.action](request)
        except ImportingError as error:
            answer = HostAnswer.from_error(error)
        except KilocamError as error:
            kind = VideoRefused if isinstance(error, VideoFileError) else ImportUnavailable
            answer = HostAnswer.from_error(kind(str(error)))
        except OSError as error:
            answer = HostAnswer.from_error(storage_error(error))
        self._send(answer)

    def _send(self, answer: HostAnswer) -> None:
        text = answer.model_dump_json().encode()
        self._output.write(b"%d\n%b" % (len(text), text))
        self._output.flush()

    def _describe(self, request: HostRequest) -> HostAnswer:
        file = request.file
        with self._uploads.open(request.tenant, file.id) as opened:
            found = describe_video_file(opened, file.name, fps=file.fps)
        return HostAnswer(facts=VideoFacts.model_validate(found, from_attributes=True))

    def _store(self, request: HostRequest) -> HostAnswer:
        key, report = CameraKey(request.tenant, request.camera), request.report
        with self._locked(request.operation, str(key)):
            files = [self._uploads.find(key.tenant, each) for each in request.starts]
            self._done_us, self._total_us = 0, sum(each.duration_us for each in files) or 1
            begun_us = self._uploads.first_attempt_us(key.tenant, files[0].id)
            times = StoredTimes(self._archive, key, begun_us)
            batch = ImportBatch(times, self._writer(key), import_space(self._installation), report)
            with contextlib.closing(batch):
                for file in files:
                    batch.add(file, self._read(key, file, request.starts[file.id], report))
        return HostAnswer(report=report)

    def _find_stored(self, request: HostRequest) -> HostAnswer:
        key, report = CameraKey(request.tenant, request.camera), ImportReport()
        with self._locked(request.operation):  # the worker of another API process may still write
            for each in request.spans:
                report.imported += find_stored(self._archive, key, each)
        return HostAnswer(report=report)

    def _try_shift(self, request: HostRequest) -> HostAnswer:
        trial = ShiftTrial(before_us=now_us())
        copy = self._shifted(request.model_copy(update={"before_us": trial.before_us}))
        times = StoredTimes(copy.others, CameraKey(request.tenant, request.camera), now_us())
        for _ in copy.try_out(times, trial):
            signal.setitimer(signal.ITIMER_PROF, _MAX_SILENT_CPU_S)
        import_space(self._installation).check("the copy of the footage", trial.size_bytes)
        return HostAnswer(trial=trial)

    def _shift(self, request: HostRequest) -> HostAnswer:
        key, report = CameraKey(request.tenant, request.target), ImportReport()
        copy, file = self._shifted(request), UploadedFile(id="", name="the copy")
        with self._locked(request.operation, str(key)):
            times, report_at_s = StoredTimes(copy.others, key, now_us()), 0.0
            batch = ImportBatch(times, self._writer(key), import_space(self._installation), report)
            with contextlib.closing(batch):
                for session, piece in copy.pieces():
                    batch.add_copy(file, session, piece)
                    if time.monotonic() >= report_at_s:
                        report_at_s = self._report(file, copy.done_share)
        return HostAnswer(report=report)

    def _shifted(self, request: HostRequest) -> ShiftedCopy:
        return ShiftedCopy(self._archive, partial(open_archive, self._installation), request)

    @contextlib.contextmanager
    def _locked(self, *names: str) -> Iterator[None]:
        """Among the workers of this machine. Each name is one byte of an empty file."""
        with (self._installation.data.run / "import.lock").open("ab") as file:
            for name in names:
                fcntl.lockf(file, fcntl.LOCK_EX, 1, zlib.crc32(name.encode()))
            yield

    def _read(
        self, key: CameraKey, file: UploadedFile, start_us: int, report: ImportReport
    ) -> Iterator[tuple[CameraSession, Piece]]:
        """The pieces of a file; a damaged one does not stop the others."""
        report_at_s = self._report(file)
        with self._uploads.open(key.tenant, file.id) as opened:
            try:
                pieces = FilePieces(opened, file.name, key, start_us, fps=file.fps)
                for session, piece in pieces:
                    yield session, piece
                    self._done_us += piece.duration_us
                    if time.monotonic() >= report_at_s:
                        report_at_s = self._report(file)
            except VideoFileError as error:
                report.is_truncated = True
                report.add_note(str(error))
                return
        report.is_truncated |= pieces.is_truncated
        for note in pieces.notes:
            report.add_note(f"{file.name}: {note}" if pieces.is_truncated else note)

    def _report(self, file: UploadedFile, share: float | None = None) -> float:
        signal.setitimer(signal.ITIMER_PROF, _MAX_SILENT_CPU_S)
        share = self._done_us / self._total_us if share is None else share
        self._send(HostAnswer(progress=min(1, share), detail=file.name))
        return time.monotonic() + _REPORT_EVERY_S

    def _writer(self, key: CameraKey) -> LateFootageWriter:
        installation, keep_us = self._installation, self._rules.default_keep_us()
        with contextlib.suppress(ConfigError):  # the recorder reports it
            if (policy := self._rules.policy()) and (rule := policy.current_rule(key)):
                keep_us = rule.keep_us
        return LateFootageWriter(
            installation.footage,
            keep_us=keep_us,
            kind=IMPORT_FILES,
            cipher=installation.record_cipher,
            marks=DiskIdentities(installation.data.storage_marks),
        )


def _read_input(lines: queue.Queue[bytes]) -> None:
    with open(0, "rb") as stdin:  # the lock of `sys.stdin` would abort the interpreter's exit
        for line in stdin:
            lines.put(line)
    os._exit(0)  # the parent has died


def main() -> None:
    """Answer requests until the input ends."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    lines = queue.Queue[bytes](2)
    threading.Thread(target=_read_input, args=[lines], name="input", daemon=True).start()
    worker = _Worker(Installation.from_json(json.loads(lines.get())), sys.stdout.buffer)
    os.nice(19)
    die_first_without_memory()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with contextlib.suppress(ValueError):  # the limit is lower already
        resource.setrlimit(resource.RLIMIT_DATA, (_MAX_MEMORY_BYTES, _MAX_MEMORY_BYTES))
    while True:
        worker.serve(HostRequest.model_validate_json(lines.get()))


if __name__ == "__main__":
    main()
