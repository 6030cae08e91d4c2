import asyncio
import threading
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from contextlib import aclosing
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest
from testlib.footage import GATE, FootageSpec
from tests.fakes.media_samples import check_decodes, probe_frames, probe_packets
from tests.fakes.playable_log import PlayableLog, at, store_playable_log
from tests.fakes.source_buffer import SourceBuffer

from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.recording.log import Archive
from kilocam.recording.playback import (
    FootageCache,
    LiveBroadcaster,
    LiveFragment,
    LiveInit,
    LiveMessage,
    NotPlayable,
    PlaybackError,
)
from kilocam.recording.playback import live_broadcaster as live_module
from kilocam.recording.playback.live_fragments import ViewerFormat, WebRtcPackager
from kilocam.recording.playback.live_muxer import LiveFormats, LiveSamples
from kilocam.recording.playback.playable_tracks import AUDIO_TRACK_ID, VIDEO_TRACK_ID

Pieces = Sequence[tuple[CameraSession, Piece]]


class ManualLiveSource:
    """A live source that sends pieces when the test calls `send`."""

    def __init__(self, pieces: Pieces) -> None:
        self._pieces = pieces
        self._allowed = asyncio.Semaphore(0)
        self.followers = 0

    def send(self, count: int) -> None:
        for _ in range(count):
            self._allowed.release()

    async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        assert key == GATE
        self.followers += 1
        try:
            for pair in self._pieces:
                await self._allowed.acquire()
                yield pair
        finally:
            self.followers -= 1


def pieces_of(stored: PlayableLog, from_s: float, to_s: float) -> Pieces:
    return list(stored.archive.pieces(GATE, at(from_s), at(to_s), exact=True))


async def read_all(messages: AsyncIterator[LiveMessage]) -> list[LiveMessage]:
    return [message async for message in messages]


async def until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(10):
        while not condition():
            await asyncio.sleep(0.005)


def write(file: Path, messages: Sequence[LiveMessage]) -> Path:
    file.write_bytes(b"".join(message.data for message in messages))
    return file


@pytest.mark.asyncio
async def test_live_video_begins_at_a_key_frame_and_follows_each_piece(
    plain: PlayableLog, tmp_path: Path
) -> None:
    pieces = pieces_of(plain, 4.6, 12)
    feed = ManualLiveSource(pieces)
    async with LiveBroadcaster(feed, plain.library.sync) as live:
        feed.send(len(pieces))
        messages = await read_all(live.watch(GATE))

    init, first = messages[:2]
    assert isinstance(init, LiveInit)
    assert init.mime.startswith('video/mp4; codecs="avc1.')
    assert init.mime.endswith('mp4a.40.2"')
    assert isinstance(first, LiveFragment)
    assert first.key
    assert all(isinstance(message, LiveFragment) for message in messages[1:])
    file = write(tmp_path / "a.mp4", messages)
    sent = [s for s in plain.truth.shots if at(6) < s.wall_us < at(12)]
    packets = probe_packets(file)
    assert abs(len(packets) - len(sent)) <= 5
    assert [p.pts for p in packets] == [9_000 * n for n in range(len(packets))]
    check_decodes(file)


@pytest.mark.asyncio
async def test_sound_and_pictures_are_in_sync(plain: PlayableLog, tmp_path: Path) -> None:
    pieces = pieces_of(plain, 4, 12)
    feed = ManualLiveSource(pieces)
    async with LiveBroadcaster(feed, plain.library.sync) as live:
        feed.send(len(pieces))
        file = write(tmp_path / "a.mp4", await read_all(live.watch(GATE)))

    first = next(s.wall_us for s in plain.truth.shots if s.key and s.wall_us > at(4))
    heard = [(us - first) / 1e6 for us, _ in plain.truth.sounds]
    for packet in probe_packets(file, "a:0"):
        assert min(abs(packet.pts / 48_000 - wanted) for wanted in heard) < 0.001


