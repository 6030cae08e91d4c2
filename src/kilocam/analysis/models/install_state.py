"""The state of a model's installation, kept beside the models for every process to read.

    .install/NAME.lock      locked by the process that adds or removes the model; its time says when
    .install/NAME.progress  how far it has come
    .install/NAME.problem   why the last attempt failed
    .install/NAME.earlier   the same, while the next attempt runs
    .install/NAME.cancel    asks that process to stop
    .install/NAME.removed   the folder of a built-in model that is not wanted
    .install/NAME.unwanted  the model for sounds was removed, and has not been installed since
    .install/NAME/          downloads, and the model until it has passed its trial

The system releases the lock when its process dies, so no state needs repair after a crash.
"""

import fcntl
from dataclasses import dataclass
from pathlib import Path

from kilocam.analysis.models.manifest import is_installed


@dataclass(frozen=True, slots=True)
class InstallFiles:
    """The files above, of the model `name` in the models' `directory`."""

    name: str
    directory: Path

    @property
    def work(self) -> Path:
        """The folder for unfinished files."""
        return self.directory / ".install" / self.name

    def file(self, kind: str) -> Path:
        """One of the small files, such as `lock`."""
        return self.work.with_name(f"{self.name}.{kind}")

    def read(self, kind: str) -> str:
        """The text of one of the small files; empty if it is missing."""
        try:
            return self.file(kind).read_text(errors="replace").strip()
        except OSError:
            return ""

    def changed_us(self) -> int:
        """When the model was last added, tried or removed here; 0 if never."""
        try:
            return self.file("lock").stat().st_mtime_ns // 1000
        except OSError:
            return 0

    def is_locked(self) -> bool:
        """Whether a process is adding or removing the model now."""
        try:
            with self.file("lock").open("rb") as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False


def install_problem(name: str, directory: Path) -> str:
    """Why the last attempt to install a model failed, as a line that names model and remedy.

    Empty if no attempt failed, another one runs, or the model is installed.
    """
    files = InstallFiles(name, directory)
    return "" if is_installed(name, directory) or files.is_locked() else files.read("problem")
