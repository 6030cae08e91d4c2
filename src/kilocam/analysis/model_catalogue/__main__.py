"""Adds one model; a large one with the CPU time and the disk time that other processes leave.

    python -m kilocam.analysis.model_catalogue NAME FOLDER

After a failure, the output is its reason.
"""

import os
import sys
from contextlib import suppress
from pathlib import Path

import psutil

from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.model_catalogue.installer import ModelInstaller


def main(name: str, directory: str) -> int:
    """Returns the exit status."""
    if CATALOGUE[name].is_large:
        os.nice(19)
        with suppress(OSError, psutil.Error):  # some sandboxes lack the system call
            psutil.Process().ionice(psutil.IOPRIO_CLASS_IDLE)
    try:
        ModelInstaller(CATALOGUE[name], Path(directory)).add()
    except SetupError as error:
        sys.stdout.write(str(error))
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
