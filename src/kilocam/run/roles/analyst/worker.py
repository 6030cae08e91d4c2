"""Analysis worker that reads footage from the log itself.

Through the analysis process, each key frame would be copied four times and wait for the event loop
twice.
"""

import json
import logging
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from kilocam.analysis.analyst.imported_pieces import ImportedPieces
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.errors import AnalysisError, FootageAwayError, FootageError
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.pictures import Picture, StoredPieces
from kilocam.analysis.retry import TEMPORARY_ERRORS
from kilocam.analysis.sub_stream_analysis import analyse_sub_stream, footage_to_read
from kilocam.analysis.workers.worker import load_analyser, prepare_process, serve_tasks
from kilocam.core import CameraKey, GapCause
from kilocam.core.machine.heap import return_freed_memory
from kilocam.core.types.accelerators import Accelerator, split_accelerator
from kilocam.recording.footage_server import UnsealedFileClient
from kilocam.recording.log import Archive
from kilocam.recording.log.read.batch_reader import BatchReader

if TYPE_CHECKING:  # it would load the bus into each worker
    from kilocam.analysis.imports.types import ImportOutcome, ImportTask


def analysis_worker_command(
    models: Path, log: Sequence[Path], recorders: Sequence[Path], detector: str, kind: str = "look"
) -> tuple[str, ...]:
    """Return the command that starts a worker.

    Args:
        models: Folder of the models.
        log: Data paths of the log.
        recorders: Sockets of the recorders, which serve files that are still being written.
        detector: Reference of the model.
        kind: `look` for live analysis, `seek` for back-fill with the lowest priority, `import`
            for imported footage.
    """
    paths = map(str, (models, len(recorders), *recorders, *log))
    return (sys.executable, "-m", "kilocam.run.roles.analyst.worker", kind, detector, *paths)


def installation_worker_command(
    models: Path, installation: Path, detector: str, kind: str = "look"
) -> tuple[str, ...]:
    """Return the command of a worker that reads all footage of an installation.

    The file `installation` holds what `Installation.to_json` returned.
    """
    return analysis_worker_command(models, [], [installation], detector, kind)


def with_footage(
    archive: Archive, analyse: Callable[[AnalysisTask], AnalysisOutcome]
) -> Callable[[AnalysisTask], AnalysisOutcome]:
    """Wrap `analyse` so that it reads the footage of tasks with a `footage_range`."""

    def pictures(footage: StoredPieces, from_us: int) -> Iterator[Picture]:
        """Streams are seldom compared, and a kept decoder would hold large pictures."""
        return PictureReader(deblocking=False)(footage, from_us)

    def read_and_analyse(task: AnalysisTask) -> AnalysisOutcome:
        if (times := task.footage_range) is None:
            return analyse(task)
        read = partial(_read, archive, task)
        try:
            if task.sub_stream is not None:
                return analyse_sub_stream(task, read, pictures, analyse)
            if not task.footage:
                task = replace(task, footage=read(task.key, *times))
            return analyse(task)
        except FootageError:
            _check_not_away(archive, task, times)
            raise

    return read_and_analyse


def read_batch(reader: BatchReader, tasks: Sequence[AnalysisTask]) -> list[AnalysisTask]:
    """Add the usual footage of tasks; all else is left to `with_footage`."""
    ranges = {
        number: footage_to_read(task)
        for number, task in enumerate(tasks)
        if task.footage_range is not None
    }
    completed = list(tasks)
    for number, footage in zip(ranges, reader.read([*ranges.values()]), strict=True):
        if footage is not None:
            completed[number] = replace(tasks[number], footage=footage)
    return completed


def read_ahead(archive: Archive, task: AnalysisTask) -> AnalysisTask:
    """Add the footage from this machine's disks; all else is left to `with_footage`."""
    if task.footage_range is not None and not archive.has_sources:
        with suppress(FootageError):
            return replace(task, footage=_read(archive, task, *footage_to_read(task)))
    return task


def _read_each_ahead(
    archive: Callable[[], Archive], tasks: Sequence[AnalysisTask]
) -> list[AnalysisTask]:
    return [read_ahead(archive(), task) for task in tasks]


def _read(
    archive: Archive, task: AnalysisTask, key: CameraKey, from_us: int, to_us: int
) -> StoredPieces:
    try:
        return tuple(archive.pieces(key, from_us, to_us))
    except TEMPORARY_ERRORS as error:
        raise FootageError(f"{task.what}: footage cannot be read: {error}") from error


def _check_not_away(
    archive: Archive, task: AnalysisTask | ImportTask, times: tuple[int, int]
) -> None:
    for gap in archive.gaps(task.key, *times) if archive.has_sources else ():
        if gap.cause is GapCause.AWAY:
            raise FootageAwayError(f"{task.what}: {gap.detail}")


def _open_installation(file: Path) -> Archive:
    """These imports take time and memory, which the workers of a plain installation save."""
    from kilocam.run.installation.archives import open_archive
    from kilocam.run.installation.installation import Installation

    try:
        text = file.read_text()
    except OSError as error:  # the file ends with the parent
        raise AnalysisError(f"the worker cannot read its settings: {error}") from None
    logging.disable(logging.WARNING)  # the parent reports machines that are away
    return open_archive(Installation.from_json(json.loads(text)))


def _load_importer(
    archive: Archive, models: Path, detector: str, accelerator: Accelerator
) -> Callable[[ImportTask], ImportOutcome]:
    from kilocam.analysis.imports.part_analyser import PartAnalyser

    analyser = PartAnalyser(
        partial(ImportedPieces, archive), make_detector(load_model(detector, models), accelerator)
    )

    def analyse(task: ImportTask) -> ImportOutcome:
        _check_not_away(archive, task, (task.part.span.start_us, task.part.span.end_us))
        outcome = analyser.analyse(task)
        return_freed_memory()  # else the gaps in the heap add up over hours of footage
        return outcome

    return analyse


def main() -> None:
    """Its arguments are `KIND DETECTOR MODELS COUNT SOCKET... DATA_PATH...`.

    Without a data path, the file of an installation stands in place of the `COUNT` sockets.
    """
    accelerator, (_, kind, detector, folder, count, *names) = split_accelerator(sys.argv)
    models, paths = Path(folder), list(map(Path, names))
    sockets, log = paths[: int(count)], paths[int(count) :]
    pipes = prepare_process("look" if kind == "import" else kind, accelerator)
    archive: Callable[[], Archive]
    if log:
        recorder = UnsealedFileClient(sockets)
        archive = partial(Archive, log, recorder)
        first_step = partial(read_batch, BatchReader(log, recorder.where_many))
    else:
        archive = cache(partial(_open_installation, sockets[0]))
        first_step = partial(_read_each_ahead, archive)
    if kind == "import":
        serve_tasks(lambda: _load_importer(archive(), models, detector, accelerator), *pipes)
        return
    load = partial(load_analyser, models, detector, accelerator=accelerator)
    serve_tasks(lambda: with_footage(archive(), load().analyse), *pipes, first_step)


if __name__ == "__main__":
    main()
