"""`./start` takes the distribution's Python in place of one that was built without optimisation."""

import pytest
from tools.choose_python import is_optimised, is_usable


@pytest.mark.parametrize(
    ("prefix", "options", "expected"),
    [
        ("/usr", "'--enable-shared' '--prefix=/usr'", True),
        ("/usr/local", "'--enable-optimizations' '--with-lto'", True),
        ("/home/a/.pyenv/versions/3.11.7", "'--enable-shared'", False),
    ],
)
def test_optimised_builds_are_recognised(prefix, options, expected):
    assert is_optimised(prefix, options) is expected


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("exit 0", True),
        ('[ "$1" = -c ]', False),  # too old or too new
        ('[ "$1" != -c ]', False),  # no venv or no headers
    ],
)
def test_a_python_must_pass_both_checks(tmp_path, script, expected):
    python = tmp_path / "python3"
    python.write_text(f"#!/bin/sh\n{script}\n")
    python.chmod(0o755)
    assert is_usable(str(python)) is expected


def test_a_missing_python_is_not_usable(tmp_path):
    assert not is_usable(str(tmp_path / "python3"))
