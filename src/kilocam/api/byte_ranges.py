"""Byte ranges of files (RFC 9110 section 14); players need them to seek and to learn the length."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from kilocam.fleet.access import Problem, SizedBody

PATIENCE_S = 25.0
"""Proxies and players wait no longer for the first byte. Later requests find the finished file."""
_ONE_RANGE = re.compile(r"bytes=\s*(\d{0,18})-(\d{0,18})\s*", re.IGNORECASE)


@dataclass(frozen=True, slots=True, kw_only=True)
class FilePart:
    """The part of a `SizedBody` to send: bytes [start, end), status and headers."""

    status: int
    headers: dict[str, str]
    start: int
    end: int


async def wait_for_body(making: Callable[[], Awaitable[SizedBody | None]]) -> SizedBody | None:
    """The result of `making`; None if that takes too long."""
    try:
        async with asyncio.timeout(PATIENCE_S):
            return await making()
    except TimeoutError:
        return None


def choose_part(body: SizedBody, wanted: str, if_range: str | None) -> FilePart:
    """The part that the headers `Range` and `If-Range` request.

    It is the whole file if the range is not valid, if there are several, or the file has changed.

    Raises:
        Problem: 416, the range starts after the end of the file.
    """
    whole = _part(200, body, 0, body.size)
    found = _ONE_RANGE.fullmatch(wanted)
    if found is None or not any(found.groups()) or if_range not in {None, body.etag}:
        return whole
    first, last = found.groups()
    if not first:  # the last so many bytes
        start, end = max(0, body.size - int(last)), body.size
    else:
        start, end = int(first), min(body.size, int(last) + 1) if last else body.size
        if last and int(last) < int(first):
            return whole
    if start >= end:
        raise Problem(
            416,
            "no-such-range",
            f"the file has {body.size} bytes, and the range begins after them",
            headers={"Content-Range": f"bytes */{body.size}"},
        )
    return _part(206, body, start, end)


def _part(status: int, body: SizedBody, start: int, end: int) -> FilePart:
    headers = {"Accept-Ranges": "bytes", "Content-Length": str(end - start), "ETag": body.etag}
    if status == 206:
        headers["Content-Range"] = f"bytes {start}-{end - 1}/{body.size}"
    return FilePart(status=status, headers=headers, start=start, end=end)
