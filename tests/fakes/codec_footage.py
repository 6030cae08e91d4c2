"""Footage in any codec: encoded by FFmpeg, packetised by the simulator, cut by the scanner."""

import struct
from collections.abc import Iterable, Sequence
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from testlib.audio_samples import encoder_options
from testlib.footage import open_log
from tests.fakes.encoded_footage import T0, Recording

from kilocam.cameras.ingest.packet_scanner import PieceScanner, activity_meter_for
from kilocam.cameras.simulate.packetiser import build_packet_loop
from kilocam.core import CameraKey, CameraSession, Piece, Track
from kilocam.media.codecs import MediaFile, PatternSpec, draw_pattern
from kilocam.media.rtsp import frame
from kilocam.recording.log import Archive

FPS = 10
TONE_HZ = 440
VIDEO_ENCODERS = {
    "jpeg": ("mjpeg", "yuvj420p", {"huffman": "default"}),
    "jpeg-extended": ("mjpeg", "yuvj422p", {}),  # its own Huffman tables
    "mpeg4": ("mpeg4", "yuv420p", {"g": "20", "sc_threshold": "1000000000"}),
    "mpeg4-b": ("mpeg4", "yuv420p", {"g": "20", "sc_threshold": "1000000000", "bf": "2"}),
}
_AUDIO_RATES = {"g722": 16_000, "g723_1": 8000, "pcm_s16be": 16_000, "aac": 44_100}


def write_film(file: Path, video: str, audio: str = "", *, seconds: int = 7) -> Path:
    """Write numbered pictures, and a tone if `audio` names an encoder. `.nut` holds all codecs."""
    encoder, pixels, options = VIDEO_ENCODERS[video]
    with av.open(str(file), "w") as out:
        pictures = out.add_stream(encoder, rate=FPS, options=options)
        pictures.cctx.width, pictures.cctx.height, pictures.cctx.pix_fmt = 320, 96, pixels
        rate = _AUDIO_RATES.get(audio, 8000)
        coder = encoder_options(audio)
        sound = out.add_stream(audio, rate, coder, layout="mono") if audio else None
        if audio == "g723_1":
            sound.cctx.bit_rate = 6300
        spec = PatternSpec(width=320, height=96, fps=FPS, seconds=seconds)
        for number, picture in enumerate(draw_pattern(spec)):
            drawn = av.VideoFrame.from_ndarray(picture, format="rgb24")
            drawn.pts = number
            out.mux(pictures.encode(drawn))
        out.mux(pictures.encode(None))
        if sound is not None:
            wave = 8000 * np.sin(2 * np.pi * TONE_HZ * np.arange(seconds * rate) / rate)
            tone = av.AudioFrame.from_ndarray(wave.astype(np.int16)[None], "s16", "mono")
            tone.sample_rate, tone.pts, tone.time_base = rate, 0, Fraction(1, rate)
            out.mux([*sound.encode(tone), *sound.encode(None)])
    return file


def record_media(media: MediaFile, *, has_marks: bool = True) -> Recording:
    """One loop of a simulated camera; without `has_marks` as if key frames were not recognised."""
    loop = build_packet_loop(media)
    tracks = tuple(
        Track(
            index=n,
            media=each.media,
            codec=each.codec,
            payload_type=each.payload_type,
            clock_rate=each.clock_rate,
            channels=each.channels,
            rtp_channel=2 * n,
            rtcp_channel=2 * n + 1,
            fmtp=each.fmtp,
        )
        for n, each in enumerate(loop.tracks)
    )
    counts, data = [0, 0], []
    for block in loop.blocks:
        for head, packet in block.packets():
            counts[head.track] += 1
            stamp = struct.pack(">HII", counts[head.track], head.ticks, 7 + head.track)
            data.append(frame(2 * head.track, packet[:2] + stamp + packet[12:]))
    return record_packets(tracks, [b"".join(data)], has_marks=has_marks)


def record_packets(
    tracks: Sequence[Track], reads: Iterable[bytes], *, has_marks: bool = True
) -> Recording:
    """Cut framed packets into pieces; timestamp 0 of the first track is at T0."""
    session = CameraSession(
        tenant="default",
        camera="old",
        session=1,
        epoch=1,
        started_us=T0,
        source="rtsp://x",
        sdp=b"",
        tracks=tuple(tracks),
    )
    scanner = PieceScanner(
        reference=0,
        channels=frozenset(range(4)),
        clock_rate=90_000,
        activity_meter=activity_meter_for(tracks[0]) if has_marks else None,
    )
    pieces = tuple(
        Piece(
            "default",
            "old",
            1,
            T0 + each.first_ts * 100 // 9,
            (each.last_ts - each.first_ts) * 100 // 9 + 1_000_000 // FPS,
            each.first_ts,
            each.key_offset,
            T0 + each.key_ts * 100 // 9 if each.key_offset >= 0 else 0,
            each.flags,
            each.packets,
            each.frames,
            each.complexity,
            each.sampled,
            each.payload,
        )
        for data in reads
        for each in scanner.feed(data)
    )
    keys_us = tuple(piece.key_us for piece in pieces if piece.key_us)
    return Recording(CameraKey("default", "old"), session, pieces, keys_us)


def store(folder: Path, session: CameraSession, pieces: Iterable[Piece]) -> Archive:
    """Write a session to a log."""
    writer = open_log(folder)
    try:
        writer.open_session(session)
        for piece in pieces:
            writer.append(piece)
        assert writer.flush(60)
    finally:
        writer.close()
    return Archive([folder])


def samples_in(file: Path, kind: str = "video") -> list[bytes]:
    """The samples of a file's video or audio, as FFmpeg reads them."""
    with av.open(str(file)) as container:
        return [bytes(packet) for packet in container.demux(**{kind: 0}) if packet.size]


def pitch_of(samples: np.ndarray, rate: int) -> float:
    """The strongest frequency in Hz."""
    return float(np.abs(np.fft.rfft(samples)).argmax() * rate / len(samples))
