"""Builds the files of a release into dist/: the sources, a wheel for each CPU, a pure wheel.

python3.14 -m tools.wheels

Zig's C compiler builds the compiled modules for both CPUs on any Linux machine, and
`auditwheel` checks them. The tools are installed into a temporary folder.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import zipfile
from collections.abc import Mapping
from pathlib import Path

from tools.platform_check import MACHINES, OLDEST_GLIBC, PYTHON

ROOT = Path(__file__).parents[1]
_COMPILED_FOLDER = re.compile(r"/_compiled/\w+")


class ReleaseError(Exception):
    """A file of the release cannot be built, or is not what its name says."""


def install_tools(folder: Path) -> Path:
    """Make an environment with the locked tools; returns its Python."""
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    python = folder / "bin" / "python"
    lock = ROOT / "requirements" / "release.txt"
    subprocess.run(
        [python, "-m", "pip", "install", "-q", "--require-hashes", "-r", lock], check=True
    )
    return python


def copy_headers(folder: Path) -> Path:
    """Copy Python's headers, so that they serve both CPUs.

    The modules depend on sizes and byte order only, which are the same for both. But Debian's
    `pyconfig.h` includes a file for each CPU, and only this machine's is installed.
    """
    include = Path(sysconfig.get_path("include"))
    shutil.copytree(include, folder)
    own = include.parent / sysconfig.get_config_var("MULTIARCH") / include.name / "pyconfig.h"
    if own.is_file():
        shutil.copy(own, folder)
    return folder


def build(python: Path, project: Path, target: str, out: Path, env: Mapping[str, str]) -> Path:
    """Build an `sdist` or a `wheel` into a new folder; returns the file."""
    argv = [python, "-m", "hatchling", "build", "--target", target, "--directory", out]
    subprocess.run(argv, cwd=project, env={**os.environ, **env}, stdout=subprocess.PIPE, check=True)
    (built,) = out.iterdir()
    return built


def compiler_env(python: Path, machine: str, headers: Path) -> dict[str, str]:
    """The variables that make `hatch_build.py` compile for a CPU and the oldest glibc."""
    major, minor = OLDEST_GLIBC
    target = f"{machine}-linux-gnu.{major}.{minor}"
    return {
        # Without `-mcpu`, Zig may use all instructions of this machine's CPU.
        "CC": shlex.join([str(python), "-m", "ziglang", "cc", "-target", target, "-mcpu=baseline"]),
        "CFLAGS": shlex.join([f"-I{headers}", "-s"]),
        "ZIG_GLOBAL_CACHE_DIR": str(headers.with_name("zig")),
        "ZIG_LOCAL_CACHE_DIR": str(headers.with_name("zig")),
        "_PYTHON_HOST_PLATFORM": f"manylinux_{major}_{minor}_{machine}",
    }


def check_contents(wheel: Path) -> None:
    """Check that a wheel has the page, and all compiled modules or, if it is pure, none.

    Raises:
        ReleaseError: a file is missing or must not be there.
    """
    with zipfile.ZipFile(wheel) as opened:
        names = {_COMPILED_FOLDER.sub("", name) for name in opened.namelist()}
    wanted = {"kilocam/api/web/static/index.html"}
    if not wheel.name.endswith("-none-any.whl"):
        wanted |= {name.removesuffix(".pxd") + ".so" for name in names if name.endswith(".pxd")}
    if missing := wanted - names:
        raise ReleaseError(f"{wheel.name} lacks {', '.join(sorted(missing))}")
    if surplus := {name for name in names if name.endswith(".so")} - wanted:
        raise ReleaseError(f"{wheel.name} must not contain {', '.join(sorted(surplus))}")


def audit(python: Path, wheel: Path, machine: str) -> None:
    """Check that the modules are for this CPU, and need no more than the oldest glibc.

    Raises:
        ReleaseError: they need more.
    """
    argv = [python, "-m", "auditwheel", "show", "--json", wheel]
    tag = json.loads(subprocess.run(argv, stdout=subprocess.PIPE, check=True).stdout)["overall_tag"]
    major, minor = OLDEST_GLIBC
    if tag not in {f"manylinux_{major}_{older}_{machine}" for older in range(minor + 1)}:
        raise ReleaseError(f"{wheel.name} fits only the platform {tag}; see `auditwheel show`")


def build_release(work: Path) -> list[Path]:
    """Build and check all files in the folder `work`."""
    python, headers = install_tools(work / "tools"), copy_headers(work / "headers")
    sources = build(python, ROOT, "sdist", work / "sdist", {})
    # Wheels come from the packed sources. That checks them, and spares the modules in `src`.
    with tarfile.open(sources) as packed:
        packed.extractall(work / "sources")
    (project,) = (work / "sources").iterdir()
    wheels = []
    for machine in MACHINES:
        env = compiler_env(python, machine, headers)
        wheels.append(build(python, project, "wheel", work / machine, env))
        check_contents(wheels[-1])
        audit(python, wheels[-1], machine)
    wheels.append(build(python, project, "wheel", work / "pure", {"KILOCAM_COMPILED": "off"}))
    check_contents(wheels[-1])
    return [sources, *wheels]


def main() -> None:
    if sys.version_info[:2] != PYTHON:
        sys.exit(f"wheels need the headers of Python 3.{PYTHON[1]}; run this tool with it")
    with tempfile.TemporaryDirectory(prefix="kilocam-wheels-") as work:
        try:
            files = build_release(Path(work))
        except (ReleaseError, subprocess.CalledProcessError) as error:
            sys.exit(f"no release was built: {error}")
        (ROOT / "dist").mkdir(exist_ok=True)
        for file in files:
            print(shutil.copy(file, ROOT / "dist"))


if __name__ == "__main__":
    main()
