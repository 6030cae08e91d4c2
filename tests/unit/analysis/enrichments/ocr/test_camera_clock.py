"""The clock in a camera's picture is no text."""

import pytest

from kilocam.analysis.enrichments.ocr.camera_clock import remove_clock
from kilocam.analysis.enrichments.ocr.types import TextLine
from kilocam.core import parse_time


@pytest.mark.parametrize(
    ("y", "texts", "kept"),
    [
        (0.02, ["2026-03-14 09:26:53"], []),
        (0.02, ["03-14-2026 Sat 09:26:53 AM"], []),
        (0.94, ["2026/03/1409:26.53"], []),
        (0.94, ["14.03.2026 09:26:53 Front door"], ["Front door"]),
        (0.02, ["2026年03月14日 星期六 09:26:53"], []),
        (0.02, ["01/01/2000", "Sat", "00:04:10", "B 42"], ["B 42"]),
        (0.02, ["15/03/2026"], []),
        (0.02, ["Sale ends 30.04.2026", "Open Sat 08:00-18:00", "030.12.34.56"], None),
        (
            0.02,
            ["Mar 14, 2026 9:26:53 AM", "14-Mar-2026 09:26:53 CET", "03/14/26 09:26:53 PST"],
            [],
        ),
        (0.94, ["Sat Mar 14 09:26:53 2026", "Samstag 14.03.2026 09:26:53"], []),
        (0.94, ["2000-01-0100:03", "March 14, 2026 9:26 AM"], []),
        (0.94, ["Concert 30.04.2026 20:00", "May 1, 08:00-18:00"], None),
        (0.5, ["2026-03-14 09:26:53"], None),
    ],
)
def test_clock_at_the_edge_is_removed(y: float, texts: list[str], kept: list[str] | None) -> None:
    lines = [TextLine(text=text, box=(0.1, y, 0.3, 0.04), score=0.9) for text in texts]
    left = remove_clock(lines, parse_time("2026-03-14T09:26:53Z"))
    assert [line.text for line in left] == (texts if kept is None else kept)


@pytest.mark.parametrize("text", ["0:04", "26:53 PM", ":53", "53"])
def test_seconds_in_a_changed_region_are_removed(text: str) -> None:
    line = TextLine(text=text, box=(0.3, 0.02, 0.05, 0.04), score=0.9)
    assert remove_clock([line], 0, (0.295, 0.0, 0.1, 0.1)) == []
    assert remove_clock([line], 0, (0.26, 0.0, 0.14, 0.1)) == [line]
