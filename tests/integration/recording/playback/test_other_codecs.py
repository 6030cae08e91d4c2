"""Motion JPEG, MPEG-4 part 2 and rarer audio codecs, from packets to each kind of output."""

import io
import shutil
from contextlib import aclosing
from dataclasses import dataclass, replace
from itertools import pairwise
from pathlib import Path

import av
import pytest
from testlib.clock import FakeClock
from testlib.event_times import FakeEventTimes
from testlib.frame_numbers import read_frame_number
from tests.fakes.codec_footage import (
    FPS,
    TONE_HZ,
    VIDEO_ENCODERS,
    pitch_of,
    record_media,
    samples_in,
    store,
    write_film,
)
from tests.fakes.encoded_footage import T0, Recording
from tests.integration.recording.playback.test_h265 import (
    KEYS,
    StoredLiveSource,
    check_pictures,
    pictures_of,
    shown,
)

from kilocam.analysis.enrichments.audio.audio_reader import AudioReader
from kilocam.analysis.picture_reader import PictureReader
from kilocam.analysis.types import has_supported_audio
from kilocam.cameras.simulate.packetiser import as_latm
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.media.bitstream import split_jpeg
from kilocam.media.codecs import DECODED_AUDIO_RATE, decode_audio_file, open_media
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import Archive, RetentionPolicy, Thinner
from kilocam.recording.log.gop_tracker import GopTracker
from kilocam.recording.playback import (
    FootageCache,
    FootageRange,
    LiveInit,
    Playback,
    export,
    masked_view,
)

S = 1_000_000
DAY = 86_400 * S
SECONDS = 7


@dataclass(frozen=True)
class Camera:
    film: Path
    recording: Recording
    folder: Path

    def playback(self) -> Playback:
        live = StoredLiveSource(self.recording)
        return Playback(Archive([self.folder]), live, KEYS, clock=FakeClock(T0 + 60 * S))

    def export(self, file: Path, *, as_h264: bool = False) -> Path:
        wanted = FootageRange(key=self.recording.key, from_us=T0, to_us=T0 + 60 * S)
        result = export(FootageCache(Archive([self.folder])), wanted, file, as_h264=as_h264)
        assert (result.damaged, result.before_key) == (0, 0)
        return file


def recorded(folder: Path, film: Path, *, latm: bool = False, has_marks: bool = True) -> Camera:
    media = open_media(film, unchanged=True)
    recording = record_media(as_latm(media) if latm else media, has_marks=has_marks)
    store(folder / "log", recording.session, recording.pieces)
    return Camera(film, recording, folder / "log")


