import asyncio
import threading
from collections.abc import AsyncGenerator, AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.footage import GATE, T0, FootageSpec, open_log, write_footage
from tests.fakes.media_samples import check_decodes, probe_frames
from tests.fakes.playable_log import PlayableLog, at
from tests.integration.recording.playback.test_mp4_files import numbers_in

from kilocam.core import CameraKey, CameraSession, Gap, GapCause, Piece, Span
from kilocam.core.types.camera_rules import Redactions
from kilocam.recording.log import Archive
from kilocam.recording.playback import (
    Busy,
    ClipFile,
    MediaUrlKeys,
    MediaUrlRefused,
    NoSuchSegment,
    Playback,
    PlaybackError,
    PlaybackLimits,
    masked_view,
    sign_media_url,
)
from kilocam.recording.playback.signed_urls import PERIOD_US

KEYS = MediaUrlKeys(current="a1", keys={"a1": b"a secret for tests"})


class Clock:
    """A wall clock that the test sets."""

    def __init__(self, now_us: int) -> None:
        self.now_us = now_us

    def wall_us(self) -> int:
        return self.now_us

    def monotonic_us(self) -> int:
        return self.now_us


class SilentLiveSource:
    """A live source without footage."""

    async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        await asyncio.Event().wait()
        raise AssertionError(key)
        yield


@pytest_asyncio.fixture
async def playback(troubled: PlayableLog) -> AsyncIterator[Playback]:
    async with Playback(troubled.archive, SilentLiveSource(), KEYS, clock=Clock(at(1000))) as made:
        yield made


@pytest.mark.asyncio
async def test_hanging_detector_does_not_block_reading(plain: PlayableLog) -> None:
    asked, over = threading.Event(), threading.Event()

    def find(*_: object) -> None:
        asked.set()
        over.wait()

    async def masks(_: CameraKey) -> Redactions:
        return ("people",)

    limits, view = PlaybackLimits(reads=2, wait_s=1), masked_view(("people",))
    made = Playback(
        plain.archive,
        SilentLiveSource(),
        KEYS,
        clock=Clock(at(1000)),
        limits=limits,
        masks=masks,
        find=find,
    )
    async with made as playback, asyncio.TaskGroup() as group:
        links = links_in(await playback.playlist(GATE, at(0), at(20), base="/media/", view=view))
        tasks = [group.create_task(fetch(playback, link)) for link in links[1:3]]
        try:
            assert await asyncio.to_thread(asked.wait, 30)
            assert (await playback.footage(GATE, at(0), at(20))).ranges
        finally:
            over.set()
        assert all(await asyncio.gather(*tasks))


def links_in(text: str) -> list[str]:
    lines = text.splitlines()
    maps = [line.split('"')[1] for line in lines if line.startswith("#EXT-X-MAP")]
    return maps + [line for line in lines if not line.startswith("#")]


async def fetch(playback: Playback, link: str) -> bytes:
    _, media, token, tenant, camera, name = link.split("/")
    assert media == "media"
    return await playback.media(token, CameraKey(tenant, camera), name)


@pytest.mark.asyncio
async def test_a_playlist_and_its_links_play(playback: Playback, tmp_path: Path) -> None:
    text = await playback.playlist(GATE, at(16), at(24), base="/media/")
    init, *segments = [await fetch(playback, link) for link in links_in(text)]
    (tmp_path / "a.mp4").write_bytes(init + b"".join(segments))
    check_decodes(tmp_path / "a.mp4")
    assert "#EXT-X-ENDLIST" in text


@pytest.mark.asyncio
async def test_viewers_share_links(troubled: PlayableLog) -> None:
    clock = Clock(PERIOD_US * 1000)
    playback = Playback(troubled.archive, SilentLiveSource(), KEYS, clock=clock)
    first = links_in(await playback.playlist(GATE, at(1), at(11)))
    clock.now_us += PERIOD_US - 1
    second = links_in(await playback.playlist(GATE, at(6), at(30)))
    assert set(first[2:]) <= set(second)


@pytest.mark.asyncio
async def test_links_of_a_growing_playlist_never_change(troubled: PlayableLog) -> None:
    clock = Clock(at(30))
    playback = Playback(troubled.archive, SilentLiveSource(), KEYS, clock=clock)
    served: list[str] = []
    for hours in (0, 7, 14, 23):
        clock.now_us = at(30) + hours * 3_600_000_000
        lines = (await playback.playlist(GATE, at(16), None, base="/media/")).splitlines()
        assert lines[: len(served)] == served
        served = lines
        for link in links_in("\n".join(lines)):
            assert await fetch(playback, link)


