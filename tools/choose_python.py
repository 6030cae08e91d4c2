"""Prints the Python that the installation uses if `KILOCAM_PYTHON` names none.

It is the one that runs this file, unless that was built without optimisation, as pyenv does it.
The distribution's own Python runs the same code in about 70 % of the time.
Any Python from 3.6 on can run this file.
"""

import subprocess
import sys
import sysconfig
from pathlib import Path

SYSTEM_PYTHON = "/usr/bin/python3.14"
_HAS_VENV_AND_HEADERS = (
    "import ensurepip, os, sysconfig; os.stat(sysconfig.get_path('include') + '/Python.h')"
)


def is_optimised(prefix, configure_options):  # noqa: ANN001, ANN201 - any Python 3
    """Whether a Python was built with profile-guided optimisation.

    Distributions do that, but Debian's Python reports the options of another build.
    """
    return prefix == "/usr" or "--enable-optimizations" in configure_options


def is_usable(python):  # noqa: ANN001, ANN201
    """Whether Kilocam and its compiled modules can be installed with this Python."""
    platform_check = str(Path(__file__).with_name("platform_check.py"))
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    try:
        return all(
            subprocess.call([python, *arguments], **quiet) == 0
            for arguments in ([platform_check], ["-c", _HAS_VENV_AND_HEADERS])
        )
    except OSError:
        return False


if __name__ == "__main__":
    options = sysconfig.get_config_var("CONFIG_ARGS") or ""
    stays = is_optimised(sys.base_prefix, options) or not is_usable(SYSTEM_PYTHON)
    sys.stdout.write((sys.executable if stays else SYSTEM_PYTHON) + "\n")
