"""Compares received frames with playable ones, and reports when too few can be played."""

CHECKS = 12
"""Comparisons in a period, one every 5 s: a minute, which is the longest GOP that can be played."""
_MIN_SHARE = 0.5
_MIN_FRAMES = 10
"""With fewer frames there is no report."""


class PlayableShare:
    """Compares the playable frames of a session.

    A frame can be played if it follows a key frame and no packet is missing in between.

    Args:
        has_keys: key frames of the codec are recognised; otherwise nothing is compared.
    """

    __slots__ = ("_has_keys", "_history", "notice")

    def __init__(self, *, has_keys: bool) -> None:
        self._has_keys = has_keys
        self._history: list[tuple[int, int]] = [(0, 0)]
        self.notice = ""
        """The report while too few frames can be played; otherwise empty."""

    def compare(self, received: int, playable: int) -> None:
        """Compare the last minute; the arguments are the total numbers of frames."""
        if not self._has_keys:
            return
        self._history.append((received, playable))
        if len(self._history) <= CHECKS:
            return
        old_received, old_playable = self._history.pop(0)
        received_frames, playable = received - old_received, playable - old_playable
        if received_frames < _MIN_FRAMES or playable >= _MIN_SHARE * received_frames:
            self.notice = ""
        elif playable:
            self.notice = (
                f"only {playable} of {received_frames} pictures of the last minute can be played, "
                "as packets are missing; check the camera's network and load"
            )
        else:
            self.notice = (
                f"none of {received_frames} pictures of the last minute can be played, "
                "as no key frame came; set the camera's key frame interval (GOP, I-frame interval) "
                "to 2 s"
            )
