"""Errors of playback.

PlaybackError               footage cannot be shown; the text is one line for the user
├── NoFootage               nothing was recorded then; `gap` has the cause
├── NoPicture               footage exists, but no picture of it can be decoded
├── NotPlayable             the camera's codecs cannot be played
├── NoSuchSegment           no stored footage matches the name of a media segment
├── NoSuchSession           there is no WebRTC session with this name
├── OfferRefused            a browser's WebRTC offer cannot be answered
├── MediaUrlRefused         a media URL is forged, expired or signed with an unknown key
└── Busy                    too many requests are read, decoded or transcoded at once
"""

from kilocam.core import Gap, KilocamError


class PlaybackError(KilocamError):
    """Footage cannot be shown."""


class NoFootage(PlaybackError):
    """Nothing was recorded at that moment."""

    def __init__(self, text: str, gap: Gap) -> None:
        super().__init__(text)
        self.gap = gap


class NoPicture(PlaybackError):
    """Footage exists, but no picture of it can be decoded."""


class NotPlayable(PlaybackError):
    """The camera's codecs cannot be played."""


class NoSuchSegment(PlaybackError):
    """No stored footage matches the name of a media segment."""


class NoSuchSession(PlaybackError):
    """There is no WebRTC session with this name."""


class OfferRefused(PlaybackError):
    """A browser's WebRTC offer cannot be answered."""


class MediaUrlRefused(PlaybackError):
    """A media URL is forged, expired or signed with an unknown key."""


class Busy(PlaybackError):
    """Too many requests are read, decoded or transcoded at once; try again."""
