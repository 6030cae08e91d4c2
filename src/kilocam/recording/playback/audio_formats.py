"""Audio formats for playback, export and live viewers."""

from enum import Enum

from kilocam.core import Track
from kilocam.media.bitstream import parse_audio_config
from kilocam.media.codecs import (
    AAC_FRAME,
    AacFormat,
    AnyAudioFormat,
    OpusFormat,
    aac_format_for,
    rtp_audio_format,
)
from kilocam.media.rtsp import aac_config_of_track

_NAMES = {"pcmu": "G.711", "pcma": "G.711", "g722": "G.722", "g723": "G.723.1", "opus": "Opus"}
_OPUS_USUAL = 960


class AudioUse(Enum):
    """Purpose of the sound, which decides its format."""

    PLAYED = "AAC, the only codec that every player of H.264 supports"
    EXPORTED = "the camera's codec if MP4 can hold it, else AAC"
    LIVE = "the camera's codec; converted later for each kind of viewer"


def sent_audio_format(track: Track) -> AnyAudioFormat | None:
    """The format in which the camera sent an audio track; None if it cannot be decoded.

    For AAC without a configuration in the SDP, this is a guess.
    """
    return rtp_audio_format(
        track.codec,
        rate=track.clock_rate,
        channels=track.channels,
        config=aac_config_of_track(track),
    )


def audio_format_for(track: Track, use: AudioUse) -> AnyAudioFormat | None:
    """The format in which an audio track is used for a purpose."""
    entry = sent_audio_format(track)
    if entry is None or (isinstance(entry, AacFormat) and aac_config_of_track(track)):
        return entry
    if use is AudioUse.LIVE and not isinstance(entry, AacFormat):
        return entry
    if use is AudioUse.EXPORTED and isinstance(entry, OpusFormat):
        return entry
    return aac_format_for(track.clock_rate, track.channels)


def becomes_aac(track: Track, use: AudioUse) -> bool:
    """Whether the sound is transcoded to AAC: another codec, or AAC without a configuration."""
    return isinstance(audio_format_for(track, use), AacFormat) and not aac_config_of_track(track)


def audio_transcoding_note(track: Track, use: AudioUse) -> str:
    """A note for the user if the sound is transcoded; else empty."""
    if not becomes_aac(track, use):
        return ""
    name = _NAMES.get(track.codec, track.codec.upper())
    return f"the original sound ({name}): converted to AAC, which every player supports"


def frame_ticks(track: Track, use: AudioUse = AudioUse.PLAYED) -> int:
    """Duration of an audio frame in ticks of its clock; 0 if frames differ in length."""
    entry = audio_format_for(track, use)
    if isinstance(entry, OpusFormat):
        return _OPUS_USUAL
    if not isinstance(entry, AacFormat):
        return 0
    if becomes_aac(track, use):
        return round(AAC_FRAME * track.clock_rate / entry.sample_rate)
    config = parse_audio_config(entry.config)
    return round(config.frame_samples * track.clock_rate / config.sample_rate)
