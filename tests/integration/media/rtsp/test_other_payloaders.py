"""Packets of GStreamer's payloaders for the rarer codecs give the samples that went in."""

import re
import shlex
import struct
import subprocess
from pathlib import Path

import pytest
from tests.fakes.codec_footage import TONE_HZ, pitch_of, record_packets, write_film

from kilocam.core import Track
from kilocam.media.bitstream import split_jpeg
from kilocam.media.codecs import (
    DECODED_AUDIO_RATE,
    AudioDecoder,
    KeyFrameDecoder,
    Sample,
    rtp_audio_format,
    rtp_picture_format,
)
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, aac_config_of_track, frame

PICTURES = "videotestsrc num-buffers=30 pattern=ball ! video/x-raw,framerate=10/1,height=96"
SOUND = f"audiotestsrc num-buffers=16 freq={TONE_HZ} ! audio/x-raw,rate=16000 ! audioconvert"
_GDP_HEADER, _GDP_BUFFER, _GDP_CAPS = 62, 1, 2
_PARAMETERS = re.compile(r"(config|cpresent|x-dimensions)=\(string\)\"?([\w\\,]+?)\"?(?:, |$)")


def payloaded(
    folder: Path, source: str, payloader: str, mtu: int = 500
) -> tuple[Track, bytes, list[bytes]]:
    """The track, its framed packets, and the samples before the payloader."""
    pipeline = (
        f"{source} ! tee name=t ! queue ! multifilesink location=%03d.sample t. ! queue ! "
        f"{payloader} name=pay timestamp-offset=0 mtu={mtu} ! gdppay ! filesink location=rtp"
    )
    command = ["gst-launch-1.0", "-q", *shlex.split(pipeline)]
    subprocess.run(command, cwd=folder, check=True, timeout=60)
    data, caps, packets = (folder / "rtp").read_bytes(), "", b""
    while data:  # GStreamer's data protocol
        kind, size = struct.unpack_from(">HI", data, 4)
        content, data = data[_GDP_HEADER : _GDP_HEADER + size], data[_GDP_HEADER + size :]
        if kind == _GDP_BUFFER:
            packets += frame(0, content)
        elif kind == _GDP_CAPS:
            caps = content.rstrip(b"\0").decode()
    fields = dict(re.findall(r"([\w-]+)=\(\w+\)([\w-]+)", caps))
    track = Track(
        index=0,
        media=fields["media"],
        codec=fields["encoding-name"].lower(),
        payload_type=int(fields["payload"]),
        clock_rate=int(fields["clock-rate"]),
        channels=1,
        rtp_channel=0,
        rtcp_channel=1,
        fmtp=";".join(map("=".join, _PARAMETERS.findall(caps))).replace("\\", ""),
    )
    return track, packets, [file.read_bytes() for file in sorted(folder.glob("*.sample"))]


def units_of(track: Track, packets: bytes) -> list[AccessUnit]:
    units = AccessUnitReader([track]).feed(packets)
    assert not any(unit.damaged for unit in units)
    return units


@pytest.mark.parametrize("options", ["width=320,format=I420", "width=2560,format=Y42B"])
def test_motion_jpeg_gives_the_same_pixels(options: str, tmp_path: Path) -> None:
    track, packets, samples = payloaded(tmp_path, f"{PICTURES},{options} ! jpegenc", "rtpjpegpay")
    units = units_of(track, packets)
    assert [split_jpeg(unit.data)[1] for unit in units] == [split_jpeg(each)[1] for each in samples]
    entry = rtp_picture_format("jpeg", units[0].parameter_sets)
    kept, sent = (
        KeyFrameDecoder().decode(Sample(track=1, pts=0, dts=0, duration=0, key=True, data=d), entry)
        for d in (units[0].data, samples[0])
    )
    assert (kept.rgb() == sent.rgb()).all()
    assert len(record_packets([track], [packets]).keys_us) == 2


@pytest.mark.parametrize("payloader", ["rtpmp4vpay", "rtpmp4vpay config-interval=-1"])
def test_mpeg4_gives_the_same_pictures(payloader: str, tmp_path: Path) -> None:
    # GStreamer's own encoder gives no timestamps. The payloader joins small pictures.
    write_film(tmp_path / "film.mkv", "mpeg4", seconds=3)
    source = "filesrc location=film.mkv ! matroskademux"
    track, packets, samples = payloaded(tmp_path, source, payloader, mtu=4000)
    units = units_of(track, packets)
    assert [unit.ts for unit in units] == [9000 * n for n in range(30)]
    for unit, sample in zip(units, samples, strict=True):
        assert unit.data.endswith(sample[sample.index(b"\0\0\1\xb6") :])
    assert [n for n, unit in enumerate(units) if unit.key] == [0, 20]
    assert rtp_picture_format(track.codec, units[20].parameter_sets).display_size == (320, 96)
    assert len(record_packets([track], [packets]).keys_us) == 2


@pytest.mark.parametrize(
    ("encoder", "payloader"),
    [("avenc_g722", "rtpg722pay"), ("audioconvert", "rtpL16pay"), ("avenc_aac", "rtpmp4apay")],
)
def test_sound_gives_the_same_bytes_and_tone(encoder: str, payloader: str, tmp_path: Path) -> None:
    track, packets, samples = payloaded(tmp_path, f"{SOUND} ! {encoder}", payloader)
    units = units_of(track, packets)
    assert b"".join(unit.data for unit in units) == b"".join(samples)
    config = aac_config_of_track(track)
    entry = rtp_audio_format(track.codec, rate=track.clock_rate, channels=1, config=config)
    decoder = AudioDecoder(entry, track.clock_rate)
    chunks = [chunk for unit in units for chunk in decoder.decode(unit.data, unit.ts)]
    assert pitch_of(chunks[1].pcm, DECODED_AUDIO_RATE) == pytest.approx(TONE_HZ, abs=5)
    assert all(chunk.follows for chunk in chunks[1:])