@pytest.mark.asyncio
async def test_a_new_picture_size_begins_with_a_new_init_segment(
    troubled: PlayableLog, tmp_path: Path
) -> None:
    pieces = pieces_of(troubled, 17, 29)
    feed = ManualLiveSource(pieces)
    async with LiveBroadcaster(feed, troubled.library.sync) as live:
        feed.send(len(pieces))
        messages = await read_all(live.watch(GATE))

    inits = [n for n, message in enumerate(messages) if isinstance(message, LiveInit)]
    assert len(inits) == 2
    after = messages[inits[1] + 1]
    assert isinstance(after, LiveFragment)
    assert after.key
    for number, part in enumerate((messages[: inits[1]], messages[inits[1] :])):
        file = write(tmp_path / f"{number}.mp4", part)
        check_decodes(file)
        assert {f["width"] for f in probe_frames(file)} == {(320, 480)[number]}


@pytest.mark.asyncio
async def test_viewers_share_one_source_and_start_with_the_current_gop(
    plain: PlayableLog,
) -> None:
    pieces = pieces_of(plain, 4, 12)
    feed = ManualLiveSource(pieces)
    async with (
        LiveBroadcaster(feed, plain.library.sync) as live,
        aclosing(live.watch(GATE)) as first,
    ):
        feed.send(7)
        early = [await anext(first) for _ in range(5)]
        async with aclosing(live.watch(GATE)) as second:
            assert await anext(second) == early[0]
            joined = await anext(second)
            assert isinstance(joined, LiveFragment)
            assert joined.key
            assert feed.followers == 1
    assert feed.followers == 0


