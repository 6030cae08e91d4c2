"""The steps of `./test` that get programs and models, and its report of the missing ones.

No step fails because something cannot be had: the tests that need it are skipped.
"""

import argparse
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from testlib.requirements import (
    FROM_SETUP,
    FULL_MODELS,
    LARGE_MODELS,
    REQUIREMENTS,
    Requirement,
    cache_of_tests,
    find_model_copies,
    is_present,
)
from tools.face_model_copy import copy_face_models

_DOWNLOAD_SIZES = {"plain": "0.4 GB", "all": "2.5 GB", "full": "6 GB"}
_VENV = Path(sys.prefix)
_SERVICE_POLICY = Path("/usr/sbin/policy-rc.d")


def _list_requirements(extent: str) -> list[str]:
    """The names of all that `./test` gets for an extent: quick, plain, all or full."""
    if extent == "quick":
        return []
    if extent == "plain":
        return list(FROM_SETUP)
    return [
        name
        for name, each in REQUIREMENTS.items()
        if extent == "full" or not (each.is_only_for_full or name in FULL_MODELS)
    ]


def _find_missing(extent: str) -> dict[str, Requirement]:
    return {name: REQUIREMENTS[name] for name in _list_requirements(extent) if not is_present(name)}


def _may_use_apt() -> bool:
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def _find_conda() -> str | None:
    return next(filter(None, map(shutil.which, ("micromamba", "mamba", "conda"))), None)


def describe_plan(extent: str) -> str:
    """What `./test` is about to install and download; empty if this machine has everything."""
    missing = _find_missing(extent)
    steps = []
    if not (_VENV / "bin" / "pytest").exists():
        npm = "" if extent == "quick" else ", and the web UI's packages from npm"
        steps.append(f"the Python packages of requirements/test.txt into .venv{npm}")
    if _may_use_apt() and (debian := [each.debian for each in missing.values() if each.debian]):
        steps.append(f"on this system, with apt-get: {' '.join(debian)}")
    if _find_conda() and (conda := [each.conda for each in missing.values() if each.conda]):
        steps.append(f"from conda-forge into .venv: {' '.join(conda)}")
    if cached := [name for name, each in missing.items() if each.command.startswith("./test")]:
        size = f"about {_DOWNLOAD_SIZES[extent]}"
        steps.append(f"into {cache_of_tests()}, {size} if it is empty: {' '.join(cached)}")
    if not steps:
        return ""
    other = [] if extent == "quick" else ["./test --quick needs only the Python packages."]
    return "\n".join(["./test installs and downloads:", *(f"  - {each}" for each in steps), *other])


def install_programs(extent: str) -> None:
    """Install Debian's packages if this is root, and those of conda-forge into `.venv`."""
    missing = _find_missing(extent)
    groups = [each.debian.split() for each in missing.values() if each.debian]
    if groups and _may_use_apt():
        _install_from_apt(groups)
    if conda := _find_conda():
        for name, each in missing.items():
            if each.conda:
                _install_from_conda(conda, _VENV / "programs" / name, each.conda, each.programs)


def _install_from_apt(groups: list[list[str]]) -> None:
    packages = [package for group in groups for package in group]
    print("installing system packages for the tests:", *packages, file=sys.stderr)
    install = ("apt-get", "install", "-y", "-qq", "--no-install-recommends")
    _run("apt-get", "update", "-qq")
    with _without_services():
        if not _run(*install, *packages):  # Ubuntu lacks some of them
            for group in groups:
                _run(*install, *group)
        if "glewlwyd" in packages:  # at the next boot it would listen with a well-known password
            _run("update-rc.d", "glewlwyd", "disable")


@contextmanager
def _without_services() -> Iterator[None]:
    """The tests start the proxies themselves; they must not run as services of this machine."""
    if _SERVICE_POLICY.exists():
        yield
        return
    _SERVICE_POLICY.write_text("#!/bin/sh\nexit 101\n")
    _SERVICE_POLICY.chmod(0o755)
    try:
        yield
    finally:
        _SERVICE_POLICY.unlink()


