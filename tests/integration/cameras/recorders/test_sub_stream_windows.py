"""Windows and sound of cameras with two streams, from stored footage."""

import asyncio
import json
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.footage import FootageSpec, store_footage
from tests.fakes.pieces import GATE, YARD, piece, session

from kilocam.analysis.analyst.archive_footage import ArchiveSound
from kilocam.cameras.recorders.window_publisher import WindowPublisher
from kilocam.cameras.recorders.window_selector import WindowSelector
from kilocam.core import GopRef, now_us
from kilocam.recording.log import Archive, LogPosition, LogWriter
from kilocam.recording.types.sub_streams import sub_stream_key

pytestmark = pytest.mark.asyncio
S = 1_000_000


class Queue:
    """Takes the windows of a replay, and notes those that were selected during recording."""

    def __init__(self) -> None:
        self.selector = WindowSelector()
        self.live: list[tuple[GopRef, LogPosition]] = []
        self.sent: list[GopRef] = []

    def announce(self, ref: GopRef, position: LogPosition) -> None:
        self.live += [(each, position) for each in self.selector.select(ref)]

    async def wait_connected(self, _: float) -> None:
        pass

    async def send(self, _subject: str, message, **_: object) -> None:
        self.sent += [replace(ref, durable=False) for ref in message.refs]


async def test_replay_chooses_the_same_streams_as_recording_did(tmp_path: Path) -> None:
    queue, start_us = Queue(), now_us() - 60 * S
    writer = LogWriter([tmp_path / "log"], "r", gops=queue)
    writer.start()
    for key in (GATE, sub_stream_key(GATE)):
        writer.open_session(session(key, epoch=writer.epoch))
    for second in (each for each in range(40) if each % 2 == 0 or not 20 < each < 30):
        key = sub_stream_key(GATE) if second % 2 else GATE
        writer.append(piece(key, wall_us=start_us + second * S, keyed=True))
    (tmp_path / "mark").write_text(json.dumps({"sequence": queue.live[4][1].sequence}))
    publisher = WindowPublisher(queue, "r", [tmp_path / "log"], tmp_path / "mark")
    running = asyncio.create_task(publisher.run(writer))
    try:
        async with asyncio.timeout(60):
            while publisher.behind:
                await asyncio.sleep(0.01)
    finally:
        running.cancel()
        await asyncio.wait([running])
        await asyncio.to_thread(writer.close)
    assert queue.sent == [ref for ref, _ in queue.live[5:]]
    assert {ref.codec for ref in queue.sent} == {"h264", "h264/sub"}


async def test_sound_is_read_from_the_stream_that_has_it(tmp_path: Path) -> None:
    with_sound = {GATE: True, sub_stream_key(GATE): True, YARD: False, sub_stream_key(YARD): True}
    specs = [
        FootageSpec(key=key, start_us=now_us(), seconds=2, loop_s=2, sound=sound)
        for key, sound in with_sound.items()
    ]
    store_footage(tmp_path, *specs)
    sound, start_us = ArchiveSound(Archive([tmp_path])), specs[0].start_us
    for key, name in ((GATE, "gate"), (YARD, "yard.sub")):
        assert {each.camera for each, _ in await sound.read(key, start_us, start_us + S)} == {name}
