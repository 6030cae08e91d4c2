"""A camera gets only the detections of its own channel."""

import pytest

from kilocam.cameras.onvif import MediaProfile
from kilocam.cameras.onvif.channel_filter import ChannelFilter
from kilocam.cameras.onvif.detections import CameraDetection


@pytest.mark.parametrize(
    ("listed", "path", "named", "expected"),
    [
        ("12", "live?channel=2", ["1", "2", "config2", "3", ""], ["2", "config2"]),
        ("12", "live?channel=2", ["other name", ""], ["other name", ""]),
        ("12", "live?channel=2", ["a", "b"], None),
        ("12", "other", ["1", ""], None),
        ("12", "live", ["1"], None),
        ("1", "other", ["1", "config1", ""], ["1", "config1", ""]),
        ("1", "other", ["1", "2"], None),
        ("1", "live", ["a", "b"], ["a", "b"]),
        ("", "live", ["1"], ["1"]),
        ("", "live", ["1", "2"], None),
    ],
)
def test_detections_are_selected_by_their_source(listed, path, named, expected):
    profiles = [
        MediaProfile(
            token=e,
            video_source=e,
            source_configuration=f"config{e}",
            url=f"rtsp://nvr/live?channel={e}",
        )
        for e in listed
    ]
    channels = ChannelFilter(profiles, f"rtsp://nvr/{path}")
    selected = channels.select(
        [
            CameraDetection(
                label="person", is_active=True, topic="people", video_sources=frozenset({e} - {""})
            )
            for e in named
        ]
    )
    assert ["".join(each.video_sources) for each in selected] == (expected or [])
    assert channels.is_unclear == (expected is None)
