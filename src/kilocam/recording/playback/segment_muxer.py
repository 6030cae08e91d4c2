"""Make media segments and init segments; their bytes depend on name and footage alone.

A segment holds the packets from its first key frame up to the next segment's key frame. Its times
are the session's extended RTP timestamps, so segments from different machines fit together. The
name of an init segment holds the formats, so making it needs no footage.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import takewhile

from kilocam.core import CameraKey, CameraSession, Piece, PieceFlag
from kilocam.core.cache import Cache
from kilocam.media.bitstream import BitstreamError, parse_avc_config, parse_h265_config
from kilocam.media.codecs import (
    UNALTERED_VIEW,
    FootageReader,
    H265Format,
    PictureFormat,
    Sample,
    ViewOptions,
    fragment,
    h264_format,
    h265_format,
    init_segment,
    mp4_audio_format,
    timestamp_at,
)
from kilocam.media.rtsp import (
    AccessUnit,
    AccessUnitReader,
    AvSync,
    sound_reader,
)
from kilocam.recording.playback.audio_formats import AudioUse, becomes_aac, frame_ticks
from kilocam.recording.playback.av_sync_cache import AvSyncCache
from kilocam.recording.playback.browser_transcoding import BrowserTranscoder, TranscoderPool
from kilocam.recording.playback.errors import NoSuchSegment
from kilocam.recording.playback.footage_source import FootageSource, pieces_have_break
from kilocam.recording.playback.keyframe_index import keyframe_timestamp
from kilocam.recording.playback.playable_tracks import (
    keyframe_format,
    media_tracks,
    playable_tracks,
)
from kilocam.recording.playback.sample_builder import VideoSampleBuilder, audio_sample_builder
from kilocam.recording.playback.segmenter import Segment, SegmentName
from kilocam.recording.playback.signed_urls import decode_base64url, encode_base64url

_AROUND_US = 3_000_000
"""The pieces with a segment's first and last moment begin within this time of them."""
_MAX_CACHE_BYTES = 64 << 20
_LEAD_US = 1_200_000
"""Time before a segment from which sound is read, to continue it."""
_NEAR_S = 0.7
"""Sound that ends within this time before a cut continues after it."""
_H265 = "hvc1-"
"""Precedes a configuration of H.265 in a name; one of H.264 begins with `A`."""
_INIT = re.compile(r"init\.(\d{1,9})\.([\w-]{1,1500})\.(\d{1,9})\.([\w-]{0,100})\.mp4", re.ASCII)


def init_name(segment: Segment) -> str:
    """The name of the init segment that a segment needs."""
    video = _H265 * isinstance(segment.video, H265Format) + encode_base64url(segment.video.config)
    sound = encode_base64url(segment.sound.config) if segment.sound else ""
    return f"init.{segment.video_rate}.{video}.{segment.sound_rate}.{sound}.mp4"


def make_init(name: str) -> bytes:
    """Make the init segment with this name.

    Raises:
        NoSuchSegment: the name is not that of an init segment.
    """
    match = _INIT.fullmatch(name)
    if match is None:
        raise NoSuchSegment(f"{name[:80]!r} is not the name of an init segment")
    video_rate, video_text, sound_rate, sound_text = match.groups()
    try:
        video = _named_format(video_text)
        sound = mp4_audio_format(decode_base64url(sound_text)) if sound_text else None
    except ValueError, BitstreamError:
        video = sound = None
    if video is None or not int(video_rate) or (sound_text and not (sound and int(sound_rate))):
        raise NoSuchSegment(f"init segment {name[:80]!r} has unreadable formats; reload the page")
    return init_segment(
        media_tracks(video, sound, video_rate=int(video_rate), sound_rate=int(sound_rate))
    )


def _named_format(text: str) -> PictureFormat | None:
    config = decode_base64url(text.removeprefix(_H265))
    if text.startswith(_H265):
        return h265_format(parse_h265_config(config)[1])
    return h264_format(parse_avc_config(config)[1])


