"""Lets the recorder and the simulator use the compiled form of their busiest modules.

Such a module is plain Python, with a `.pxd` file of C types beside it. `hatch_build.py` compiles
both with Cython into `kilocam/_compiled/CHECKSUM`. The checksum covers the sources of all these
modules, as they share the layouts of their classes. So after an edit, an upgrade or a step back,
Python runs the sources until the next build.

`hatch_build.py` runs this file before Kilocam is installed, so it imports only Python's modules.
"""

import os
import sys
import zlib
from collections.abc import MutableSequence
from functools import cache
from pathlib import Path

COMPILED_VARIABLE = "KILOCAM_COMPILED"
"""With the value `off`, this environment variable switches the compiled modules off."""
PACKAGES = (
    "cameras/ingest",
    "cameras/ingest/activity",
    "cameras/simulate",
    "recording/log",
    "recording/log/write",
)
"""The packages with compiled modules. Each calls `prefer_compiled` before it imports one."""
_ROOT = Path(__file__).parents[1]


def compiled_sources(root: Path = _ROOT) -> list[Path]:
    """The Python files to compile; `root` is the folder of the package `kilocam`."""
    declarations = (file for package in PACKAGES for file in (root / package).glob("*.pxd"))
    return sorted(file.with_suffix(".py") for file in declarations)


def compiled_folder(root: Path = _ROOT) -> Path:
    """The folder for the modules that this Python compiles from the present sources."""
    checksum = zlib.crc32(sys.implementation.cache_tag.encode())
    for source in compiled_sources(root):
        checksum = zlib.crc32(source.read_bytes(), checksum)
        checksum = zlib.crc32(source.with_suffix(".pxd").read_bytes(), checksum)
    return root / "_compiled" / f"{checksum:08x}"


@cache
def _choose_folder() -> tuple[Path | None, str]:
    """The folder of compiled modules that this process uses, and `describe_compiled`."""
    if os.environ.get(COMPILED_VARIABLE) == "off":
        return None, f"Python ({COMPILED_VARIABLE} is off)"
    if (folder := compiled_folder()).is_dir():
        return folder, "compiled"
    reason = "out of date" if folder.parent.is_dir() else "not built"
    return None, f"Python (the compiled one is {reason})"


def describe_compiled() -> str:
    """`compiled` if this process uses the compiled modules; otherwise `Python` with the reason."""
    return _choose_folder()[1]


def prefer_compiled(package: str, path: MutableSequence[str]) -> None:
    """Put the folder of a package's compiled modules first in its `__path__`, if they are used."""
    if (folder := _choose_folder()[0]) is not None:
        path.insert(0, str(folder.joinpath(*package.split(".")[1:])))
