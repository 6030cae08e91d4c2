"""Parts of a site's upload reach one machine that records, whichever API server gets them."""

import asyncio
import contextlib
import errno
from pathlib import Path

import pytest
from tests.fakes.pieces import GATE, START_US, stretch
from tests.integration.recording.footage_server.test_machines import END_US, Machines, until

from kilocam.core import CameraKey
from kilocam.fleet import FleetConflict
from kilocam.fleet.site_cameras import SiteCameraNames
from kilocam.recording.log import Archive, FootageImporter, FormatError
from kilocam.run.installation.site_uploads import (
    LocalUploadForwarder,
    UploadForwarder,
    UploadReceiver,
)

pytestmark = pytest.mark.asyncio
NAMES = SiteCameraNames("default", "shop", ())


async def test_upload_through_two_servers_is_stored_once(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("kilocam.recording.log.maintain.footage_transfer.now_us", lambda: END_US)
    async with contextlib.AsyncExitStack() as stack:
        machines = Machines(tmp_path, stack)
        recorders = [await machines.start(name) for name in "ab"]
        for each in recorders:
            importer = FootageImporter(each.folder / "parcels", each.folder / "log", 86_400 * 10**6)
            each.server.upload = UploadReceiver(importer).answer
        pieces = await recorders[0].record(stretch(GATE))
        reader, other = await machines.reader(), await machines.reader("other maps")
        await until(lambda: not any(e.problem for r in (reader, other) for e in r.watcher.known))
        data = b"".join(
            await asyncio.to_thread(list, reader.archive.records(GATE, START_US, END_US))
        )
        first, second = (UploadForwarder(each.watcher.others) for each in (reader, other))

        async def send(server, at, part, size=len(data), names=NAMES) -> int:  # noqa: B008
            return await asyncio.to_thread(server.add, "default.shop/1", at, part, size, names)

        assert await send(first, 0, data[:100]) == 100
        assert await send(second, 100, data[100:]) == len(data)
        key = CameraKey("default", "shop-gate")
        stored = [
            list(Archive([e.folder / "log"]).pieces(key, START_US, END_US)) for e in recorders
        ]
        assert sorted(map(len, stored)) == [0, len(pieces)]

        with pytest.raises(FormatError):
            await send(first, 0, b"x" * 200, 200)
        with pytest.raises(FleetConflict):
            await send(first, 0, data, names=SiteCameraNames("default", "shop", ["shop-gate"]))
        with pytest.raises(OSError, match="no room") as refused:
            await send(first, 0, b"x", 2**50)
        assert refused.value.errno == errno.ENOSPC
        with pytest.raises(OSError, match="role recorder"):
            await send(UploadForwarder(list), 0, data)


async def test_api_processes_of_one_machine_share_one_importer(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("kilocam.recording.log.maintain.footage_transfer.now_us", lambda: END_US)
    async with contextlib.AsyncExitStack() as stack:
        machine = await Machines(tmp_path, stack).start("a")
        pieces = await machine.record(stretch(GATE))
        archive, socket = Archive([machine.folder / "log"]), tmp_path / "uploads.sock"
        data = b"".join(archive.records(GATE, START_US, END_US))
        importer = FootageImporter(tmp_path / "parcels", machine.folder / "log", 86_400 * 10**6)
        server = await UploadReceiver(importer).listen(socket)
        stack.push_async_callback(server.close)

        async def send(at, part, size=len(data)) -> int:  # noqa: B008
            add = LocalUploadForwarder(socket).add
            return await asyncio.to_thread(add, "default.shop/1", at, part, size, NAMES)

        assert await send(0, data[:100]) == 100
        assert await send(100, data[100:]) == len(data)
        assert await send(100, data[100:]) == len(data)  # the sender missed the answer
        stored = Archive([machine.folder / "log"]).pieces(
            CameraKey("default", "shop-gate"), START_US, END_US
        )
        assert len(list(stored)) == len(pieces)
        with pytest.raises(FormatError):
            await send(0, b"x" * 200, 200)
        await server.close()
        with pytest.raises((ConnectionRefusedError, FileNotFoundError)):
            await send(0, data)
