"""Saving and loading of activity thresholds."""

import logging
from pathlib import Path

import pytest

from kilocam.analysis.scheduling.learned_thresholds import load_thresholds, save_thresholds
from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.core import CameraKey

GATE, YARD = CameraKey("default", "gate"), CameraKey("other", "yard")
LEARNT = {
    GATE: ActivityBaseline(levels=(7.25, 8.5), onsets=(3.5,)),
    YARD: ActivityBaseline(active=True),
}


def test_saved_thresholds_are_loaded(tmp_path: Path) -> None:
    file = tmp_path / "quiet.json"
    assert load_thresholds(file) == {}
    save_thresholds(file, LEARNT)
    assert load_thresholds(file) == LEARNT


@pytest.mark.parametrize(
    "content",
    ["", "{", "[1]", "null", '{"gate": [true, [1], []]}', '{"a/b/c": [true, [1], []]}',
     '{"a/b": 3}', '{"a/b": [true, ["x"], []]}', '{"a/b": [1, [1], []]}', '{"a/b": [true, {}, []]}',
     '{"a/b": [true, [NaN], []]}', '{"a/b": [true, [1], [NaN]]}', '{"a/b": [true]}',
     '{"a/b": [true, [1]]}',  # of a release that measured otherwise
     '{"a/b": [true, [], [1' + "0" * 400 + "]]}", "[" * 100_000],
)  # fmt: skip
def test_damaged_threshold_file_is_ignored_with_a_warning(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, content: str
) -> None:
    file = tmp_path / "quiet.json"
    file.write_text(content)
    with caplog.at_level(logging.WARNING):
        assert load_thresholds(file) == {}
    assert "quiet.json" in caplog.text


def test_unwritable_threshold_file_is_ignored(tmp_path: Path) -> None:
    save_thresholds(tmp_path / "gone" / "quiet.json", LEARNT)
    assert load_thresholds(tmp_path / "gone" / "quiet.json") == {}
