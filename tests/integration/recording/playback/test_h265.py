"""Playback of H.265 as H.264, with the same pictures at the same times."""

import asyncio
import io
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import aclosing, suppress
from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest
import pytest_asyncio
from av.codec.hwaccel import hwdevices_available
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame
from testlib.clock import FakeClock
from testlib.footage import open_log
from testlib.frame_numbers import read_frame_number
from tests.fakes.encoded_footage import T0, Recording, encode, record

from kilocam.api.view_params import ViewParams
from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.media.bitstream import split_avcc
from kilocam.media.codecs import (
    UNALTERED_VIEW,
    DewarpedArea,
    PatternSpec,
    PictureFormat,
    draw_pattern,
    open_video_decoder,
)
from kilocam.media.codecs.hwaccel import device_decoder
from kilocam.media.rtsp import AccessUnitReader
from kilocam.recording.log import Archive
from kilocam.recording.playback import (
    Busy,
    FootageCache,
    FootageRange,
    LiveFragment,
    LiveInit,
    LiveMessage,
    MediaUrlKeys,
    Playback,
    export,
    masked_view,
)
from kilocam.recording.playback.service import PlaybackLimits

S = 1_000_000
FPS = 10
SECONDS = 12
MOST = 2
KEYS = MediaUrlKeys(current="a1", keys={"a1": b"a secret for tests"})
ROOM = MOST * 640 * 360 / (1920 * 1080)


@pytest.fixture(scope="module", params=[0, 2])
def camera(request: pytest.FixtureRequest) -> Recording:
    """Numbered pictures, with or without B-frames."""
    pictures = draw_pattern(PatternSpec(width=640, height=360, fps=FPS, seconds=SECONDS))
    frames = [VideoFrame.from_ndarray(each, format="rgb24") for each in pictures]
    return record("new", encode(frames, codec="h265", b_frames=request.param), codec="h265")


def pictures_of(data: bytes) -> list[VideoFrame]:
    """Decoded pictures in display order."""
    with av.open(io.BytesIO(data)) as container:
        return list(container.decode(video=0))


