"""`./start` names the reason in one line where Kilocam cannot run."""

import pytest
from tools.platform_check import problem


def test_supported_platforms_pass():
    for machine in ("x86_64", "aarch64"):
        assert not problem("Linux", machine, "glibc 2.28", (3, 14, 0), 64)


@pytest.mark.parametrize(
    ("system", "machine", "libc", "python", "bits", "word"),
    [
        ("Darwin", "arm64", "", (3, 14, 0), 64, "macOS"),
        ("Windows", "AMD64", "", (3, 14, 0), 64, "Windows"),
        ("Linux", "x86_64", "", (3, 14, 0), 64, "Alpine"),
        ("Linux", "x86_64", "glibc 2.17", (3, 14, 0), 64, "glibc 2.28"),
        ("Linux", "armv7l", "glibc 2.36", (3, 14, 0), 32, "64-bit"),
        ("Linux", "aarch64", "glibc 2.36", (3, 14, 0), 32, "64-bit"),
        ("Linux", "x86_64", "glibc 2.36", (3, 15, 0), 64, "Python 3.14"),
        ("Linux", "x86_64", "glibc 2.36", (3, 13, 2), 64, "KILOCAM_PYTHON"),
    ],
)
def test_unsupported_platforms_are_named(system, machine, libc, python, bits, word):
    found = problem(system, machine, libc, python, bits)
    assert word in found
    assert "\n" not in found
