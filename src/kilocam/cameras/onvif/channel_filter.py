"""Picks a camera's detections from those of its device, which may be an NVR with many channels."""

from collections.abc import Sequence

from kilocam.cameras.onvif.detections import CONTACTS, CameraDetection
from kilocam.cameras.onvif.profiles import MediaProfile, find_own_sources

_MAX_TOPIC_COUNT = 256


class ChannelFilter:
    """Never guesses: a detection of another channel would show its users what happens there.

    Profiles can be missing or incomplete. So a topic that comes under two names also shows that
    the device has several channels.
    """

    def __init__(self, profiles: Sequence[MediaProfile], camera_url: str) -> None:
        self._source_of = {e.source_configuration: e.video_source for e in profiles}
        self._source_of |= {e.video_source: e.video_source for e in profiles}
        self._listed = {each.video_source for each in profiles} - {""}
        own = find_own_sources(profiles, camera_url) - {""}
        self._own = own if len(own) == 1 else set()
        self._first_sources: dict[str, set[str]] = {}
        self._shared_topics: set[str] = set()
        self._has_heard_own = False

    @property
    def is_unclear(self) -> bool:
        """Whether the device has several channels, and none is known to be the camera's."""
        if self._own:
            return bool(self._shared_topics) and not self._has_heard_own
        return bool(self._shared_topics) or len(self._listed) > 1

    def select(self, detections: Sequence[CameraDetection]) -> list[CameraDetection]:
        """The camera's part of an answer."""
        if self._own and self._own == self._listed:
            return list(detections)
        named = [(e, {self._source_of.get(n) or n for n in e.video_sources}) for e in detections]
        for each, sources in named:
            self._has_heard_own |= bool(sources & self._own)
            if sources and len(self._first_sources) < _MAX_TOPIC_COUNT:
                self._first_sources.setdefault(each.topic, sources)
            if sources and self._first_sources.get(each.topic, sources).isdisjoint(sources):
                self._shared_topics.add(each.topic)
        return [each for each, sources in named if self._is_own(each, sources)]

    def _is_own(self, detection: CameraDetection, sources: set[str]) -> bool:
        if not sources and detection.label in CONTACTS:  # it belongs to the whole device
            return True
        if self._own and sources & self._listed:
            return bool(sources & self._own)
        return not self.is_unclear and detection.topic not in self._shared_topics
