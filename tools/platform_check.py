"""Checks whether Kilocam can run on this machine, before anything is downloaded.

Any Python from 3.6 on can run it. The embedded servers are compiled for 64-bit Linux with glibc
only.
"""

import os
import platform
import sys

PYTHON = (3, 14)
"""ONNX Runtime has no build for a later one."""
OLDEST_GLIBC = (2, 28)
MACHINES = ("x86_64", "aarch64")


def problem(system, machine, libc, python, pointer_bits):  # noqa: ANN001, ANN201 - any Python 3
    """The reason why a platform is not supported; empty if it is."""
    if system != "Linux":
        name = {"Darwin": "macOS"}.get(system, system)
        return f"Kilocam runs on Linux only, not on {name}: use a Linux machine or a virtual one"
    if machine not in MACHINES or pointer_bits != 64:
        return (
            "Kilocam needs a 64-bit system on x86-64 or ARM, this one is "
            f"{machine} with {pointer_bits} bits: install a 64-bit Linux"
        )
    name, _, version = libc.partition(" ")
    parts = [int(part) for part in version.split(".")[:2] if part.isdigit()]
    if name != "glibc" or tuple(parts) < OLDEST_GLIBC:
        return (
            f"Kilocam needs glibc {OLDEST_GLIBC[0]}.{OLDEST_GLIBC[1]} or newer, this system has "
            f"{libc.strip() or 'another C library'}: use Debian, Ubuntu or Fedora; Alpine has none"
        )
    if python[:2] != PYTHON:
        return (
            f"Kilocam needs Python 3.{PYTHON[1]}, '{sys.executable}' is "
            f"{python[0]}.{python[1]}: install it or set KILOCAM_PYTHON=/path/to/python3"
        )
    return ""


def _libc():  # noqa: ANN202
    try:
        return os.confstr("CS_GNU_LIBC_VERSION") or ""
    except (AttributeError, OSError, ValueError):
        return ""


if __name__ == "__main__":
    bits = 64 if sys.maxsize > 2**32 else 32
    found = problem(platform.system(), platform.machine(), _libc(), sys.version_info, bits)
    sys.exit("kilocam: " + found if found else 0)
