"""Playable tracks of a session, and the formats of their samples."""

from dataclasses import dataclass
from functools import lru_cache

from kilocam.core import CameraSession, Track
from kilocam.media.bitstream import (
    BitstreamError,
    H264NalKind,
    H264Sps,
    H265NalKind,
    h264_nal_kind,
    h265_nal_kind,
    h265_reorder_frames,
    parse_avc_config,
    parse_h264_sps,
    parse_h265_config,
    parse_mpeg4_layer,
    player_sps,
)
from kilocam.media.codecs import (
    AacFormat,
    H264Format,
    H265Format,
    MediaTrack,
    Mp4AudioFormat,
    Mpeg4Format,
    PictureFormat,
    h264_format,
    rtp_picture_format,
)
from kilocam.media.rtsp import AccessUnit, UnitKind
from kilocam.media.rtsp.access_unit_reader import SDP_PARAMETER_SETS
from kilocam.recording.playback.audio_formats import AudioUse, audio_format_for, sent_audio_format
from kilocam.recording.playback.errors import NotPlayable

VIDEO_TRACK_ID, AUDIO_TRACK_ID = 1, 2
MAX_REORDER_DEPTH = 16
"""Maximum frames in the decoded picture buffer (H.264 section A.3.1)."""
_H265_DEPTH = 4
"""Reorder depth assumed for H.265 whose SPS cannot be read; cameras use less."""
OTHER_CODECS = {"h265": "H.265", "mp4v-es": "MPEG-4", "jpeg": "JPEG"}
"""Playable video codecs besides H.264, with their names for the user."""
_SLOWEST_S = 0.2
"""Time between frames that is assumed if pictures are reordered: 5 frames a second."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlayableTracks:
    """The tracks of a session that can be played."""

    video: Track
    sound: Track | None
    left_out: tuple[str, ...]
    """Tracks that cannot be played, with reasons for the user."""
    rotation: int
    camera_rotation: int | None


_CONVERTED = "to convert future recordings, begin the camera's address with gst+rtsp://"


@lru_cache(maxsize=1024)
def playable_tracks(session: CameraSession) -> PlayableTracks:
    """Find the tracks of a session that can be played.

    Raises:
        NotPlayable: the session has no video in a supported codec.
    """
    video = next((track for track in session.tracks if track.media == "video"), None)
    if video is None or not (video.codec == "h264" or video.codec in OTHER_CODECS):
        codec = video.codec if video else "no video"
        raise NotPlayable(
            f"camera {session.camera!r} sends {codec or 'an unknown codec'}; it is recorded, but "
            f"only H.264, H.265, MPEG-4 part 2 and Motion JPEG can be played; {_CONVERTED}"
        )
    sound, left_out = None, []
    for track in session.tracks:
        if track is video:
            continue
        if sound is None and sent_audio_format(track) is not None:
            sound = track
        else:
            left_out.append(
                f"track {track.index} ({track.media}, {track.codec or 'unknown codec'}) is "
                f"recorded, but MP4 cannot hold it; {_CONVERTED}"
            )
    return PlayableTracks(
        video=video,
        sound=sound,
        left_out=tuple(left_out),
        rotation=session.rotation,
        camera_rotation=session.camera_rotation,
    )


def keyframe_format(session: CameraSession, key: AccessUnit) -> PictureFormat | None:
    """The format of a recorded or transcoded key frame; its rotation may be missing."""
    if key.kind is UnitKind.H264 and key.parameter_sets:
        return h264_format(key.parameter_sets)
    return recorded_format(playable_tracks(session), key.parameter_sets)


def recorded_format(tracks: PlayableTracks, sets: tuple[bytes, ...]) -> PictureFormat | None:
    """The format of a recorded key frame, from its parameter sets or else those of the SDP."""
    video = tracks.video
    if not sets and video.codec in SDP_PARAMETER_SETS:
        sets = SDP_PARAMETER_SETS[video.codec](video.fmtp)
    return rtp_picture_format(video.codec, sets, tracks.rotation)


@lru_cache(maxsize=1024)
def low_delay_format(entry: PictureFormat, *, live: bool = False) -> PictureFormat:
    """The format with an SPS that lets players show the first picture of H.264 without delay."""
    if not isinstance(entry, H264Format):
        return entry
    sets = [
        player_sps(n, live=live) if h264_nal_kind(n) == H264NalKind.SPS else n
        for n in parameter_sets_of(entry)
    ]
    return rtp_picture_format("h264", tuple(sets), entry.rotation) or entry


def session_audio_format(session: CameraSession) -> Mp4AudioFormat | None:
    """The format in which a session's sound is played; None if it has no playable sound."""
    sound = playable_tracks(session).sound
    entry = audio_format_for(sound, AudioUse.PLAYED) if sound is not None else None
    return entry if isinstance(entry, AacFormat) else None


@lru_cache(maxsize=1024)
def reorder_depth(entry: PictureFormat) -> int:
    """Number of frames that may precede a frame in decoding order but follow it when shown."""
    if isinstance(entry, H264Format):
        return _sps_of(entry).reorder_frames
    if isinstance(entry, Mpeg4Format):
        return 0 if parse_mpeg4_layer(entry.config).low_delay else 1
    if not isinstance(entry, H265Format):
        return 0
    sps = next(nal for nal in parameter_sets_of(entry) if h265_nal_kind(nal) == H265NalKind.SPS)
    try:
        return min(h265_reorder_frames(sps), MAX_REORDER_DEPTH)
    except BitstreamError:
        return _H265_DEPTH


@lru_cache(maxsize=1024)
def decoding_delay(entry: PictureFormat, clock_rate: int) -> int:
    """Ticks by which presentation is delayed, so that each picture is decoded in time."""
    rate = _sps_of(entry).frame_rate if isinstance(entry, H264Format) else None
    frame_s = max(_SLOWEST_S, min(1.0, 1 / rate) if rate else 0.0)
    return round(reorder_depth(entry) * frame_s * clock_rate)


def media_tracks(
    video: PictureFormat, sound: Mp4AudioFormat | None, *, video_rate: int, sound_rate: int
) -> tuple[MediaTrack, ...]:
    """The tracks of an MP4 with these formats."""
    tracks = [MediaTrack(id=VIDEO_TRACK_ID, timescale=video_rate, formats=(video,))]
    if sound is not None:
        tracks.append(MediaTrack(id=AUDIO_TRACK_ID, timescale=sound_rate, formats=(sound,)))
    return tuple(tracks)


def parameter_sets_of(entry: PictureFormat) -> tuple[bytes, ...]:
    """The parameter sets of a format of H.264 or H.265; empty for other codecs."""
    if isinstance(entry, H265Format):
        return parse_h265_config(entry.config)[1]
    return parse_avc_config(entry.config)[1] if isinstance(entry, H264Format) else ()


def _sps_of(entry: H264Format) -> H264Sps:
    sets = parameter_sets_of(entry)
    return parse_h264_sps(next((nal for nal in sets if h264_nal_kind(nal) == H264NalKind.SPS), b""))