@pytest.mark.asyncio
async def test_last_minute_with_few_key_frames_is_playable(tmp_path: Path) -> None:
    spec = FootageSpec(seconds=50, loop_s=50, key_interval_s=50)
    writer = open_log(tmp_path)
    try:
        write_footage(writer, spec, epoch=writer.epoch)
        assert writer.flush()
        playback = Playback(Archive([tmp_path]), SilentLiveSource(), KEYS, clock=Clock(at(50)))
        for to_us in (None, at(600)):
            text = await playback.playlist(GATE, at(30), to_us, base="/media/")
            init, segment = [await fetch(playback, link) for link in links_in(text)]
            (tmp_path / "a.mp4").write_bytes(init + segment)
            assert len(probe_frames(tmp_path / "a.mp4")) > 450
            assert text.endswith("#EXT-X-ENDLIST\n")
    finally:
        writer.close()


@pytest.mark.asyncio
async def test_link_is_valid_for_its_resource_only(playback: Playback) -> None:
    text = await playback.playlist(GATE, at(0), at(24), base="/media/")
    link = next(link for link in links_in(text) if link.endswith(".m4s"))
    _, _, token, tenant, camera, name = link.split("/")
    other = next(n for n in links_in(text) if n.endswith(".m4s") and n != link).split("/")[-1]
    for wrong in (
        (token, CameraKey("other", camera), name),
        (token, CameraKey(tenant, "yard"), name),
        (token, CameraKey(tenant, camera), other),
        ("", CameraKey(tenant, camera), name),
        (token[:-1], CameraKey(tenant, camera), name),
    ):
        with pytest.raises(MediaUrlRefused, match="valid"):
            await playback.media(*wrong)


@pytest.mark.asyncio
async def test_a_snapshot_is_a_jpeg_with_its_time(
    playback: Playback, troubled: PlayableLog
) -> None:
    picture = await playback.snapshot(GATE, at(3.05), max_width=160)
    assert picture.data[:2] == b"\xff\xd8"
    assert picture.taken_us == troubled.truth.shown_at(at(3.05)).wall_us


@pytest.mark.asyncio
async def test_snapshot_without_a_time_is_the_newest_picture(troubled: PlayableLog) -> None:
    playback = Playback(troubled.archive, SilentLiveSource(), KEYS, clock=Clock(at(41)))
    newest = max(shot.wall_us for shot in troubled.truth.shots)
    assert (await playback.snapshot(GATE)).taken_us == newest


@pytest.mark.asyncio
async def test_timeline_has_gaps_and_coverage(playback: Playback) -> None:
    found = await playback.footage(GATE, at(2), at(22))
    assert [gap.cause for gap in found.gaps] == [GapCause.TIMED_OUT]
    assert len(found.ranges) == 2
    assert found.coverage == pytest.approx(17 / 20, abs=0.01)


@pytest.mark.asyncio
async def test_clip_can_be_closed_early(playback: Playback) -> None:
    made = await playback.clip(GATE, at(1), at(39))
    async with aclosing(made.chunks) as chunks:
        assert (await anext(chunks))[4:8] == b"ftyp"
    assert made.left_out == ()


async def read(made: ClipFile, start: int = 0, end: int | None = None) -> bytes:
    return b"".join([chunk async for chunk in made.chunks(start, end)])


