"""Tells whether a session delivers video, and ends one that has not for too long.

Pictures before the first key frame cannot be decoded. They are stored, with their sound, but if no
key frame comes within 15 s, their time is also stored as a gap.
"""

from kilocam.cameras.ingest.errors import NoVideo
from kilocam.cameras.ingest.piece_stamper import PieceStamper
from kilocam.core import SECOND_US, Gap, GapCause
from kilocam.core.types.footage import NO_KEY_FRAMES

REPORT_US = 5_000_000
"""The time between two rounds of a session's periodic tasks."""
MEDIA_SILENCE_US = 30_000_000
"""A session without a video packet for this time is ended. The time allows cameras with one frame
in ten seconds; a crashed encoder sends none at all."""
_STOPPED_US = 10_000_000
KEYLESS_US = 70_000_000
"""A session whose frames cannot be decoded for this time is ended, as a new session usually begins
with a key frame. The time exceeds the longest GOP that is analysed."""
_USUAL_WAIT_US = 15_000_000
"""Time to wait for a session's first key frame before a gap is stored. The first check comes early,
so the real wait is at least 10 s."""
KEYLESS = (
    f"{NO_KEY_FRAMES}, so nothing can be played or analysed; restart the camera, and set its key "
    "frame interval to 2 s"
)


class VideoCheck:
    """Checks every 5 s that a session delivers video that can be decoded.

    It counts these rounds instead of reading a clock, so that a freeze of this process is not taken
    for a silent camera.

    Args:
        stamper: counts the frames of the session.
        media: the kind of its reference track.
        has_keys: key frames of its codec are recognised.
    """

    __slots__ = (
        "_gap_end_us",
        "_has_keys",
        "_keyless",
        "_media",
        "_playable",
        "_silent",
        "_stamper",
    )

    def __init__(self, stamper: PieceStamper, media: str, *, has_keys: bool) -> None:
        self._stamper = stamper
        self._media = media
        self._has_keys = has_keys
        self._silent = -1  # the first round runs before media can arrive
        self._keyless = self._playable = 0
        self._gap_end_us = 0
        """End of the stored gap before the first key frame; 0 without one."""

    @property
    def has_begun(self) -> bool:
        """Whether a frame has come that can be decoded."""
        return bool(self._stamper.playable_frames if self._has_keys else self._stamper.frames)

    @property
    def lack(self) -> str:
        """A message if the video or its first key frame is overdue; empty if all is well."""
        if self._gap_end_us and not self.has_begun:
            return KEYLESS
        if self._silent > 1 and not self._stamper.has_media_arrived:
            limit_us = max(_STOPPED_US, self._stamper.max_pause_us)
            if self._silent * REPORT_US >= limit_us:
                return f"the camera is connected, but sends no {self._media}"
        return ""

    def count_round(self) -> None:
        """Run one check. Raises `NoVideo` if video or key frames have been missing for too long."""
        stamper = self._stamper
        self._silent = 0 if stamper.has_media_arrived else self._silent + 1
        if stamper.playable_frames != self._playable:
            self._playable, self._keyless = stamper.playable_frames, 0
        elif self._has_keys and stamper.has_media_arrived and stamper.frames > 1:
            self._keyless += 1
        stamper.has_media_arrived = False
        if self._gap_end_us or (self._keyless * REPORT_US >= _USUAL_WAIT_US and not self.has_begun):
            self._extend_gap()
        if self._silent * REPORT_US >= MEDIA_SILENCE_US:
            raise NoVideo(
                f"no {self._media} for {MEDIA_SILENCE_US // SECOND_US} s on an open connection; "
                "reconnecting"
            )
        if self._keyless * REPORT_US >= KEYLESS_US:
            raise NoVideo(KEYLESS, GapCause.PROTOCOL)

    def finish(self) -> None:
        """At the session's end, store the rest of the time before its first key frame as a gap."""
        if self._gap_end_us or (self._has_keys and self._stamper.frames and not self.has_begun):
            self._extend_gap()

    def _extend_gap(self) -> None:
        stamper = self._stamper
        start_us = self._gap_end_us or stamper.first_us
        if (end_us := stamper.first_key_us or stamper.end_us) > start_us:
            gap = Gap(start_us=start_us, end_us=end_us, cause=GapCause.PROTOCOL, detail=KEYLESS)
            stamper.store_gap(gap)
            self._gap_end_us = end_us
