"""Ids and labels of events, and the version of the analysis pipeline."""

from blake3 import blake3

from kilocam.core import CameraKey, CameraSession, make_timed_id

PIPELINE_VERSION = "1"
"""Version of the pipeline. Camera, window start and version identify a result."""


def event_id(key: CameraKey, window_start_us: int, ordinal: int, kind: str = "") -> str:
    """Id of the `ordinal`-th event of a kind that begins in a window; the same on every run.

    The id starts with the time of the window (`make_timed_id`). Parts that are found later may
    be earlier, by up to `MAX_BEFORE_ID_US`.

    Args:
        key: the camera.
        window_start_us: start of the window; for speech and sounds, the start of the sound.
        ordinal: counts from 0.
        kind: `TEXT`, `SPEECH`, the label of a sound, or the labels of a backfill; empty for objects
            of the first analysis.
    """
    name = f"{key}/{window_start_us}/{ordinal}{kind}"
    return make_timed_id(
        window_start_us, blake3(name.encode(), derive_key_context=_CONTEXT).digest(6)
    )


_CONTEXT = "kilocam 2026 event id"


AUDIO_CODECS = frozenset({
    "mpeg4-generic", "mp4a-latm", "opus", "pcmu", "pcma", "l16", "pcm", "g722", "g723",
    "g726-16", "g726-24", "g726-32", "g726-40",
})  # fmt: skip
"""Audio codecs that can be decoded."""


def has_supported_audio(session: CameraSession) -> bool:
    """Whether a track has audio in a codec that can be decoded."""
    return any(track.media == "audio" and track.codec in AUDIO_CODECS for track in session.tracks)
