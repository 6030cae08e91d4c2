"""Decodes the audio of stored footage."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import dropwhile, takewhile
from typing import NamedTuple

import numpy as np

from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraSession, Piece, PieceFlag, Track
from kilocam.media.codecs import (
    DECODED_AUDIO_RATE,
    AnyAudioFormat,
    AudioChunk,
    AudioDecoder,
    Waveform,
    rtp_audio_format,
)
from kilocam.media.rtsp import (
    SYNC_PERIOD_US,
    SYNC_WINDOW_US,
    AccessUnit,
    AccessUnitReader,
    AvSync,
    aac_config_of_track,
    measure_av_sync,
)

_BEFORE_US = 200_000
"""Extra audio before the range: Opus needs up to 80 ms to converge (RFC 7845 section 4.6)."""


@dataclass(frozen=True, slots=True, eq=False)
class AudioSegment:
    """Continuous audio."""

    at_us: int
    """Wall time of the first sample."""
    pcm: Waveform
    """16 kHz, one channel, values from -1 to 1."""

    @property
    def end_us(self) -> int:
        """Wall time after the last sample."""
        return self.at_us + len(self.pcm) * 1_000_000 // DECODED_AUDIO_RATE


class AudioReader:
    """Decodes AAC, G.711 and Opus of one camera.

    An instance measures the offset between audio and video every five minutes and reuses it, so
    that consecutive ranges join to the millisecond.
    """

    def __init__(self) -> None:
        self._last_sync: tuple[tuple[int, int, int], AvSync] | None = None
        self.skipped = 0
        """Number of frames that were damaged or could not be decoded."""

    def __call__(self, footage: StoredPieces, from_us: int, to_us: int) -> Iterator[AudioSegment]:
        """Yield the audio in [from_us, to_us) in order of time.

        A segment ends where packets are missing: they were lost, or silence was not sent.
        Footage must extend half a second beyond the range on both sides, because audio arrives
        late and decoders need time to start. Footage without audio after a picture yields
        nothing, because the offset between audio and video is unknown.
        """
        since = from_us
        for session, pieces in _continuous_pieces(footage):
            for sound in self._read_run(session, pieces, from_us - _BEFORE_US, to_us):
                if within := _trim(sound, since, to_us):
                    yield within
                    since = within.end_us

    def _read_run(
        self, session: CameraSession, pieces: list[Piece], from_us: int, to_us: int
    ) -> Iterator[AudioSegment]:
        """Yield the audio of frames that start in the range, from continuous pieces."""
        found = _audio_track(session)
        sync = self._sync(session, found[0], pieces) if found is not None else None
        if found is None or sync is None:
            return
        track, entry = found
        reader = AccessUnitReader((track,), decodable_only=True)
        decoder = AudioDecoder(entry, track.clock_rate)
        frames = (
            (_PieceClock(piece, sync), unit)
            for piece in pieces
            for unit in reader.feed(piece.payload)
        )
        later = dropwhile(lambda frame: frame[0].wall_us(frame[1].ts) < from_us, frames)
        within = takewhile(lambda frame: frame[0].wall_us(frame[1].ts) < to_us, later)
        at_us, parts = 0, list[Waveform]()
        for clock, chunk in _decode(decoder, within):
            if not chunk.follows:
                if parts:
                    yield AudioSegment(at_us, np.concatenate(parts))
                at_us, parts = clock.wall_us(chunk.pts), []
            parts.append(chunk.pcm)
        if parts:
            yield AudioSegment(at_us, np.concatenate(parts))
        self.skipped += decoder.skipped + reader.withheld

    def _sync(self, session: CameraSession, track: Track, pieces: list[Piece]) -> AvSync | None:
        """Return the offset between the audio track and the track whose times pieces have."""
        first = pieces[0]
        reference = _reference_track(session)
        if reference.index == track.index:
            rate, now = track.clock_rate, first.media_ts
            return AvSync(sound_ts=now, video_ts=now, sound_rate=rate, video_rate=rate)
        name = session.epoch, session.session, first.wall_us // SYNC_PERIOD_US
        broken = first.flags & PieceFlag.DISCONTINUITY
        if self._last_sync is None or self._last_sync[0] != name or broken:
            until = first.wall_us + SYNC_WINDOW_US
            near = takewhile(lambda piece: piece.wall_us < until, pieces)
            found = measure_av_sync(reference, track, ((p.payload, p.media_ts) for p in near))
            self._last_sync = (name, found) if found is not None else None
        return self._last_sync[1] if self._last_sync is not None else None


class _PieceClock(NamedTuple):
    """Converts audio timestamps of a piece to wall time."""

    piece: Piece
    sync: AvSync

    def wall_us(self, ts: int) -> int:
        since = self.sync.audio_ticks(ts) - self.sync.audio_ticks_at(self.piece.media_ts)
        return self.piece.wall_us + since * 1_000_000 // self.sync.sound_rate


def _decode(
    decoder: AudioDecoder, frames: Iterable[tuple[_PieceClock, AccessUnit]]
) -> Iterator[tuple[_PieceClock, AudioChunk]]:
    """Decode frames. Each chunk comes with the clock of its frame."""
    clock = None
    for clock, unit in frames:
        for chunk in decoder.decode(unit.units[0], unit.ts):
            yield clock, chunk
    if clock is not None:
        for chunk in decoder.finish():
            yield clock, chunk


def _trim(sound: AudioSegment, from_us: int, to_us: int) -> AudioSegment | None:
    """Return the part of a segment that is in a range."""
    first = max(0, -(-(from_us - sound.at_us) * DECODED_AUDIO_RATE // 1_000_000))
    end = max(0, -(-(to_us - sound.at_us) * DECODED_AUDIO_RATE // 1_000_000))
    pcm = sound.pcm[first:end]
    return (
        AudioSegment(sound.at_us + first * 1_000_000 // DECODED_AUDIO_RATE, pcm)
        if len(pcm)
        else None
    )


def _continuous_pieces(footage: StoredPieces) -> Iterator[tuple[CameraSession, list[Piece]]]:
    """Group pieces by session and continuous media time."""
    run: list[Piece] = []
    before: CameraSession | None = None
    for session, piece in footage:
        same = before and (before.epoch, before.session) == (session.epoch, session.session)
        if before is not None and (not same or piece.flags & PieceFlag.DISCONTINUITY):
            yield before, run
            run = []
        before = session
        run.append(piece)
    if before is not None:
        yield before, run


def _reference_track(session: CameraSession) -> Track:
    """Return the track whose times pieces have: video, otherwise the first."""
    return next((t for t in session.tracks if t.media == "video"), session.tracks[0])


def _audio_track(session: CameraSession) -> tuple[Track, AnyAudioFormat] | None:
    """Return the first audio track in a supported codec."""
    for track in session.tracks:
        entry = rtp_audio_format(
            track.codec,
            rate=track.clock_rate,
            channels=track.channels,
            config=aac_config_of_track(track),
        )
        if entry is not None:
            return track, entry
    return None
