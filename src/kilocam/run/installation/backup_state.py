"""What a machine knows of its backups: where they are, and how the last attempts have ended."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from pydantic import BaseModel

from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.files import file_lock, write_atomic

STATE_FILE = "backups.json"
_MAX_PLACES = 20


class BackupPlace(BaseModel):
    """A folder with backups in it."""

    made_us: int = 0
    """When `--keep` or the nightly backup last succeeded there."""
    mount: Path | None = None
    """The mount point of its disk at that time."""


class BackupFailure(BaseModel):
    """A failed attempt."""

    at_us: int
    text: str
    is_nightly: bool = False
    """Then it counts only while the settings name its folder."""


class BackupState(BaseModel):
    """The content of the file; the place that was used last is last."""

    places: dict[Path, BackupPlace] = {}
    failures: dict[Path, BackupFailure] = {}


class BackupStateFile:
    """Commands write it, and the supervisor reads it. Changes raise `OSError`."""

    def __init__(self, data: DataDir) -> None:
        self._file = data.root / STATE_FILE

    def read(self) -> BackupState:
        """Empty if the file is missing or damaged."""
        try:
            return BackupState.model_validate_json(self._file.read_bytes())
        except OSError, ValueError:
            return BackupState()

    def add_place(self, place: Path) -> None:
        """Note a folder that is to get each later erasure."""
        with self._changed() as state:
            state.places[place] = state.places.pop(place, BackupPlace())

    def note_success(self, place: Path, mount: Path) -> None:
        """It also ends the failures of places that never had a backup, such as mistyped ones."""
        with self._changed() as state:
            used = {path for path, each in state.places.items() if each.made_us} - {place}
            state.failures = {path: each for path, each in state.failures.items() if path in used}
            state.places[place] = BackupPlace(made_us=now_us(), mount=mount)

    def note_failure(self, place: Path, text: str, *, is_nightly: bool) -> None:
        """Health shows the text."""
        with self._changed() as state:
            state.failures[place] = BackupFailure(at_us=now_us(), text=text, is_nightly=is_nightly)

    @contextmanager
    def _changed(self) -> Iterator[BackupState]:
        with file_lock(self._file.with_suffix(".lock")):
            yield (state := self.read())
            state.places = dict([*state.places.items()][-_MAX_PLACES:])
            state.failures = dict([*state.failures.items()][-_MAX_PLACES:])
            write_atomic(self._file, state.model_dump_json(indent=1))
