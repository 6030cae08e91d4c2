"""Byte ranges of files."""

import asyncio
from collections.abc import AsyncGenerator

import pytest

from kilocam.api import byte_ranges
from kilocam.api.byte_ranges import choose_part, wait_for_body
from kilocam.fleet.access import Problem, SizedBody


async def read(start: int, end: int) -> AsyncGenerator[bytes]:
    yield bytes(end - start)


BODY = SizedBody(size=1000, etag='"one"', read=read)


@pytest.mark.parametrize(
    ("wanted", "start", "end"),
    [
        ("bytes=0-1", 0, 2),
        ("bytes=0-", 0, 1000),
        ("Bytes=990-5000", 990, 1000),
        ("bytes=-10", 990, 1000),
        ("bytes=-5000", 0, 1000),
    ],
)
def test_range_has_the_length_of_the_whole_file(wanted: str, start: int, end: int) -> None:
    part = choose_part(BODY, wanted, None)
    assert (part.status, part.start, part.end) == (206, start, end)
    assert part.headers["Content-Range"] == f"bytes {start}-{end - 1}/1000"
    assert part.headers["Content-Length"] == str(end - start)


@pytest.mark.parametrize(
    "wanted",
    ["bytes=0-1,5-6", "items=0-1", "bytes=-", "bytes=5-2", "bytes=a-b", f"bytes={'9' * 5000}-"],
)
def test_invalid_or_multiple_ranges_get_the_whole_file(wanted: str) -> None:
    part = choose_part(BODY, wanted, None)
    assert (part.status, part.start, part.end) == (200, 0, 1000)
    assert "Content-Range" not in part.headers


def test_range_of_a_changed_file_gets_the_whole_file() -> None:
    assert choose_part(BODY, "bytes=5-", '"one"').status == 206
    assert choose_part(BODY, "bytes=5-", '"two"').status == 200


@pytest.mark.parametrize("wanted", ["bytes=1000-", "bytes=-0"])
def test_range_after_the_end_is_refused(wanted: str) -> None:
    with pytest.raises(Problem) as refused:
        choose_part(BODY, wanted, None)
    assert refused.value.status == 416
    assert refused.value.headers["Content-Range"] == "bytes */1000"


@pytest.mark.asyncio
async def test_wait_for_a_file_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(byte_ranges, "PATIENCE_S", 0.0)

    async def never() -> SizedBody | None:
        await asyncio.Event().wait()
        return BODY

    assert await wait_for_body(never) is None
