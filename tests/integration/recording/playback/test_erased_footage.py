"""The footage around an erased time plays, and no cache has that time."""

import asyncio
import shutil
from contextlib import aclosing
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.footage import GATE, FootageSpec
from testlib.sample_windows import T0
from tests.fakes.disk_erasures import erase, erasure
from tests.fakes.playable_log import PlayableLog, store_playable_log
from tests.fakes.whole_api import whole_api
from tests.integration.recording.playback.test_live_broadcaster import (
    ManualLiveSource,
    pieces_of,
    read_all,
    until,
)
from tests.integration.recording.playback.test_segment_muxer import (
    groups_of,
    segments_of,
    write_group,
)
from tests.integration.recording.playback.test_thinned_footage import (
    FIRST_US,
    KEY_FRAMES,
    at,
    exported,
    numbers_in,
    thinned,
)

from kilocam.api.endpoints.footage.footage import ClipIn
from kilocam.api.endpoints.health.wall import WallEndpoints
from kilocam.cameras.restream.streams import SharedStreams
from kilocam.core import format_time
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller
from kilocam.media.codecs import DecodedPicture
from kilocam.recording.log import Archive
from kilocam.recording.playback import (
    FootageCache,
    LiveBroadcaster,
    LiveFragment,
    NoFootage,
    NoSuchSegment,
    Playback,
    snapshot,
)
from kilocam.recording.types.erasures import ErasureList


def opened(source: PlayableLog, folder: Path) -> PlayableLog:
    path = shutil.copytree(source.path, folder / "copy")
    archive = Archive([path], erasures=ErasureList(folder / "list"))
    return replace(source, path=path, archive=archive, library=FootageCache(archive))


@pytest.mark.parametrize(
    ("start_s", "end_s", "key"), [(3.2, 6.5, 80), (2.96, 4, 40), (3.8, 3.801, 40)]
)
def test_other_pictures_play(plain: PlayableLog, tmp_path: Path, start_s, end_s, key) -> None:
    log, erased = opened(plain, tmp_path), erasure(start_s, end_s, FIRST_US)
    segments_of(log)  # fills the caches
    log.archive.erasures.add([erased])
    with pytest.raises(NoFootage, match="erased"):
        snapshot(log.library, GATE, at(start_s))
    erase(log.path, erased)

    wanted = [n % 100 for n in (*range(round(10 * start_s)), *range(key, 240))]
    assert exported(log, tmp_path / "a.mp4") == wanted
    segments = segments_of(log)
    times = log.archive.erasures.current()
    assert not any(times.within(GATE, e.name.start_us, e.name.end_us) for e in segments)
    files = (write_group(log, group, tmp_path / "b.mp4") for group in groups_of(segments))
    assert [number for file in files for number in numbers_in(file)] == wanted


@pytest.mark.parametrize("first", [30, 32, 35, 36])
def test_reordered_pictures_go(tmp_path: Path, first: int) -> None:
    log = store_playable_log(tmp_path / "log", FootageSpec(seconds=8, b_frames=2, piece_s=0.3))
    zero_us = log.archive.marks(GATE, 0, 1 << 60)[0].entry.key_us
    erase(log.path, erasure(first / 10, 5, zero_us))

    shown = set(exported(log, tmp_path / "a.mp4"))
    assert {*range(first - 2), *range(60, 80)} <= shown <= {*range(first), *range(60, 80)}


def test_stills_go(plain: PlayableLog, tmp_path: Path) -> None:
    log = thinned(plain, tmp_path / "log", KEY_FRAMES)
    erase(log.path, erasure(3, 7, FIRST_US))

    assert exported(log, tmp_path / "a.mp4", 9.9) == [0, 20, 80]