class StoredLiveSource:
    """Gives the recorded footage as live footage for any camera."""

    def __init__(self, camera: Recording) -> None:
        self._camera = camera

    async def follow(self, _: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        for piece in self._camera.pieces:
            yield self._camera.session, piece
            await asyncio.sleep(0)
        await asyncio.sleep(60)


@pytest.fixture(scope="module")
def archive(camera: Recording, tmp_path_factory: pytest.TempPathFactory) -> Archive:
    folder = tmp_path_factory.mktemp("log")
    writer = open_log(folder)
    try:
        writer.open_session(camera.session)
        for piece in camera.pieces:
            writer.append(piece)
        assert writer.flush(60)
    finally:
        writer.close()
    return Archive([folder])


@pytest.mark.asyncio
async def test_transcoding_uses_the_given_decoder(archive: Archive, camera: Recording) -> None:
    opened = []

    def decoder(entry: PictureFormat) -> VideoCodecContext:
        opened.append(entry)
        context = open_video_decoder(entry)
        context.open()  # hardware decoders are opened, too
        return context

    clock = FakeClock(T0 + 60 * S)
    async with Playback(
        archive, StoredLiveSource(camera), KEYS, clock=clock, decoder=decoder
    ) as playback:
        clip = await playback.clip(camera.key, T0, T0 + 3 * S)
        check_pictures(list(shown(b"".join([c async for c in clip.chunks]))), 2 * FPS)
    assert opened


@pytest.mark.asyncio
@pytest.mark.skipif("qsv" not in hwdevices_available(), reason="this FFmpeg has no Quick Sync")
async def test_software_takes_over_from_a_device_that_fails_at_the_first_picture(
    archive: Archive, camera: Recording
) -> None:
    """Without a device, the decoder of Quick Sync opens, but decodes nothing."""
    source, clock = StoredLiveSource(camera), FakeClock(T0 + 60 * S)
    async with Playback(archive, source, KEYS, clock=clock, decoder=device_decoder("qsv")) as play:
        clip = await play.clip(camera.key, T0, T0 + 3 * S)
        check_pictures(list(shown(b"".join([c async for c in clip.chunks]))), 2 * FPS)


@pytest.mark.asyncio
async def test_export_keeps_the_picture_size_and_a_clip_notes_its_reduction(
    archive: Archive, camera: Recording, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kilocam.media.codecs.h264_transcoder.LARGEST", (320, 180))
    clock = FakeClock(T0 + 60 * S)
    async with Playback(archive, StoredLiveSource(camera), KEYS, clock=clock) as playback:
        clip = await playback.clip(camera.key, T0, T0 + 2 * S)
        small = b"".join([chunk async for chunk in clip.chunks])
    wanted = FootageRange(key=camera.key, from_us=T0, to_us=T0 + 2 * S)
    exported = export(FootageCache(archive), wanted, tmp_path / "a.mp4", as_h264=True)
    assert {frame.width for frame in pictures_of(small)} == {320}
    assert any("640x360" in text for text in clip.left_out)
    whole = pictures_of((tmp_path / "a.mp4").read_bytes())
    assert {frame.width for frame in whole} == {640}
    assert not any("640x360" in text for text in exported.left_out)


@pytest.mark.asyncio
async def test_view_combines_redaction_dewarping_and_low_bit_rate(
    archive: Archive, camera: Recording
) -> None:
    left = ((0.0, 0.0), (0.5, 0.0), (0.5, 1.0), (0.0, 1.0))

    def right(*_: object) -> list[tuple[float, float, float, float]]:
        return [(0.5, 0.0, 0.5, 1.0)]

    async def first(live: AsyncGenerator[LiveMessage]) -> bytes:
        got = b""
        async with aclosing(live) as messages:
            async for message in messages:
                got += message.data
                if isinstance(message, LiveFragment):
                    break
        return got

    clock, flat = FakeClock(T0 + 60 * S), DewarpedArea(0, 10, 60)
    async with Playback(
        archive, StoredLiveSource(camera), KEYS, clock=clock, find=right
    ) as playback:
        for hidden, detail in ((UNALTERED_VIEW, True), (masked_view((left, "people")), False)):
            view = replace(hidden, low=True, flat=flat)
            clip = await playback.clip(camera.key, T0, T0 + 3 * S, view)
            films = [b"".join([c async for c in clip.chunks])]
            films.append(await first(playback.live(camera.key, view)))
            for film in films:
                with av.open(io.BytesIO(film), "r") as container:
                    for frame in container.decode(video=0):
                        assert (frame.width, frame.height) == (352, 198)
                        luma = frame.to_ndarray(format="gray")
                        assert (luma[:, :160].std() > 1) == detail
                        even = np.diff(luma[:, -160:].astype(int)) == 0
                        assert (even.mean() < 0.95) == detail


@pytest_asyncio.fixture
async def playback(archive: Archive, camera: Recording) -> AsyncIterator[Playback]:
    clock = FakeClock(T0 + 60 * S)
    limits = PlaybackLimits(transcodes=ROOM)
    async with Playback(
        archive, StoredLiveSource(camera), KEYS, clock=clock, limits=limits
    ) as made:
        yield made


def shown(data: bytes) -> Iterator[tuple[float, int | None]]:
    """Time and number of each picture of an MP4."""
    with av.open(io.BytesIO(data), "r") as container:
        for frame in container.decode(video=0):
            yield float(frame.time or 0), number_of(frame)


def number_of(frame: VideoFrame) -> int | None:
    return read_frame_number(np.asarray(frame.to_ndarray(format="rgb24"), dtype=np.uint8))


def check_pictures(found: list[tuple[float, int | None]], least: int) -> None:
    """Check that no picture is missing, and that each has its time."""
    first = found[0][1]
    assert first is not None
    assert [number for _, number in found] == list(range(first, first + len(found)))
    assert len(found) >= least
    since = [time - found[0][0] for time, _ in found]
    assert since == pytest.approx([n / FPS for n in range(len(found))], abs=0.001)


@pytest.mark.asyncio
async def test_transcoded_segments_continue_each_other(
    playback: Playback, camera: Recording
) -> None:
    text = await playback.playlist(camera.key, T0, T0 + SECONDS * S)
    names = [
        line.partition('URI="')[2].rstrip('"') or line
        for line in text.splitlines()
        if line.startswith("#EXT-X-MAP") or line.endswith(".m4s")
    ]
    assert sum("init." in name for name in names) == 1
    parts = []
    for name in names:
        token, _, _, last = name.split("/")
        parts.append(await playback.media(token, camera.key, last))
        assert parts[-1] == await playback.media(token, camera.key, last)
    check_pictures(list(shown(b"".join(parts))), (SECONDS - 2) * FPS)


@pytest.mark.asyncio
async def test_clip_and_snapshot_of_h265_show_the_recorded_pictures(
    playback: Playback, camera: Recording
) -> None:
    clip = await playback.clip(camera.key, T0, T0 + SECONDS * S)
    check_pictures(list(shown(b"".join([c async for c in clip.chunks]))), (SECONDS - 1) * FPS)
    for number in (0, 17, 55):
        taken = await playback.snapshot(camera.key, T0 + number * S // FPS + 50_000)
        assert [found for _, found in shown(taken.data)] == [number]


@pytest.mark.asyncio
async def test_unread_clips_do_not_block_others(playback: Playback, camera: Recording) -> None:
    wanted = (camera.key, T0, T0 + SECONDS * S)
    clips = [await playback.clip(*wanted) for _ in range(2 * MOST)]
    for each in clips:
        assert await anext(each.chunks)
    async with aclosing(playback.live(camera.key)) as live:
        assert isinstance(await anext(live), LiveInit)
    for each in clips:
        await each.chunks.aclose()


@pytest.mark.asyncio
async def test_cancelled_viewers_release_their_transcoders(playback: Playback) -> None:
    async def watch(number: int) -> None:
        with suppress(TimeoutError, Busy):
            async with asyncio.timeout(number % 17 / 1000):
                async with aclosing(playback.live(CameraKey("default", f"new{number}"))) as live:
                    await anext(live)

    for number in range(3 * 17):
        await watch(number)
    keys = [CameraKey("default", f"left{n}") for n in range(MOST)]
    watched = [playback.live(key) for key in keys]
    for live in watched:
        assert isinstance(await anext(live), LiveInit)
        await live.aclose()


@pytest.mark.asyncio
async def test_live_h265_is_transcoded_up_to_the_limit(
    playback: Playback,
) -> None:
    keys = [CameraKey("default", f"new{n}") for n in range(MOST + 1)]
    watched = [playback.live(key) for key in keys]
    try:
        for live in watched[:MOST]:
            first = await anext(live)
            assert isinstance(first, LiveInit)
            assert first.mime.startswith('video/mp4; codecs="avc1.')
        with pytest.raises(Busy, match="transcoders"):
            await anext(watched[MOST])
        fragment = await anext(watched[0])
        assert isinstance(fragment, LiveFragment)
        assert fragment.key
        await watched[0].aclose()
        async with aclosing(playback.live(keys[MOST])) as live:
            assert isinstance(await anext(live), LiveInit)
    finally:
        for live in watched:
            await live.aclose()


@pytest.mark.asyncio
async def test_players_that_ask_for_h265_get_it_unchanged(
    archive: Archive, camera: Recording
) -> None:
    def refuse(_: PictureFormat) -> VideoCodecContext:
        raise AssertionError("nothing may be transcoded")

    view, clock = ViewParams(h265="yes").shown(UNALTERED_VIEW), FakeClock(T0 + 60 * S)
    async with Playback(
        archive, StoredLiveSource(camera), KEYS, clock=clock, decoder=refuse
    ) as playback:
        clip = await playback.clip(camera.key, T0, T0 + 3 * S, view)
        films = [b"".join([c async for c in clip.chunks]), b""]
        text = await playback.playlist(camera.key, T0, T0 + 5 * S, view=view)
        for line in text.splitlines():
            if line.startswith("#EXT-X-MAP") or line.endswith(".m4s"):
                token, _, _, name = (line.partition('URI="')[2].rstrip('"') or line).split("/")
                films[1] += await playback.media(token, camera.key, name)
        async with aclosing(playback.live(camera.key, view)) as live:
            messages = [await anext(live) for _ in range(8)]
    assert clip.mime == messages[0].mime == 'video/mp4; codecs="hvc1.1.6.L63.90"'
    assert not clip.left_out
    for film in (*films, b"".join(each.data for each in messages)):
        with av.open(io.BytesIO(film)) as container:
            assert container.streams.video[0].codec_context.codec_tag == "hvc1"
        check_pictures(list(shown(film))[: 2 * FPS], 2 * FPS)


@pytest.mark.asyncio
async def test_masks_force_h264_for_players_of_h265(playback: Playback, camera: Recording) -> None:
    masked = masked_view((((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.0, 1.0)),))
    assert ViewParams(h265="yes").shown(masked) == masked
    view = replace(masked, codecs=frozenset({"h265"}))
    clip = await playback.clip(camera.key, T0, T0 + S // 2, view)
    assert "avc1" in clip.mime
    pictures = pictures_of(b"".join([c async for c in clip.chunks]))
    assert max(each.to_ndarray(format="gray").std() for each in pictures) < 1


@pytest.mark.asyncio
async def test_export_keeps_the_samples_of_h265(
    playback: Playback, camera: Recording, tmp_path: Path
) -> None:
    await playback.export(camera.key, T0, T0 + SECONDS * S, tmp_path / "a.mp4")
    with av.open(str(tmp_path / "a.mp4")) as container:
        kept = [tuple(split_avcc(bytes(p), 4)) for p in container.demux() if p.size]
    reader = AccessUnitReader(camera.session.tracks)
    sent = [unit.units for piece in camera.pieces for unit in reader.feed(piece.payload)]
    assert kept == sent
