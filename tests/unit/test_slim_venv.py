"""A module is replaced only by a smaller one that loads."""

import os
import shutil
from pathlib import Path

import pytest
from blake3 import __file__ as blake3_file
from tools.slim_venv import remove_unused, strip_symbols

PADDING = 300_000


@pytest.mark.parametrize(("kept", "is_replaced"), [(f"-{PADDING}", True), ("100", False)])
def test_damaged_result_of_strip_is_discarded(tmp_path, monkeypatch, kept, is_replaced):
    module = Path(shutil.copy(next(Path(blake3_file).parent.glob("*.so")), tmp_path))
    code = module.read_bytes()
    module.write_bytes(code + bytes(PADDING))
    strip = tmp_path / "strip"
    strip.write_text(f'#!/bin/sh\nhead -c {kept} "$4" > "$3"\n')
    strip.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    strip_symbols(module)
    assert module.stat().st_size == len(code) + (0 if is_replaced else PADDING)
    assert set(tmp_path.iterdir()) == {module, strip}


def test_libraries_of_accelerators_stay(tmp_path):
    folder = tmp_path / "onnxruntime/capi"
    folder.mkdir(parents=True)
    for name in ("libonnxruntime.so.1.0", "libonnxruntime_providers_shared.so"):
        (folder / name).touch()
    remove_unused(tmp_path)
    assert [each.name for each in folder.iterdir()] == ["libonnxruntime_providers_shared.so"]