@pytest.mark.asyncio
async def test_first_gop_of_a_viewer_is_packaged_in_a_thread(
    plain: PlayableLog, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads: set[int] = set()

    class Noted(WebRtcPackager):
        def push(self, message: LiveFormats | LiveSamples) -> list[LiveMessage]:
            threads.add(threading.get_ident())
            return super().push(message)

    monkeypatch.setattr(live_module, "packager_for", lambda _: Noted())
    feed = ManualLiveSource(pieces_of(plain, 4, 12))
    async with (
        LiveBroadcaster(feed, plain.library.sync) as live,
        aclosing(live.watch(GATE)) as first,
    ):
        feed.send(7)
        await anext(first)
        async with aclosing(live.watch(GATE, wanted=ViewerFormat.WEBRTC)) as second:
            await anext(second)
    assert threads
    assert threading.get_ident() not in threads


@pytest.mark.asyncio
async def test_source_is_closed_after_its_last_viewer(plain: PlayableLog) -> None:
    feed = ManualLiveSource(pieces_of(plain, 4, 12))
    async with LiveBroadcaster(feed, plain.library.sync) as live:
        async with aclosing(live.watch(GATE)) as watching:
            feed.send(3)
            await anext(watching)
            assert feed.followers == 1
        await until(lambda: feed.followers == 0)


@pytest.mark.asyncio
async def test_silent_camera_is_an_error(plain: PlayableLog) -> None:
    feed = ManualLiveSource(pieces_of(plain, 4, 12))
    async with LiveBroadcaster(feed, plain.library.sync) as live:
        with pytest.raises(PlaybackError, match="no picture"):
            await read_all(live.watch(GATE, idle_s=0.05))


@pytest.mark.asyncio
async def test_live_video_of_another_codec_is_refused(tmp_path: Path, plain: PlayableLog) -> None:
    (session, piece), *_ = pieces_of(plain, 4, 12)
    foreign = replace(session, tracks=(replace(session.tracks[0], codec="vp9"),))
    feed = ManualLiveSource([(foreign, piece)])
    feed.send(1)
    async with LiveBroadcaster(feed, FootageCache(Archive([tmp_path])).sync) as live:
        with pytest.raises(NotPlayable, match="vp9"):
            await read_all(live.watch(GATE))


@pytest.mark.asyncio
async def test_unreachable_recorder_is_an_error(plain: PlayableLog) -> None:
    class Broken:
        async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
            raise ConnectionRefusedError(111, "Connection refused")
            yield pieces_of(plain, 4, 5)[0]

    async with LiveBroadcaster(Broken(), plain.library.sync) as live:
        with pytest.raises(PlaybackError, match="recorder"):
            await read_all(live.watch(GATE))


@pytest.mark.asyncio
async def test_returning_viewer_does_not_wait_for_the_ended_source(plain: PlayableLog) -> None:
    async with LiveBroadcaster(ManualLiveSource([]), plain.library.sync) as live:

        async def watch_twice() -> None:
            for _ in range(2):
                await read_all(live.watch(GATE, idle_s=2))

        await asyncio.gather(watch_twice(), watch_twice())


async def watched(stored: PlayableLog, wanted: ViewerFormat = ViewerFormat.SOUND) -> SourceBuffer:
    """The pictures that a browser shows for all stored footage."""
    pieces = pieces_of(stored, 0, 1000)
    feed = ManualLiveSource(pieces)
    browser = SourceBuffer()
    async with LiveBroadcaster(feed, stored.library.sync) as live:
        feed.send(len(pieces))
        async for message in live.watch(GATE, wanted=wanted):
            browser.append(message.data)
    return browser


@pytest.mark.asyncio
async def test_pictures_with_jittering_times_are_all_shown(tmp_path: Path) -> None:
    stored = store_playable_log(tmp_path, FootageSpec(seconds=20, jitter_us=90_000))
    browser = await watched(stored)
    assert browser.dropped == []
    assert len(browser.shown) >= len(stored.truth.shots) - 1


@pytest.mark.asyncio
@pytest.mark.parametrize("wanted", [ViewerFormat.SOUND, ViewerFormat.PICTURES])
async def test_lost_sound_drops_no_picture(tmp_path: Path, wanted: ViewerFormat) -> None:
    stored = store_playable_log(tmp_path, FootageSpec(seconds=12, sound=True, sound_lost_every=40))
    browser = await watched(stored, wanted)
    assert browser.dropped == []
    assert len(browser.of(VIDEO_TRACK_ID)) >= len(stored.truth.shots) - 1
    heard = browser.of(AUDIO_TRACK_ID)
    assert bool(heard) is (wanted is ViewerFormat.SOUND)
    for before, after in pairwise(heard):
        assert after.dts - before.dts == pytest.approx(1024 / 48_000, abs=0.001)


@pytest.mark.asyncio
async def test_muted_viewer_gets_no_new_init_segment_when_sound_changes(
    tmp_path: Path,
) -> None:
    stored = store_playable_log(tmp_path, FootageSpec(seconds=16, sound=True, sound_s=(0, 6)))
    feed = ManualLiveSource(pieces := pieces_of(stored, 0, 1000))
    async with LiveBroadcaster(feed, stored.library.sync) as live:
        feed.send(len(pieces))
        messages = await read_all(live.watch(GATE, wanted=ViewerFormat.PICTURES))
    assert [isinstance(message, LiveInit) for message in messages].count(True) == 1
    browser = SourceBuffer()
    browser.append(b"".join(message.data for message in messages))
    assert len(browser.shown) >= len(stored.truth.shots) - 1


@pytest.mark.asyncio
async def test_drifting_audio_clock_drops_no_picture(tmp_path: Path) -> None:
    # The offset between sound and pictures is measured again at 100 s.
    stored = store_playable_log(
        tmp_path, FootageSpec(seconds=110, sound=True, sound_ppm=900, reports=False)
    )
    browser = await watched(stored)
    assert browser.dropped == []
    assert len(browser.of(VIDEO_TRACK_ID)) >= len(stored.truth.shots) - 1
