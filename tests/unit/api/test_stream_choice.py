"""The data saver converts only streams that it would make smaller."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from kilocam.core import CameraKey, Span
from kilocam.events.visibility.stream_choice import (
    StreamChooser,
    StreamFigures,
    StreamReport,
    StreamRequest,
)
from kilocam.recording.playback import ViewOptions

LOW, MASKED = ViewOptions(low=True), ViewOptions(low=True, hidden=("people",))


@pytest.mark.asyncio
@pytest.mark.parametrize("span", [None, Span(start_us=0, end_us=10**8)])
@pytest.mark.parametrize(
    ("codec", "kbit_s", "asked", "shown"),
    [
        ("h264", 100, {}, ViewOptions()),
        ("h265", 100, {"takes_h265": True}, ViewOptions(codecs=frozenset({"h265"}))),
        ("h265", 100, {}, LOW),
        ("h264", 900, {}, LOW),
        ("h264", 0, {}, LOW),
        ("h264", 100, {"stream": "main"}, LOW),
        ("h264", 100, {"view": MASKED}, MASKED),
    ],
)
async def test_stream_with_a_low_bit_rate_is_not_converted(span, codec, kbit_s, asked, shown):
    source, key = AsyncMock(), CameraKey("default", "gate")
    source.figures.return_value = {}
    source.footage.return_value = SimpleNamespace(ranges=(span,))
    main = StreamFigures(codec=codec, bytes_per_s=kbit_s * 125)
    source.report.return_value = StreamReport(main=main, sub=StreamFigures())
    request = StreamRequest(key=key, span=span, **{"view": LOW, "stream": "auto", **asked})
    assert await StreamChooser(source, source, source).choose(request) == (key, shown)
