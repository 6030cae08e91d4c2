"""Snapshot addresses whose answers bend HTTP."""

from collections import deque

import pytest
from tests.fakes.snapshot_camera import SnapshotCamera, numbered_pictures

from kilocam.cameras.ingest import ConnectFailed, TcpDialler
from kilocam.cameras.ingest.any_camera import open_camera


def odd_answer(kind: str, picture: bytes) -> bytes:
    size = len(picture)
    rest = {
        "long": b"Content-Length: %d\r\n\r\n" % (size + 48),
        "short": b"Content-Length: %d\r\n\r\n" % (size - 48),
        "blank": b"Content-Length : %d\r\nno header\r\n\r\n" % size,
        "twice": b"Content-Length: 0\r\nContent-Length: %d\r\n\r\n" % size,
        "late": b"Content-Length: %d\n\n" % size,
        "none": b"\r\n",
        "chunked": b"Transfer-Encoding: chunked\r\n\r\n%x\r\n" % size,
    }[kind]
    status = b"\r\n\r\n" * (kind == "late") + b"HTTP/1.1 200 OK\r\n"
    return status + rest + picture + b"\r\n0\r\n\r\n" * (kind == "chunked")


@pytest.mark.asyncio
@pytest.mark.parametrize("keeps_connections", [True, False])
@pytest.mark.parametrize("kind", ["long", "short", "blank", "twice", "late", "none", "chunked"])
async def test_whole_picture_is_taken(kind: str, keeps_connections: bool) -> None:
    pictures = numbered_pictures()[:2]
    faults = deque(odd_answer(kind, each) for each in pictures)
    async with SnapshotCamera("", keeps_connections, faults).serving() as camera:
        connected = await open_camera(camera.url(), TcpDialler(), None)
        assert (connected.rest, await connected.connection.fetch()) == pictures
        connected.connection.close()


@pytest.mark.asyncio
async def test_picture_that_breaks_off_is_refused() -> None:
    faults = deque([odd_answer("long", numbered_pictures()[0])[:-9]])
    async with SnapshotCamera("", False, faults).serving() as camera:
        with pytest.raises(ConnectFailed, match="incomplete"):
            await open_camera(camera.url("/a#fps=1"), TcpDialler(), None)
