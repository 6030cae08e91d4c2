"""Reports why the video of a running camera cannot be played or analysed."""

from kilocam.core import Track
from kilocam.recording.types.sub_streams import ANALYSED_CODECS

CHECKS = 12
"""Number of comparisons, one every 5 s, over which the share of playable frames is measured. They
span a minute, the longest GOP that is analysed."""
_MIN_SHARE = 0.5
_MIN_FRAMES = 10
"""If fewer frames than this arrived in the last minute, their playable share is not reported."""
_MAX_GOP_US = 30_500_000
_KEY_CHECKS = 7
"""After this number of comparisons without a key frame, key frames are over 30 s apart."""
_REMEDY = "set the camera's key frame interval (GOP, I-frame interval) to 2 s"


class PlayableShare:
    """Compares a session's playable frames with those received, and words a notice if few are.

    A frame can be played if it follows a key frame and no packet is missing in between.

    Args:
        track: the reference track.
        has_keys: key frames of the codec are recognised; otherwise nothing is compared.
    """

    __slots__ = ("_has_keys", "_history", "_is_gop_long", "_key_us", "_keyless_checks", "notice")

    def __init__(self, track: Track, *, has_keys: bool) -> None:
        self._has_keys = has_keys
        self._history: list[tuple[int, int]] = [(0, 0)]
        self._key_us = self._keyless_checks = 0
        self._is_gop_long = False
        self.notice = ""
        """The problem with the video and its remedy, for the operator; empty without a problem."""
        if track.media == "video" and track.codec not in ANALYSED_CODECS:
            self.notice = (
                f"the video codec {track.codec[:20] or 'of this camera'} is recorded, but can be "
                "neither played nor analysed; choose H.264 in the camera"
            )

    def compare(self, received: int, playable: int, key_us: int) -> None:
        """Update `notice` from the total frame counts and the last key frame's time (or 0)."""
        if not self._has_keys:
            return
        self._history.append((received, playable))
        rare_keys = self._check_key_frames(key_us) if received else ""
        self.notice = self._compare_last_minute(received, playable) or rare_keys

    def _check_key_frames(self, key_us: int) -> str:
        if key_us != self._key_us:
            self._is_gop_long = bool(self._key_us) and key_us - self._key_us > _MAX_GOP_US
            self._key_us, self._keyless_checks = key_us, 0
        else:
            self._keyless_checks += 1
        if self._keyless_checks < _KEY_CHECKS and not self._is_gop_long:
            return ""
        if not key_us:
            return f"the camera sends no key frames, so nothing is played or analysed; {_REMEDY}"
        return f"key frames are more than 30 s apart, so much is not analysed; {_REMEDY}"

    def _compare_last_minute(self, received: int, playable: int) -> str:
        if len(self._history) <= CHECKS:
            return ""
        old_received, old_playable = self._history.pop(0)
        received, playable = received - old_received, playable - old_playable
        if received < _MIN_FRAMES or playable >= _MIN_SHARE * received:
            return ""
        if playable:
            return (
                f"only {playable} of {received} pictures of the last minute can be played, "
                "as packets are missing; check the camera's network and load"
            )
        return (
            f"none of {received} pictures of the last minute can be played, "
            f"as no key frame came; {_REMEDY}"
        )
