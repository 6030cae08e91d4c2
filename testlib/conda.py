"""Programs from conda-forge, each set in a folder of its own."""

import subprocess
from pathlib import Path

from testlib.requirements import CHECKOUT, require

PYTHON = (CHECKOUT / ".python-version").read_text().strip()


def install_from_conda(prefix: Path, *arguments: str) -> None:
    """Make a new environment; the arguments are packages and options of `micromamba create`."""
    require("micromamba")
    options = ["--quiet", "--yes", "--override-channels", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *options, "--prefix", prefix, *arguments], check=True)
