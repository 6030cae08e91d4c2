"""Python for aarch64 with the locked packages and Debian's C library, under `qemu-user`.

Everything is unpacked into the cache of the tests. APT gets lists of its own there, so the system's
architectures and packages stay as they are.
"""

import hashlib
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from testlib.conda import PYTHON, install_from_conda
from testlib.requirements import CHECKOUT, cache_of_tests, find_program, require

_LOCK = CHECKOUT / "requirements" / "test.txt"
_NEWEST_GLIBC = 36
"""Of Debian 12, the oldest system on which this is tried."""
_CORE = (
    "processor\t: {}\nFeatures\t: fp asimd\nCPU implementer\t: 0x41\nCPU architecture: 8\n"
    "CPU variant\t: 0x0\nCPU part\t: 0xd08\nCPU revision\t: 3\n\n"
)
"""A Cortex-A72, as in a Raspberry Pi 4."""


def arm_python() -> Path:
    """A program that starts this Python; the first call for a lock downloads it."""
    require("qemu-user")
    digest = hashlib.sha256(_LOCK.read_bytes()).hexdigest()[:12]
    folder = cache_of_tests() / "aarch64"
    program = folder / f"python-{digest}"
    if not program.exists():
        shutil.rmtree(folder, ignore_errors=True)
        _unpack_libraries(folder / "apt", folder / "root")
        home = folder / "python"
        with_gil = f"python={PYTHON}=*_cp{PYTHON.replace('.', '')}"
        install_from_conda(home, "--platform=linux-aarch64", "--no-pyc", with_gil)
        python = home / f"bin/python{PYTHON}"
        _install_packages(home / f"lib/python{PYTHON}/site-packages")
        # ONNX Runtime crashes on the description of an x86 CPU. QEMU looks below `root` first.
        (folder / "root/proc").mkdir(exist_ok=True)
        cores = (_CORE.format(number) for number in range(os.cpu_count() or 1))
        (folder / "root/proc/cpuinfo").write_text("".join(cores))
        # With `-0`, `sys.executable` is this program, so tests can start further processes.
        qemu = shlex.join(
            [str(find_program("qemu-aarch64")), "-cpu", "cortex-a72", "-L", str(folder / "root")]
        )
        script = f"#!/bin/sh\nexport PYTHONHOME={shlex.quote(str(home))}\n"
        program.write_text(f'{script}exec {qemu} -0 "$0" {shlex.quote(str(python))} "$@"\n')
        program.chmod(0o755)
    return program


def _unpack_libraries(state: Path, root: Path) -> None:
    for name in ("lists/partial", "archives/partial"):
        (state / name).mkdir(parents=True)
    (state / "status").touch()
    options = {
        "APT::Architecture": "arm64",
        "APT::Architectures": "arm64",
        "Dir::State": state,
        "Dir::State::status": state / "status",
        "Dir::Cache": state,
    }
    apt = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in options.items())]
    subprocess.run([*apt, "update"], check=True)
    download = ["install", "-y", "--download-only", "--no-install-recommends"]
    subprocess.run([*apt, *download, "libstdc++6"], check=True)
    for package in (state / "archives").glob("*.deb"):
        subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
    shutil.rmtree(state)
    if not (root / "lib").exists():  # since Debian 13, no package has this link
        (root / "lib").symlink_to("usr/lib")


def _install_packages(target: Path) -> None:
    """A few packages have no wheel; they are plain Python, so this machine can build them."""
    platforms = ["manylinux2014", *(f"manylinux_2_{n}" for n in range(17, _NEWEST_GLIBC + 1))]
    argv = [
        *(sys.executable, "-m", "pip", "install", "-q", "--require-hashes", "--no-deps"),
        *(f"--python-version={PYTHON}", f"--target={target}", f"--requirement={_LOCK}"),
        *(f"--platform={each}_aarch64" for each in platforms),
    ]
    subprocess.run(argv, check=True)
