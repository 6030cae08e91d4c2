"""Adds a model of the catalogue to a folder of models, and removes it.

A model is downloaded, converted and tried out of sight (`models/install_state.py`). Then its files
are moved into place, the manifest last. So other processes see a whole model that works, or none.
"""

import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import astuple, replace
from pathlib import Path
from typing import IO

from kilocam.analysis.errors import ModelError, SetupError
from kilocam.analysis.model_catalogue import preparation
from kilocam.analysis.model_catalogue.built_in import note_removal, undo_removal
from kilocam.analysis.model_catalogue.download.download_retries import DownloadRetries
from kilocam.analysis.model_catalogue.download.http_download import PATIENCE_S
from kilocam.analysis.model_catalogue.entries import CATALOGUE, CatalogueEntry, own_entry
from kilocam.analysis.model_catalogue.progress import SetupProgress, ShowProgress
from kilocam.analysis.model_catalogue.sources import (
    check_space,
    download_sources,
    find_sources,
    installed_sources,
)
from kilocam.analysis.models.install_state import InstallFiles
from kilocam.analysis.models.manifest import (
    FORMER_SOUND_MODEL,
    FORMER_SPEECH_MODEL,
    SOUND_MODEL,
    ModelManifest,
    is_installed,
    list_manifests,
    load_manifest,
    load_model,
)
from kilocam.core.files import sync_directory, write_atomic
from kilocam.core.machine.process_progress import ProgressDeadline
from kilocam.core.units import format_size
from kilocam.events.kinds.model_states import INTERRUPTED, MAX_DETECTOR_BYTES, OwnDetector

MAX_PREPARATION_S = 180.0
"""Without progress of a conversion or a trial, which get only the CPU time that others leave."""
MAX_CANCEL_WAIT_S = 45.0
"""Longer than a download waits for its server."""
_OPTIONAL_PATIENCE_S = 4.0
"""A firewall that drops packets delays the first start by no more than this."""
_POLL_S = 0.2


class InstallCancelled(SetupError):
    """The model was removed while it was being added."""