@pytest.mark.asyncio
async def test_api_serves_nothing_from_its_caches(postgres, tmp_path: Path, monkeypatch) -> None:
    async def offline_since(*_) -> int:
        return T0 + 2_500_000

    monkeypatch.setattr(WallEndpoints, "_offline_since", offline_since)
    store_playable_log(tmp_path / "log", FootageSpec(start_us=T0, seconds=8))
    async with whole_api(postgres, tmp_path / "data", tmp_path / "log") as api:
        http, camera = api.admin(), "/v1/cameras/gate"
        start, end = format_time(T0 + 2_500_000), format_time(T0 + 3_500_000)
        playlist = await http.get(f"{camera}/hls/index.m3u8?from={start}&to={end}")
        links = [
            playlist.url.join(next(e for e in playlist.text.split() if not e.startswith("#"))),
            f"{camera}/still.jpg",
            f"{camera}/crop.jpg?at={start}",
            f"{camera}/snapshot.jpg?at={start}",
            f"{camera}/clip.mp4?from={start}&to={end}",
        ]

        links.append("/v1/media/check")  # a proxy asks this before it serves its copy
        headers = {"Range": "bytes=0-", "X-Original-URI": links[0].raw_path.decode()}

        async def statuses() -> list[int]:
            return [(await http.get(each, headers=headers)).status_code for each in links]

        assert await statuses() == [200, 200, 200, 200, 206, 204]
        admin = Principal(tenant="default", role=Role.ADMIN, subject="link/administrator")
        given = ClipIn.model_validate({"id": "gate", "from": start, "to": end})
        clip = await api.application.catalogue["get_clip"].call(
            Caller(tenant="default", principal=admin), given
        )
        downloads = [clip.body, (await clip.sized()).read(0, 100)]
        await anext(clip.body)
        ErasureList(tmp_path / "data" / "erasures.json").add([erasure(0, 6, T0)])
        assert await statuses() == [404] * 6
        assert (await http.get(links[2])).json()["gaps"][0]["cause"] == "erased"
        for each in downloads:
            with pytest.raises(NoSuchSegment, match="erased"):
                await anext(each)


@pytest.mark.asyncio
@pytest.mark.parametrize("method", ["snapshot", "preview"])
async def test_picture_erased_while_it_is_decoded(plain, tmp_path, monkeypatch, method) -> None:
    archive, jpeg = opened(plain, tmp_path).archive, DecodedPicture.jpeg

    def erase_first(picture, **options):
        archive.erasures.add([erasure(0, 6, FIRST_US)])
        return jpeg(picture, **options)

    monkeypatch.setattr(DecodedPicture, "jpeg", erase_first)
    with pytest.raises(NoFootage, match="erased"):
        await getattr(Playback(archive, None, None), method)(GATE, at(3))


@pytest.mark.asyncio
async def test_new_viewer_gets_no_erased_gop(plain: PlayableLog, tmp_path: Path) -> None:
    feed, erasures = ManualLiveSource(pieces_of(plain, 4, 8)), ErasureList(tmp_path / "list")
    async with (
        LiveBroadcaster(feed, plain.library.sync, erasures=erasures) as live,
        aclosing(live.watch(GATE)) as first,
    ):
        feed.send(3)
        while not isinstance(await anext(first), LiveFragment):
            pass
        erasures.add([erasure(4, 4.1, FIRST_US)])
        second = asyncio.create_task(read_all(live.watch(GATE)))
        feed.send(99)

        assert min(each.wall_us for each in (await second)[1:]) >= at(6)


@pytest.mark.asyncio
async def test_restream_begins_with_no_erased_gop(plain: PlayableLog, tmp_path: Path) -> None:
    feed, archive = ManualLiveSource(pieces_of(plain, 4, 8)), opened(plain, tmp_path).archive
    streams = SharedStreams(feed.follow, archive)
    stream = streams.open(GATE)
    feed.send(3)
    await until(lambda: bool(stream.first_frames()))
    archive.erasures.add([erasure(0, 4.1, FIRST_US)])

    assert not stream.first_frames()
    await streams.close()
