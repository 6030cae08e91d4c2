"""Every kind of video, live and imported, through picture, clip and analysis with real decoders.

The kinds come from the simulator's tables, so a new encoding, option or codec is tried by itself.
"""

import io
from dataclasses import fields, replace
from fractions import Fraction
from functools import partial

import av
import numpy as np
import pytest
from testlib.stand_in_detector import BrightAreas
from tests.fakes.codec_footage import FPS, VIDEO_ENCODERS, record_media, store
from tests.fakes.encoded_footage import T0
from tests.fakes.field_pictures import encode_fields
from tests.fakes.hdr_pictures import HLG, PQ, hdr_frame

from kilocam.analysis.detection.footage_analyser import FootageAnalyser
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Window
from kilocam.media.codecs import ViewOptions, encode_media, file_transcoder, media_file, open_media
from kilocam.media.codecs.file_transcoder import ENCODINGS
from kilocam.recording.playback import FootageCache, FootageRange, masked_view
from kilocam.recording.playback.clip import clip
from kilocam.recording.playback.clip_file import write_clip
from kilocam.recording.playback.snapshot import snapshot

S = 1_000_000
WIDTH, HEIGHT, SECONDS = 192, 96, 3
RED = 192, 32, 32
KEY = CameraKey("default", "old")
BASE = {"width": WIDTH, "height": HEIGHT, "fps": Fraction(FPS), "bitrate_kbps": 200}


def scene():
    """A red area, and after a second a white one that walks."""
    for number in range(SECONDS * FPS):
        picture = np.full((HEIGHT, WIDTH, 3), 70, np.uint8)
        picture[:24, :48] = RED
        if number >= FPS:
            picture[40:88, 4 * number : 4 * number + 24] = 255
        yield picture


def frames():
    return (av.VideoFrame.from_ndarray(each, format="rgb24") for each in scene())


def encoded(encoding, folder):
    encode_media("scene", scene(), encoding=encoding, cache=folder)
    return next(folder.glob("*.mp4"))


def written(encoder, pixels, options, folder, transfer=None, name="film.mkv"):
    with av.open(str(folder / name), "w") as out:
        stream = out.add_stream(encoder, rate=FPS, options=options | {"g": str(FPS)})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = WIDTH, HEIGHT, pixels
        if transfer:
            context = stream.codec_context
            context.color_trc, context.color_primaries, context.colorspace = transfer, 9, 9
        pictures = (hdr_frame(each, transfer) for each in scene()) if transfer else frames()
        for number, picture in enumerate(pictures):
            picture.pts = number
            out.mux(stream.encode(picture))
        out.mux(stream.encode(None))
    return folder / name


def in_fields(folder, *, is_joined):
    """In a transport stream each field has a packet and a time of its own, in MP4 each picture."""
    pairs, file = list(encode_fields(frames(), FPS)), folder / ("a.mp4" if is_joined else "a.ts")
    parts = [b"".join(each) for each in pairs] if is_joined else [e for p in pairs for e in p]
    per_second = len(parts) // SECONDS
    with av.open(io.BytesIO(b"".join(parts)), format="h264") as raw, av.open(str(file), "w") as out:
        stream = out.add_stream_from_template(raw.streams.video[0])
        for number, data in enumerate(parts):
            packet = av.Packet(data)
            packet.stream, packet.time_base = stream, Fraction(1, per_second)
            packet.pts = packet.dts = number
            packet.duration, packet.is_keyframe = 1, number % per_second == 0
            out.mux(packet)
    return file


def simulated_encodings():
    """Each encoding as it is, and with each of its switches and counts raised."""
    for name, kind in ENCODINGS.items():
        plain = kind(**BASE, key_interval_s=1)
        yield name, partial(encoded, plain)
        for each in fields(kind):
            if each.default in (0, False):
                raised = True if each.default is False else 2
                yield f"{name}-{each.name}", partial(encoded, replace(plain, **{each.name: raised}))


