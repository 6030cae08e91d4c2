"""When a compiled module is used."""

import sys
import zlib
from pathlib import Path
from types import ModuleType

import pytest

from kilocam.core.compiled import COMPILED_VARIABLE, load_compiled
from kilocam.core.settings import Settings

NAME = "kilocam.core._example"


@pytest.fixture
def source(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The source of a module that is built."""
    path = tmp_path / "_example.c"
    path.write_bytes(b"int one;")
    module = ModuleType(NAME)
    vars(module).update(
        __file__=str(tmp_path / "_example.abi3.so"), SOURCE_CRC=zlib.crc32(path.read_bytes())
    )
    monkeypatch.setitem(sys.modules, NAME, module)
    monkeypatch.delenv(COMPILED_VARIABLE, raising=False)
    return path


def test_module_of_this_source_is_used(source: Path) -> None:
    assert load_compiled(NAME) == (sys.modules[NAME], "compiled")


def test_module_of_other_source_is_not_used(source: Path) -> None:
    source.write_bytes(b"int two;")
    assert load_compiled(NAME).module is None
    assert "out of date" in load_compiled(NAME).name


def test_missing_module_is_no_error(source: Path) -> None:
    assert load_compiled(f"{NAME}_too").module is None
    assert "not built" in load_compiled(f"{NAME}_too").name


def test_variable_switches_modules_off(source: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(COMPILED_VARIABLE, "off")
    assert load_compiled(NAME).module is None
    assert COMPILED_VARIABLE in load_compiled(NAME).name
    Settings()  # accepts the name, although it is no setting


@pytest.mark.parametrize(
    ("choice", "is_used"),
    [("off:example", False), ("off:luma,example", False), ("off:luma", True), ("example", True)],
)
def test_variable_switches_single_modules_off(
    source: Path, monkeypatch: pytest.MonkeyPatch, choice: str, is_used: bool
) -> None:
    monkeypatch.setenv(COMPILED_VARIABLE, choice)
    assert (load_compiled(NAME).module is not None) == is_used


def test_checksum_covers_the_shared_header(source: Path) -> None:
    source.write_bytes(text := b'#include "../core/compiled.h"')
    vars(sys.modules[NAME])["SOURCE_CRC"] = zlib.crc32(text)
    assert "out of date" in load_compiled(NAME).name