@pytest.fixture(scope="module", params=["jpeg", "mpeg4"])
def camera(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Camera:
    folder = tmp_path_factory.mktemp("camera")
    return recorded(folder, write_film(folder / "film.nut", request.param, seconds=SECONDS))


async def hls_bytes(playback: Playback, camera: Recording, playlist: str) -> bytes:
    """The init segment and the media segments of a playlist."""
    parts = []
    for line in playlist.splitlines():
        if line.startswith("#EXT-X-MAP") or line.endswith(".m4s"):
            token, _, _, name = (line.partition('URI="')[2].rstrip('"') or line).split("/")
            parts.append(await playback.media(token, camera.key, name))
    return b"".join(parts)


def test_a_window_begins_about_every_two_seconds(camera: Camera) -> None:
    tracker, recording = GopTracker(), camera.recording
    refs = [tracker.feed(recording.session, piece, 1) for piece in recording.pieces]
    starts = [ref.start_us for ref in refs if ref]
    assert starts == list(recording.keys_us)
    assert len(starts) == 4
    assert all(1.4 * S < later - start < 2.2 * S for start, later in pairwise(starts))
    has_activity = any(ref.complexity for ref in refs if ref)
    assert has_activity == (recording.session.tracks[0].codec == "mp4v-es")


@pytest.mark.parametrize("video", VIDEO_ENCODERS)
def test_quirk_36_export_keeps_the_samples(video: str, tmp_path: Path) -> None:
    camera = recorded(tmp_path, write_film(tmp_path / "film.nut", video, seconds=3))
    file = camera.export(tmp_path / "a.mp4")
    for sent, kept in zip(samples_in(camera.film), samples_in(file), strict=True):
        if camera.recording.session.tracks[0].codec == "jpeg":
            assert split_jpeg(kept)[1] == split_jpeg(sent)[1]
        else:
            assert kept.endswith(sent)  # the simulator repeats the configuration
    pictures = (pictures_of(each.read_bytes()) for each in (camera.film, file))
    for sent, kept in zip(*pictures, strict=True):
        assert (sent.to_ndarray(format="rgb24") == kept.to_ndarray(format="rgb24")).all()
    check_pictures(list(shown(file.read_bytes())), 3 * FPS)


def test_export_converts_on_request(camera: Camera, tmp_path: Path) -> None:
    with av.open(str(camera.export(tmp_path / "a.mp4", as_h264=True))) as container:
        assert container.streams.video[0].codec_context.name == "h264"
        keys = [packet.is_keyframe for packet in container.demux() if packet.size]
    assert (len(keys), sum(keys)) == (SECONDS * FPS, 4)


def test_analysis_reads_the_pictures(camera: Camera) -> None:
    footage = camera.recording.between(T0 + 25 * S // 10, T0 + 4 * S)
    pictures = list(PictureReader(deblocking=False)(footage, T0 + 25 * S // 10))[:5]
    assert [read_frame_number(each.rgb(320, 96)) for each in pictures] == list(range(25, 30))


@pytest.mark.asyncio
async def test_browsers_get_h264(camera: Camera) -> None:
    key = camera.recording.key
    async with camera.playback() as playback:
        clip = await playback.clip(key, T0, T0 + 3 * S)
        assert "avc1" in clip.mime
        assert "converted to H.264" in clip.left_out[0]
        check_pictures(list(shown(b"".join([c async for c in clip.chunks]))), 3 * FPS)
        playlist = await playback.playlist(key, T0, T0 + SECONDS * S)
        found = list(shown(await hls_bytes(playback, camera.recording, playlist)))
        check_pictures(found, SECONDS * FPS)
        async with aclosing(playback.live(key)) as live:
            messages = [await anext(live) for _ in range(3)]
    assert isinstance(messages[0], LiveInit)
    assert "avc1" in messages[0].mime
    check_pictures(list(shown(b"".join(each.data for each in messages))), 3)


@pytest.mark.asyncio
async def test_snapshots_masks_and_timelapses(camera: Camera) -> None:
    key = camera.recording.key
    async with camera.playback() as playback:
        for number in (0, 17, 55):
            taken = await playback.snapshot(key, T0 + number * S // FPS + 50_000)
            assert [found for _, found in shown(taken.data)] == [number]
        view = masked_view((((0.0, 0.0), (0.5, 0.0), (0.5, 1.0), (0.0, 1.0)),))
        clip = await playback.clip(key, T0, T0 + S // 2, view)
        films = [(await playback.snapshot(key, T0, view=view)).data]
        films.append(b"".join([c async for c in clip.chunks]))
        for picture in (each for film in films for each in pictures_of(film)):
            assert picture.to_ndarray(format="gray")[:, :140].std() < 1
        lapse = await playback.timelapse(key, T0, T0 + SECONDS * S, 1)
        numbers = {number for _, number in shown(b"".join([c async for c in lapse.chunks]))}
    assert numbers == {(at_us - T0) * FPS // S for at_us in camera.recording.keys_us}


@pytest.mark.asyncio
async def test_footage_of_earlier_releases_gives_clips_and_exports(
    camera: Camera, tmp_path: Path
) -> None:
    old = recorded(tmp_path, camera.film, has_marks=False)
    assert not old.recording.keys_us
    assert samples_in(old.export(tmp_path / "a.mp4")) == samples_in(
        camera.export(tmp_path / "b.mp4")
    )
    async with old.playback() as playback:
        clip = await playback.clip(old.recording.key, T0 + 3 * S // 2, T0 + 3 * S)
        found = list(shown(b"".join([c async for c in clip.chunks])))
    # Pictures before the start are hidden, and take almost no time.
    visible = [each for each in found if each[0] > -0.001]
    check_pictures(visible, FPS)
    assert visible[0][1] == max(found[0][1], 3 * FPS // 2)
    assert [number for _, number in found] == list(range(found[0][1], 3 * FPS))


def test_thinning_leaves_one_picture_of_each_window(camera: Camera, tmp_path: Path) -> None:
    thinned = replace(camera, folder=shutil.copytree(camera.folder, tmp_path / "log"))
    policy = RetentionPolicy(
        {camera.recording.key: RetentionRule(keep_us=DAY, key_frames_us=9 * DAY)}
    )
    assert Thinner([thinned.folder], RtpFrameCutter(), FakeEventTimes({})).run_once(
        policy, T0 + 2 * DAY
    )
    numbers = [number for _, number in shown(thinned.export(tmp_path / "a.mp4").read_bytes())]
    assert numbers == [(at_us - T0) * FPS // S for at_us in camera.recording.keys_us]


@pytest.mark.asyncio
@pytest.mark.parametrize("audio", ["g722", "g723_1", "pcm_s16be", "pcm_alaw", "aac"])
async def test_quirk_33_sound_is_played_exported_and_analysed(audio: str, tmp_path: Path) -> None:
    film = write_film(tmp_path / "film.nut", "mpeg4", audio, seconds=3)
    camera = recorded(tmp_path, film, latm=True)
    recording, files = camera.recording, [camera.export(tmp_path / "a.mp4")]
    assert len(samples_in(files[0])) == 3 * FPS
    if audio == "aac":
        assert recording.session.tracks[1].codec == "mp4a-latm"
        assert b"".join(samples_in(files[0], "audio")[2:]) in b"".join(samples_in(film, "audio"))
    async with camera.playback() as playback:
        playlist = await playback.playlist(recording.key, T0, T0 + 3 * S)
        files.append(tmp_path / "hls.mp4")
        files[-1].write_bytes(await hls_bytes(playback, recording, playlist))
        async with aclosing(playback.live(recording.key)) as live:
            inits = (each async for each in live if isinstance(each, LiveInit))
            data = (await anext(each async for each in inits if "mp4a" in each.mime)).data
            data += (await anext(live)).data
    with av.open(io.BytesIO(data)) as container:
        assert list(container.decode(audio=0))
    assert has_supported_audio(recording.session)
    (heard,) = AudioReader()(recording.between(T0, T0 + 9 * S), T0, T0 + 9 * S)
    for sound in (heard.pcm, *map(decode_audio_file, files)):
        assert len(sound) == pytest.approx(3 * DECODED_AUDIO_RATE, rel=0.2)
        assert pitch_of(sound, DECODED_AUDIO_RATE) == pytest.approx(TONE_HZ, abs=5)