X265 = {"preset": "ultrafast", "x265-params": "log-level=none:pools=none:frame-threads=1:bframes=0"}
SENT = {
    **dict(simulated_encodings()),
    **{name: partial(written, *each, name="film.nut") for name, each in VIDEO_ENCODERS.items()},
    "interlaced-422": partial(written, "libx264", "yuv422p10le", {"x264-params": "tff=1"}),
    "field-packets": partial(in_fields, is_joined=False),
    "field-pairs": partial(in_fields, is_joined=True),
    "hlg": partial(written, "libx265", "yuv420p10le", X265, transfer=HLG),
    "hlg-8-bits": partial(written, "libx264", "yuv420p", {}, transfer=HLG),
    "pq": partial(written, "libx265", "yuv420p10le", X265, transfer=PQ),
}
ONLY_IMPORTED = {
    "mpeg2-interlaced": partial(written, "mpeg2video", "yuv420p", {"flags": "+ildct+ilme"}),
    "vp9-hlg": partial(written, "libvpx-vp9", "yuv420p", {"cpu-used": "8"}, transfer=HLG),
}


class ColourCheck(BrightAreas):
    def detect(self, pixels, aspect, at_us):
        check_colours(pixels)
        return super().detect(pixels, aspect, at_us)


def check_colours(rgb):
    height, width = rgb.shape[:2]
    assert rgb[height // 10, width // 10].tolist() == pytest.approx(RED, abs=10)
    assert rgb[height // 10, width // 2].tolist() == pytest.approx((70, 70, 70), abs=6)


def decoded(data):
    with av.open(io.BytesIO(data)) as file:
        convert = partial(av.video.reformatter.VideoReformatter().reformat, threads=1)
        return [convert(each, format="rgb24").to_ndarray() for each in file.decode(video=0)]


def check_all_paths(folder, footage):
    library = FootageCache(store(folder, footage[0][0], [piece for _, piece in footage]))
    masked = masked_view((((0.9, 0.9), (1.0, 0.9), (1.0, 1.0)),))
    for at_us, view in ((T0, ViewOptions()), (T0 + S, ViewOptions()), (T0 + 3 * S // 2, masked)):
        check_colours(decoded(snapshot(library, KEY, at_us, view).picture.jpeg())[0])
    for view in (ViewOptions(low=True), masked):
        whole = FootageRange(key=KEY, from_us=T0, to_us=T0 + SECONDS * S, view=view)
        *_, made = write_clip(clip(library, whole))
        pictures = decoded(made.read(0, made.size))
        assert len(pictures) == SECONDS * FPS
        check_colours(pictures[-1])
    keys_us = [piece.key_us for _, piece in footage if piece.key_us]
    assert len(keys_us) >= 2
    for effort, is_complete in ((Effort.MINIMAL, False), (Effort.FULL, False), (Effort.LOW, True)):
        analyser, state, labels = FootageAnalyser(ColourCheck()), DetectionState(), set()
        for at_us in keys_us:
            window = Window(tenant="default", camera="old", start_us=at_us, end_us=at_us + S)
            first = next(n for n, (_, piece) in enumerate(footage) if piece.key_us == at_us)
            task = AnalysisTask(
                key=KEY,
                window=window,
                previous=None,
                is_complete=is_complete,
                effort=effort,
                footage=footage[first:],
                state=state,
            )
            outcome = analyser.analyse(task)
            state = outcome.state
            labels |= {each.label for each in outcome.findings.objects}
        assert labels == {"person"}, effort


@pytest.mark.parametrize("kind", SENT | ONLY_IMPORTED)
def test_video_gives_pictures_clips_and_events(kind, tmp_path):
    file = (SENT | ONLY_IMPORTED)[kind](tmp_path)
    if kind in SENT:
        live = record_media(open_media(file, unchanged=True))
        check_all_paths(tmp_path / "live", [(live.session, each) for each in live.pieces])
    if file.suffix != ".nut":
        check_all_paths(tmp_path / "imported", list(FilePieces(file, file.name, KEY, T0)))


def test_no_kind_of_the_simulator_is_left_out():
    kinds = {each for name, each in vars(file_transcoder).items() if name.endswith("Encoding")}
    assert set(ENCODINGS.values()) == kinds
    tried = {"h264", "hevc", *(encoder for encoder, _, _ in VIDEO_ENCODERS.values())}
    assert {name for name in media_file._CODECS if av.Codec(name).type == "video"} == tried
