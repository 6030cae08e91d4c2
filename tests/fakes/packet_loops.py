"""Lets tests choose between the scanner's packet loops."""

from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch

import pytest

from kilocam.cameras.ingest.compiled_loop import LoopChoice, choose_loop

needs_compiled_loop = pytest.mark.skipif(
    choose_loop().scan_piece is None, reason=f"the scanner is {choose_loop().name}"
)


@contextmanager
def python_loop() -> Iterator[None]:
    """Scanners that are created in this block use the loop in Python."""
    with patch(
        "kilocam.cameras.ingest.packet_scanner.choose_loop", lambda: LoopChoice(None, "Python")
    ):
        yield


@pytest.fixture(
    scope="module",
    autouse=True,
    params=["python", pytest.param("compiled", marks=needs_compiled_loop)],
)
def each_loop(request: pytest.FixtureRequest) -> Iterator[None]:
    """A module that imports this fixture runs its tests once with each loop."""
    if request.param == "compiled":
        yield
    else:
        with python_loop():
            yield
