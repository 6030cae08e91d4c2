"""Writes the list of installed packages into `NOTICE`: `python -m tools.notice`.

The names are those of `requirements/run.txt`. A licence comes from the metadata of the package's
first version there. If that version is not installed, as on a newer Python, its line stays.
"""

import re
from importlib.metadata import PackageMetadata, distributions
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[1]
FILE = ROOT / "NOTICE"
LOCK = ROOT / "requirements/run.txt"
COMMAND = "python -m tools.notice"
_LIST = re.compile(r"(?<=each under its own licence:\n\n)(?:  .+\n)+")
_OTHER_SYSTEMS = re.compile(r'sys_platform == "(win32|emscripten)"$')
_SPDX_NAMES = {
    "3-Clause BSD License": "BSD-3-Clause",
    "Apache 2.0": "Apache-2.0",
    "Apache License 2.0": "Apache-2.0",
    "Apache Software License": "Apache-2.0",
    "GNU Lesser General Public License v3 or later (LGPLv3+)": "LGPL-3.0-or-later",
    "MIT License": "MIT",
    "Mozilla Public License 2.0 (MPL 2.0)": "MPL-2.0",
}
_FROM_LICENCE_FILES = {
    "isodate": "BSD-3-Clause",
    "omegaconf": "BSD-3-Clause",
    "pyasn1-modules": "BSD-2-Clause",
    "uvloop": "MIT OR Apache-2.0",
}
"""Their metadata says only "BSD", or names one licence of two."""


def locked_versions(lock: str) -> dict[str, str]:
    """The first version of each package, without those for systems that Kilocam does not run on."""
    versions: dict[str, str] = {}
    for each in map(Requirement, re.findall(r"^\w[^\\\n]*", lock, re.MULTILINE)):
        if not _OTHER_SYSTEMS.search(str(each.marker)):
            versions.setdefault(each.name, str(each.specifier).removeprefix("=="))
    return versions


def read_licence(metadata: PackageMetadata) -> str:
    """The licence of a package. Older ones have free text or classifiers instead of SPDX names."""
    named = metadata.get("License-Expression") or metadata.get("License") or ""
    classifiers = [
        each.rpartition(" :: ")[2]
        for each in metadata.get_all("Classifier", [])
        if each.startswith("License :: ")
    ]
    names = [named] if named and "\n" not in named else classifiers
    return ", ".join(_SPDX_NAMES.get(each, each) for each in names)


def renewed(notice: str, lock: str) -> str:
    """The text of `NOTICE` with the packages of a lock."""
    [old] = _LIST.findall(notice)
    listed = dict(line.split(maxsplit=1) for line in old.splitlines())
    packages = (each.metadata for each in distributions())
    installed = {(canonicalize_name(each["Name"]), each["Version"]): each for each in packages}
    versions = locked_versions(lock)
    width, lines = max(map(len, versions)), []
    for name, version in sorted(versions.items()):
        metadata = installed.get((canonicalize_name(name), version))
        licence = _FROM_LICENCE_FILES.get(name) or (
            listed.get(name) if metadata is None else read_licence(metadata)
        )
        if not licence:
            raise LookupError(
                f"the licence of {name} {version} is unknown: install the lock with "
                "`./test --quick`, or name the licence in tools/notice.py"
            )
        lines.append(f"  {name:{width}}  {licence}\n")
    return notice.replace(old, "".join(lines))


if __name__ == "__main__":
    FILE.write_text(renewed(FILE.read_text(), LOCK.read_text()))