@pytest.mark.asyncio
async def test_clip_file_is_read_in_ranges(playback: Playback, tmp_path: Path) -> None:
    made, again = await asyncio.gather(*(playback.clip_file(GATE, at(3), at(35)) for _ in range(2)))
    assert made is not None
    assert again is made
    whole = await read(made)
    assert len(whole) == made.size
    assert await read(made, made.size - 1000) == whole[-1000:]
    for start, end in ((0, 2), (100, 5000), (made.size // 2, made.size // 2 + 300_000)):
        assert await read(made, start, end) == whole[start:end]
    (tmp_path / "a.mp4").write_bytes(whole)
    check_decodes(tmp_path / "a.mp4")


@pytest.mark.asyncio
async def test_clip_has_the_same_bytes_on_another_machine(troubled: PlayableLog) -> None:
    files = []
    for _ in range(2):
        async with Playback(
            troubled.archive, SilentLiveSource(), KEYS, clock=Clock(at(1000))
        ) as playback:
            made = await playback.clip_file(GATE, at(3), at(20))
            assert made is not None
            files.append((made.etag, await read(made)))
    assert files[0] == files[1]


@pytest.mark.asyncio
async def test_clip_file_starts_at_the_requested_time(
    playback: Playback, troubled: PlayableLog, tmp_path: Path
) -> None:
    made = await playback.clip_file(GATE, at(3.05), at(11))
    assert made is not None
    (tmp_path / "a.mp4").write_bytes(await read(made))
    shown = [(at_s, number) for at_s, number in numbers_in(tmp_path / "a.mp4") if at_s >= 0]
    for at_s, number in (shown[0], shown[20], shown[-1]):
        assert number == troubled.truth.shown_at(at(3.05) + round(at_s * 1e6) + 2000).number


@pytest.mark.asyncio
async def test_timelapse_file_is_read_in_ranges(playback: Playback, tmp_path: Path) -> None:
    made = await playback.timelapse_file(GATE, at(0), at(40), 1)
    assert made is not None
    (tmp_path / "a.mp4").write_bytes(await read(made))
    check_decodes(tmp_path / "a.mp4")


@pytest.mark.asyncio
async def test_a_clip_file_without_footage_is_an_error_each_time(playback: Playback) -> None:
    for _ in range(2):
        with pytest.raises(PlaybackError, match="no playable footage"):
            await playback.clip_file(GATE, at(500), at(600))


@pytest.mark.asyncio
async def test_clip_of_hours_is_not_written_to_a_file(playback: Playback) -> None:
    assert await playback.clip_file(GATE, at(0), at(7200)) is None
    assert await playback.timelapse_file(GATE, at(0), at(40), 120) is None


@pytest.mark.asyncio
async def test_export_is_written_in_a_thread(playback: Playback, tmp_path: Path) -> None:
    exported = await playback.export(GATE, at(0), at(10), tmp_path / "a.mp4")
    assert exported.pictures > 90
    check_decodes(tmp_path / "a.mp4")


@pytest.mark.asyncio
async def test_request_that_waits_too_long_is_busy(troubled: PlayableLog) -> None:
    limits = PlaybackLimits(decodes=0, wait_s=0.01)
    playback = Playback(troubled.archive, SilentLiveSource(), KEYS, limits=limits)
    with pytest.raises(Busy, match="again"):
        await playback.snapshot(GATE, at(3))


class DelayedCoverageSource:
    """Stored footage whose coverage is blocked until the test releases it."""

    def __init__(self, archive: Archive) -> None:
        self.asked, self.go_on = threading.Event(), threading.Event()
        self.pieces, self.marks, self.read = archive.pieces, archive.marks, archive.read
        self._archive = archive

    def coverage(self, key: CameraKey, from_us: int, to_us: int) -> tuple[list[Span], list[Gap]]:
        self.asked.set()
        assert self.go_on.wait(30)
        return self._archive.coverage(key, from_us, to_us)


@pytest.mark.asyncio
async def test_slow_footage_does_not_use_the_threads_of_the_event_loop(
    troubled: PlayableLog,
) -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    held = DelayedCoverageSource(troubled.archive)
    playback = Playback(held, SilentLiveSource(), KEYS, clock=Clock(at(1000)))
    slow = asyncio.create_task(playback.footage(GATE, at(0), at(40)))
    try:
        assert await asyncio.to_thread(held.asked.wait, 10)
    finally:
        held.go_on.set()
    assert (await slow).ranges


@pytest.mark.asyncio
async def test_started_clip_waits_and_is_completed(troubled: PlayableLog) -> None:
    held = DelayedCoverageSource(troubled.archive)
    limits = PlaybackLimits(reads=1, wait_s=0.05)
    playback = Playback(held, SilentLiveSource(), KEYS, clock=Clock(at(1000)), limits=limits)
    made = await playback.clip(GATE, at(1), at(9))
    async with aclosing(made.chunks) as chunks:
        await anext(chunks)
        slow = asyncio.create_task(playback.footage(GATE, at(0), at(40)))
        assert await asyncio.to_thread(held.asked.wait, 10)
        with pytest.raises(Busy):
            await playback.footage(GATE, at(0), at(40))
        following = asyncio.create_task(anext(chunks))
        await asyncio.sleep(3 * limits.wait_s)  # the input: longer than a new reader may wait
        held.go_on.set()
        assert (await following)[4:8] == b"moof"
        await slow


@pytest.mark.asyncio
async def test_nothing_recorded_gives_an_empty_playlist(playback: Playback) -> None:
    text = await playback.playlist(CameraKey("default", "yard"), T0, at(60))
    assert "#EXTINF" not in text
    assert "#EXT-X-ENDLIST" in text


@pytest.mark.asyncio
async def test_a_playlist_of_more_than_a_day_is_refused(playback: Playback) -> None:
    with pytest.raises(PlaybackError, match="24 hours"):
        await playback.playlist(GATE, at(1000) - 25 * 3_600_000_000, None)


@pytest.mark.asyncio
async def test_signed_link_to_an_unknown_segment_is_refused(playback: Playback) -> None:
    token = sign_media_url(KEYS, f"{GATE}/nonsense", at(1000))
    with pytest.raises(NoSuchSegment, match="nonsense"):
        await playback.media(token, GATE, "nonsense")