class SegmentMuxer:
    """Makes media segments; safe for several threads."""

    def __init__(
        self, source: FootageSource, sync: AvSyncCache, transcoders: TranscoderPool
    ) -> None:
        self._source = source
        self._sync = sync
        self._transcoders = transcoders
        self._cache = Cache[tuple[CameraKey, SegmentName], bytes](_MAX_CACHE_BYTES)
        """Transcoded segments; others are cheap to read again."""

    def make(self, key: CameraKey, name: SegmentName, view: ViewOptions = UNALTERED_VIEW) -> bytes:
        """The bytes of a segment, the same each time.

        Args:
            key: the camera.
            name: the segment.
            view: the view that `name` refers to.

        Raises:
            NoSuchSegment: its footage is not stored.
            Busy: its pictures need transcoding, and all transcoders are in use.
        """
        cached = self._cache.get((key, name))
        if cached and any(
            (mark.entry.session, mark.entry.key_us) == (name.session, name.start_us)
            for mark in self._source.marks(key, name.start_us - _AROUND_US, name.start_us + 1)
        ):
            return cached  # its footage still exists
        return self._make(key, name, view)

    def _make(self, key: CameraKey, name: SegmentName, view: ViewOptions) -> bytes:
        pieces = list(self._pieces(key, name))
        if not pieces:
            raise NoSuchSegment(
                f"camera {key}: footage of segment {name} is not stored or was deleted"
            )
        session, last = pieces[0][0], pieces[-1][1]
        sound = playable_tracks(session).sound if name.sound else None
        if name.transcoded_audio != (sound is not None and becomes_aac(sound, AudioUse.PLAYED)):
            raise NoSuchSegment(
                f"camera {key}: segment {name} has another audio format now; reload the page"
            )
        units, open_end, end_ts = _units(session, [piece for _, piece in pieces], name)
        earlier = self._audio_before(key, pieces[0]) if name.sound else []
        earlier, units, transcoded = self._transcode(session, units, open_end, view, earlier)
        # The next segment has the open end, unless it is transcoded and so cannot decode it.
        last_ts = end_ts if transcoded else min((unit.ts for unit in open_end), default=end_ts)
        samples = _video_samples(session, units, last_ts)
        if not samples:
            raise NoSuchSegment(f"camera {key}: segment {name} has no playable picture")
        sync = self._sync.offset_at(session, name.start_us, name.end_us) if name.sound else None
        has_stills = any(piece.flags & PieceFlag.STILL for _, piece in pieces)
        if sync is None and sound is not None and has_stills:  # silence needs only the rates
            rate = playable_tracks(session).video.clock_rate
            sync = AvSync(sound_ts=0, video_ts=0, sound_rate=sound.clock_rate, video_rate=rate)
        if sync is not None:
            cuts = sync.audio_ticks_at(samples[0].pts), sync.audio_ticks_at(end_ts)
            samples += _audio_samples(
                session,
                earlier,
                units,
                sync,
                cuts,
                continues=last.key_us == name.end_us,
                has_stills=has_stills,
            )
        made = fragment(samples, sequence=name.start_us // 1_000_000 & 0xFFFFFFFF)
        if transcoded and len(made) <= _MAX_CACHE_BYTES:
            self._cache.put((key, name), made, size=len(made))
        return made

    def _audio_before(self, key: CameraKey, first: tuple[CameraSession, Piece]) -> list[AccessUnit]:
        """The sound just before a segment, so that timing and encoding continue from it."""
        session, piece = first
        tracks = playable_tracks(session)
        if tracks.sound is None:
            return []
        sound = tracks.sound.index
        reader = FootageReader(sound_reader(tracks.video, tracks.sound), tracks.video.clock_rate)
        marks = self._source.marks(key, piece.wall_us - _LEAD_US, piece.wall_us)
        earlier = [
            before
            for other, before in self._source.read(marks)
            if other == session and not pieces_have_break((other, before), first)
        ]
        earlier.append(piece._replace(payload=piece.payload[: piece.key_offset]))
        return [u for each in earlier for u in reader.read(each) if u.track == sound]

    def _transcode(
        self,
        session: CameraSession,
        units: list[AccessUnit],
        open_end: list[AccessUnit],
        view: ViewOptions,
        before: list[AccessUnit],
    ) -> tuple[list[AccessUnit], list[AccessUnit], bool]:
        """Transcode the sound before a segment and its units; whether pictures were transcoded."""
        transcoding = BrowserTranscoder(playable_tracks(session), self._transcoders, view)
        try:
            # An audio packet belongs to the segment whose sound completes it.
            earlier = list(transcoding.push(before))
            made = list(transcoding.push(units))
            if open_end and transcoding.transcodes:
                rest = transcoding.push(replace(unit, key=False) for unit in open_end)
                made += [u for u in (*rest, *transcoding.finish()) if u.ts < open_end[0].ts]
            made += transcoding.finish()
            return earlier, made, transcoding.transcodes
        finally:
            transcoding.close()

    def _pieces(self, key: CameraKey, name: SegmentName) -> Iterator[tuple[CameraSession, Piece]]:
        """Pieces from the segment's key frame to the next segment's key frame."""
        before: tuple[CameraSession, Piece] | None = None
        from_us, to_us = name.start_us - _AROUND_US, name.end_us + _AROUND_US
        for session, piece in self._source.pieces(key, from_us, to_us, exact=True):
            if session.session != name.session:
                continue
            if before is None:
                if piece.key_us != name.start_us:
                    continue
            elif pieces_have_break(before, (session, piece)):
                return
            if piece.key_us != name.end_us and piece.wall_us >= name.end_us:
                return
            before = (session, piece)
            yield before
            if piece.key_us == name.end_us:
                return


def _video_samples(
    session: CameraSession, units: Iterable[AccessUnit], end_ts: int
) -> list[Sample]:
    video = playable_tracks(session).video
    pictures = [unit for unit in units if unit.track == video.index]
    entry = keyframe_format(session, pictures[0]) if pictures else None
    if entry is None:
        return []
    made = VideoSampleBuilder(entry, video.clock_rate)
    samples = [sample for unit in pictures for sample in made.push(unit)]
    return samples + made.finish(end_ts)


def _audio_samples(
    session: CameraSession,
    earlier: Iterable[AccessUnit],
    units: Iterable[AccessUnit],
    sync: AvSync,
    cuts: tuple[int, int],
    *,
    continues: bool,
    has_stills: bool,
) -> list[Sample]:
    """The sound of a segment.

    It begins where the sound of the segment before ends, even if packets were lost there. If there
    was sound shortly before the cut, that is the end of this sound; else it is the cut.
    """
    sound = playable_tracks(session).sound
    if sound is None:
        return []
    made, ticks = audio_sample_builder(sound, fills_opus=has_stills), frame_ticks(sound)
    near = round(_NEAR_S * sync.sound_rate)
    before = max((sync.audio_ticks(unit.ts) + ticks for unit in earlier), default=0)
    made.begin(before if before > cuts[0] - near else cuts[0])
    samples: list[Sample] = []
    end = cuts[0]
    for unit in units:
        # Some cameras begin their timestamps at 0, and MP4 has no times before that.
        if unit.track == sound.index and (time := sync.audio_ticks(unit.ts)) >= 0:
            samples += made.push(unit, time)
            end = time + ticks
    return samples + made.finish(0 if continues and end > cuts[1] - near else cuts[1])


def _units(
    session: CameraSession, pieces: list[Piece], name: SegmentName
) -> tuple[list[AccessUnit], list[AccessUnit], int]:
    """The access units of a segment, those of its open end, and the next segment's timestamp.

    An open end is the next key frame with the B-frames that follow it and are shown before it.
    """
    tracks = playable_tracks(session)
    wanted = [tracks.video, tracks.sound] if tracks.sound and name.sound else [tracks.video]
    packets = AccessUnitReader(wanted, decodable_only=True)
    reader = FootageReader(packets, tracks.video.clock_rate, from_key=True)
    last = pieces[-1]
    if last.key_us != name.end_us:
        units = list(reader.read_all(pieces))
        return units, [], timestamp_at(last, name.end_us, tracks.video.clock_rate)
    end_ts = keyframe_timestamp(session, last)
    before_key = last._replace(payload=last.payload[: last.key_offset])
    units = [unit for piece in (*pieces[:-1], before_key) for unit in reader.read(piece)]
    # Without a marker bit (quirk 28), a picture ends only when the next one begins.
    video = tracks.video.index
    after = [unit for unit in packets.read(last.payload[last.key_offset :]) if unit.track == video]
    rest = list(takewhile(lambda unit: unit.ts < end_ts, after))
    leading = list(takewhile(lambda unit: unit.ts < end_ts, after[len(rest) + 1 :]))
    return units + rest, [after[len(rest)], *leading] if leading else [], end_ts