class ModelInstaller:
    """Adds or removes one model. Any number of processes may do so at once; they take turns.

    Args:
        entry: the model.
        directory: the folder of models.
        show: gets the progress, many times a second.
    """

    def __init__(
        self, entry: CatalogueEntry, directory: Path, show: ShowProgress = lambda _: None
    ) -> None:
        self._entry = entry
        self._name = entry.name
        self._directory = directory
        self._files = InstallFiles(entry.name, directory)
        self._staging = self._files.work / "staging"
        self._show = show
        self._published = ("", 0.0)
        """Step and time of the last progress in the file."""

    def intact_manifest(self) -> ModelManifest | None:
        """The manifest of the model, if it is installed and its files match."""
        try:
            return load_model(self._name, self._directory).manifest
        except ModelError:
            return None

    def add(self, source: Path | None = None, *, is_optional: bool = False) -> bool:
        """Install the model; returns False if the catalogue's version is installed and intact.

        An installed model stays until the new one has passed its trial.

        Args:
            source: a file or folder, whose files are not downloaded; it is always installed.
            is_optional: give up within seconds unless the download has begun.

        Raises:
            SetupError: one line with the cause and the remedy.
        """
        try:
            is_back = source is None and undo_removal(self._name, self._directory)
            if source is None and self._is_current():  # also works in a read-only folder
                return is_back
            with self._lock() as lock:
                if source is None and self._is_current():  # another process has added it
                    return False
                self._install_and_record(source, lock, is_optional=is_optional)
        except OSError as error:
            raise self._failure(_describe(error)) from None
        return True

    def add_own(self, file: IO[bytes], told: OwnDetector) -> ModelManifest:
        """The work of `add_detector`. No problem is recorded, because nobody can try it again."""
        with self._lock() as lock:
            # Replacing a model would stop the workers that use it.
            others = (e for e in list_manifests(self._directory) if isinstance(e, ModelManifest))
            if is_installed(self._name, self._directory) or any(
                self._name in (each.name, each.file.partition("/")[0]) for each in others
            ):
                raise SetupError(f"the model {self._name} exists; choose another name")
            try:
                (self._staging / self._name).mkdir(parents=True, exist_ok=True)
                with (self._staging / self._name / preparation.OWN_FILE).open("wb") as copy:
                    shutil.copyfileobj(file, copy)
                facts = told.file_name, told.family, told.classes
                self._prepare("trying", ["own", self._name, self._staging, *facts], lock)
                manifest = load_manifest(self._name, self._staging)
                self._move_into_place(manifest)
            finally:
                self._delete_work()
        return manifest

    def remove(self) -> bool:
        """Stop an installation, delete the model and its downloads; returns whether it was there.

        Raises:
            SetupError: the folder cannot be changed.
        """
        try:
            with self._lock(cancel=True):
                was_there = is_installed(self._name, self._directory) or self._files.work.exists()
                was_there |= self._delete_replaced()
                note_removal(self._name, self._directory)
                self._delete_model(self._name)
                self._delete_work()
                if self._name == SOUND_MODEL:  # that is the switch for sounds
                    self._files.file("unwanted").touch()
        except OSError as error:
            raise SetupError(f"{self._name} could not be removed: {_describe(error)}") from None
        return was_there

    def _is_current(self) -> bool:
        self._show(SetupProgress(self._name, "checking"))
        manifest = self.intact_manifest()
        return manifest is not None and manifest.version == self._entry.version

    @contextmanager
    def _lock(self, *, cancel: bool = False) -> Iterator[int]:
        """Wait for the model's lock; yields its file descriptor."""
        self._files.work.parent.mkdir(parents=True, exist_ok=True)
        deadline = time.monotonic() + MAX_CANCEL_WAIT_S
        with self._files.file("lock").open("ab") as file:
            while not _try_lock(file.fileno()):
                self._show(SetupProgress(self._name, "waiting for another installation"))
                if cancel:
                    self._files.file("cancel").touch()
                    if time.monotonic() > deadline:
                        raise SetupError(f"{self._name} is still being added; try again later")
                time.sleep(_POLL_S)
            for kind in ("cancel", "progress"):
                self._files.file(kind).unlink(missing_ok=True)
            os.utime(file.fileno())
            try:
                yield file.fileno()
            finally:
                os.utime(file.fileno())

    def _install_and_record(self, source: Path | None, lock: int, *, is_optional: bool) -> None:
        # Written first, because a process that is killed writes nothing.
        resume = f"{INTERRUPTED}; run kilocam models add {self._name} to continue"
        self._write("problem", str(self._failure(resume)))
        try:
            self._install(source, lock, is_optional=is_optional)
        except InstallCancelled:
            raise
        except (SetupError, OSError) as error:
            failure = self._failure(_describe(error))
            with suppress(OSError):  # the disk may be full
                self._write("problem", str(failure))
                self._write("earlier", str(failure))
            raise failure from None
        finally:
            shutil.rmtree(self._staging, ignore_errors=True)
        self._delete_work()

    def _install(self, source: Path | None, lock: int, *, is_optional: bool) -> None:
        shutil.rmtree(self._staging, ignore_errors=True)
        self._staging.mkdir(parents=True)
        self._report("checking")
        sources = installed_sources(self._entry, self._directory)
        sources = sources or self._collect_or_copy(source, is_optional=is_optional)
        check_space(self._staging, self._entry.installed_bytes)
        self._prepare("converting", ["convert", self._name, self._staging, *sources], lock)
        self._prepare("trying", ["try", self._name, self._staging], lock)
        manifest = load_manifest(self._name, self._staging)
        if self._entry.accepts_other_exports and manifest.sha256 != self._entry.files[0].sha256:
            origin = f"another export, from the file {sources[0].name!a}"
            manifest = replace(manifest, version=f"export-{manifest.sha256[:8]}", source=origin)
        if (copy := self._entry.copy) and sources[0].name == f"{self._entry.base}.onnx":
            manifest = replace(
                manifest, source=load_manifest(self._entry.base, self._directory).source
            )
        elif copy and len(sources) == 1:
            manifest = replace(manifest, source=copy.url)
        self._move_into_place(manifest)

    def _collect_or_copy(self, source: Path | None, *, is_optional: bool) -> list[Path]:
        """The makers' files; if there is a copy, they are not waited for long."""
        entry, copy = self._entry, self._entry.copy
        try:
            return self._collect(entry, source, is_optional=is_optional or bool(copy))
        except SetupError as error:
            if copy is None or isinstance(error, InstallCancelled):
                raise
            try:
                return self._collect(replace(entry, files=(copy,)), source, is_optional=is_optional)
            except SetupError as last:
                raise type(last)(f"{str(error).partition(';')[0]}; its copy: {last}") from None

    def _collect(
        self, entry: CatalogueEntry, source: Path | None, *, is_optional: bool
    ) -> list[Path]:
        """Take the files that `source` has, and download the others."""
        found = find_sources(entry, source) if source is not None else {}
        if missing := tuple(each for each in entry.files if each not in found):
            try:
                paths = self._download(replace(entry, files=missing), is_optional=is_optional)
            except SetupError as error:
                if source is None:
                    raise
                names = ", ".join(each.name for each in missing)
                raise type(error)(f"{source} is missing {names}, and {error}") from None
            found.update(zip(missing, paths, strict=True))
        return [found[each] for each in entry.files]

    def _download(self, entry: CatalogueEntry, *, is_optional: bool) -> list[Path]:
        done, total = 0, entry.download_bytes

        def show_bytes(length: int) -> None:
            nonlocal done
            done = length
            self._report("downloading", done, total)

        retries = DownloadRetries(
            is_optional=is_optional,
            on_wait=lambda cause: self._report("reconnecting", done, total, cause),
        )
        patience_s = _OPTIONAL_PATIENCE_S if is_optional else PATIENCE_S
        folder = self._files.work / "downloads"
        return download_sources(entry, folder, show_bytes, patience_s, retries)

    def _prepare(self, step: str, arguments: Sequence[str | Path], lock: int) -> None:
        """Run `preparation`. It shares the lock, in case it outlives this process."""
        self._report(step)
        with subprocess.Popen(
            [sys.executable, "-P", "-m", preparation.__name__, *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            pass_fds=[lock],
            text=True,
            errors="replace",
        ) as child:
            deadline = ProgressDeadline.of_start(child.pid, MAX_PREPARATION_S)
            try:
                while (output := _output_if_ended(child)) is None:
                    self._report(step)
                    if deadline.has_passed():
                        raise SetupError(f"{step} it makes no progress; add it again")
            finally:
                child.kill()
        if child.returncode:
            raise SetupError(_preparation_failure(step, child.returncode, output))

    def _move_into_place(self, manifest: ModelManifest) -> None:
        files = [Path(each) for each in (manifest.file, *manifest.others)]
        for file in files:
            with (self._staging / file).open("rb") as content:
                os.fsync(content.fileno())
        sync_directory(self._staging / self._name)
        self._delete_model(self._name)
        for part in {file.parts[0] for file in files}:
            (self._staging / part).rename(self._directory / part)
        write_atomic(self._directory / f"{self._name}.json", manifest.to_json(), mode=0o644)
        self._delete_replaced()

    def _delete_replaced(self) -> bool:
        name = self._entry.replaces
        if was_there := bool(name) and is_installed(name, self._directory):
            self._delete_model(name)
        return was_there

    def _delete_model(self, name: str) -> None:
        """The manifest first. Processes that have loaded the model keep its open files."""
        file = ""
        with suppress(ModelError):
            file = load_manifest(name, self._directory).file
        (self._directory / f"{name}.json").unlink(missing_ok=True)
        if file == f"{name}.onnx":  # some networks lie beside their manifest
            (self._directory / file).unlink(missing_ok=True)
        folder = self._directory / name
        if folder.is_symlink():
            folder.unlink()
        elif folder.exists():
            shutil.rmtree(folder)

    def _delete_work(self) -> None:
        shutil.rmtree(self._files.work, ignore_errors=True)
        for kind in ("problem", "earlier", "progress", "unwanted"):
            self._files.file(kind).unlink(missing_ok=True)

    def _report(
        self, step: str, done_bytes: int = 0, total_bytes: int = 0, cause: str = ""
    ) -> None:
        """Show the progress here and to other processes, and stop if one of them asks for it."""
        progress = SetupProgress(self._name, step, done_bytes, total_bytes, cause)
        self._show(progress)
        last_step, last_s = self._published
        if step == last_step and time.monotonic() < last_s + _POLL_S:
            return
        self._published = step, time.monotonic()
        if self._files.file("cancel").exists():
            raise InstallCancelled(f"{self._name} was removed while it was being added")
        self._write("progress", json.dumps(astuple(progress)))

    def _write(self, kind: str, text: str) -> None:
        content = text.encode(errors="replace")
        write_atomic(self._files.file(kind), content, durable=False, mode=0o644)

    def _failure(self, reason: str) -> SetupError:
        return SetupError(f"{self._name} could not be installed: {reason}")


def add_detector(
    file: IO[bytes], told: OwnDetector, directory: Path, show: ShowProgress = lambda _: None
) -> ModelManifest:
    """Recognise a user's ONNX file in a process of its own, try it and install it.

    Raises:
        SetupError: one line with the cause and the remedy.
    """
    name = told.name or re.sub(r"[^a-z0-9_]+", "-", Path(told.file_name).stem.lower()).strip("-_")
    try:
        _check_name(name)
        check_detector_size(os.fstat(file.fileno()).st_size, directory)
        return ModelInstaller(own_entry(name), directory, show).add_own(file, told)
    except (SetupError, OSError) as error:
        raise SetupError(f"{told.file_name!r} could not be added: {_describe(error)}") from None


def check_detector_size(size_bytes: int, directory: Path) -> None:
    """Raise `SetupError` if a user's file is too large, or the folder has no room for it."""
    if size_bytes > MAX_DETECTOR_BYTES:
        most = format_size(MAX_DETECTOR_BYTES)
        raise SetupError(f"the file has more than {most}; export a smaller model")
    directory.mkdir(parents=True, exist_ok=True)
    check_space(directory, size_bytes)


def _check_name(name: str) -> None:
    if name in (*CATALOGUE, FORMER_SOUND_MODEL, FORMER_SPEECH_MODEL):
        raise SetupError(f"{name} is a model of the catalogue; choose another name")
    if not re.fullmatch(r"[a-z0-9][a-z0-9_-]{0,59}", name):
        raise SetupError(f"the name {name!r} is not valid; use up to 60 of a-z, 0-9, - and _")


def _try_lock(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _output_if_ended(child: subprocess.Popen[str]) -> str | None:
    try:
        return child.communicate(timeout=_POLL_S)[0]
    except subprocess.TimeoutExpired:
        return None


def _preparation_failure(step: str, status: int, output: str) -> str:
    reason = " ".join(output.split())
    if status == preparation.REFUSED:
        return reason
    if status == -signal.SIGXCPU:
        return f"it does not finish in {preparation.MAX_OWN_CPU_S} s; export a smaller model"
    if status == -signal.SIGKILL or reason == preparation.NO_MEMORY:
        return f"{preparation.NO_MEMORY}; free some memory and add it again"
    if not reason:  # native libraries abort when they get no memory
        return f"the process for {step} it crashed (status {status}); check the free memory"
    return f"{step} it failed ({reason}); check the file and the version of ONNX Runtime"


def _describe(error: SetupError | OSError) -> str:
    if isinstance(error, SetupError):
        return str(error)
    place = f"{error.filename}: " if error.filename else ""
    return f"{place}{error.strerror or error}; check the permissions and the free space"
