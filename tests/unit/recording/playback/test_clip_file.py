import asyncio
from types import SimpleNamespace
from typing import cast

import pytest

from kilocam.recording.playback import ClipFile, clip_file
from kilocam.recording.playback.clip_file import LARGEST_BYTES, ClipFileCache


class ClipFileMaker:
    """Makes files of a given size once the test sets `may`."""

    def __init__(self, size: int = 1) -> None:
        self._size = size
        self.may = asyncio.Event()
        self.count = 0

    async def make(self) -> ClipFile:
        self.count += 1
        await self.may.wait()
        return cast("ClipFile", SimpleNamespace(size=self._size))


@pytest.mark.asyncio
async def test_limits_unfinished_files() -> None:
    files, maker = ClipFileCache(), ClipFileMaker()
    asked = [asyncio.create_task(files.get(number, maker.make)) for number in range(4)]
    while maker.count < len(asked):
        await asyncio.sleep(0)
    assert await files.get("one more", maker.make) is None
    maker.may.set()
    assert all(await asyncio.gather(*asked))
    assert await files.get("one more", maker.make)
    await files.close()


@pytest.mark.asyncio
async def test_expiry_of_a_dropped_file_does_not_affect_its_successor(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(clip_file, "_EXPIRY_S", 0.05)
    files, large = ClipFileCache(), ClipFileMaker(LARGEST_BYTES)
    large.may.set()
    for name in ("first", "second", "third"):  # for which there is no room beside the others
        await files.get(name, large.make)
    over = asyncio.Event()
    asyncio.get_running_loop().call_later(0.05, over.set)
    again = ClipFileMaker()
    asked = [asyncio.create_task(files.get("first", again.make))]
    await over.wait()
    asked.append(asyncio.create_task(files.get("first", again.make)))
    await asyncio.sleep(0)
    again.may.set()
    assert all(await asyncio.gather(*asked))
    assert again.count == 1
    await files.close()