def _install_from_conda(conda: str, prefix: Path, package: str, programs: tuple[str, ...]) -> None:
    print(f"installing {package} for the tests", file=sys.stderr)
    channel = ("--override-channels", "--channel", "conda-forge")
    if _run(conda, "create", "--quiet", "--yes", "--prefix", prefix, *channel, package):
        for program in programs:
            link = _VENV / "bin" / program
            link.unlink(missing_ok=True)
            link.symlink_to(prefix / "bin" / program)


def install_models(extent: str) -> None:
    """Fill the cache of the tests. Files in the folder `KILOCAM_TEST_MODELS` replace downloads."""
    kilocam, cache = _VENV / "bin" / "kilocam", cache_of_tests()
    for model, copy in find_model_copies().items():
        if _should_install(model, copy):
            _run(kilocam, "models", "add", model, "--from", copy.parent, "--cache", cache)
    subprocess.run([kilocam, "setup", "--cache", cache], stdout=sys.stderr, check=False)
    if extent == "plain":
        return
    # Most tests must not see the large models (testlib/large_models.py).
    for model in LARGE_MODELS + FULL_MODELS * (extent == "full"):
        _run(kilocam, "models", "add", model, "--cache", cache / "large")
    if not is_present("faces"):
        folder = os.environ.get("KILOCAM_TEST_MODELS", "")
        with tempfile.TemporaryDirectory() as copies:
            if folder and (detector := Path(folder, "yunet_n_dynamic.onnx")).is_file():
                copy_face_models(detector, Path(copies))
            _run(kilocam, "models", "add", "faces", "--from", copies, "--cache", cache / "large")


def _should_install(model: str, copy: Path) -> bool:
    """Whether the cache lacks the model, or has another export while `copy` is the makers' file."""
    from kilocam.analysis.model_catalogue.entries import CATALOGUE  # installed only by now

    manifest = cache_of_tests() / "models" / f"{model}.json"
    if not manifest.exists():
        return True
    entry = CATALOGUE[model]
    is_makers = hashlib.sha256(copy.read_bytes()).hexdigest() == entry.files[0].sha256
    return is_makers and json.loads(manifest.read_text())["version"] != entry.version


def _run(*argv: str | Path) -> bool:
    env = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    return subprocess.run(argv, env=env, stdout=subprocess.DEVNULL, check=False).returncode == 0


def describe_missing(lines: str) -> str:
    """Sum up the lines that `pytest --missing-file` wrote; empty if nothing was missing."""
    counts = sum((Counter(json.loads(line)) for line in lines.splitlines()), Counter[str]())
    if not counts:
        return ""
    width = max(map(len, counts))
    rows = [
        f"  {name:{width}} {count:4} skipped   {REQUIREMENTS[name].remedy}"
        for name, count in sorted(counts.items())
    ]
    if any(REQUIREMENTS[name].debian for name in counts):
        rows.append("The packages are Debian's. Other systems have them under similar names.")
    return "\n".join(["Tests were skipped, because these programs or models are missing:", *rows])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    steps = parser.add_subparsers(dest="step", required=True)
    for step in ("plan", "programs", "models"):
        steps.add_parser(step).add_argument("extent", choices=("quick", *_DOWNLOAD_SIZES))
    report = steps.add_parser("report")
    report.add_argument("file", type=Path)
    report.add_argument("--quiet", action="store_true", help="say nothing if nothing was missing")
    given = parser.parse_args()
    if given.step == "plan":
        if text := describe_plan(given.extent):
            print(text, file=sys.stderr)
    elif given.step == "programs":
        install_programs(given.extent)
    elif given.step == "models":
        install_models(given.extent)
    elif text := describe_missing(given.file.read_text()):
        print(text)
    elif not given.quiet:
        print("No test was skipped for a missing program or model.")


if __name__ == "__main__":
    main()
