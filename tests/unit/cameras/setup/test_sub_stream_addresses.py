"""The addresses that are tried for a sub stream."""

import pytest

from kilocam.cameras.onvif import MediaProfile
from kilocam.cameras.setup.brands import known_brands
from kilocam.cameras.setup.sub_stream_addresses import addresses_by_brand, addresses_by_onvif

RECORDER = [
    MediaProfile(
        token=name, video_source=name[0], width=width, height=width, url=f"rtsp://x/{name}"
    )
    for name, width in {"a-big": 1920, "a-small": 640, "b-big": 1920, "b-small": 640}.items()
]


def test_each_brand_gives_its_own_sub_stream():
    for brand in known_brands().values():
        for pair in (brand.streams("cam"), *brand.fallback_streams("cam")):
            if pair.sub:
                assert addresses_by_brand(pair.main) == [pair.sub], brand.name
                assert pair.sub not in addresses_by_brand(pair.sub)


@pytest.mark.parametrize(
    ("main", "sub"),
    [
        ("/streaming/channels/1601/?transportmode=a", "/streaming/channels/1602/?transportmode=a"),
        ("/cam/realmonitor?subtype=0&channel=10", "/cam/realmonitor?subtype=1&channel=10"),
        ("/h265Preview_03_main", "/h265Preview_03_sub"),
        ("/axis-media/media.amp", "/axis-media/media.amp?resolution=640x360"),
        ("/flv?stream=channel2_main.bcs", "/flv?stream=channel2_ext.bcs"),
        ("/user=a_password=b_channel=4_stream=0.sdp", "/user=a_password=b_channel=4_stream=1.sdp"),
        ("/stream1#sha256=00", "/stream2#sha256=00"),
    ],
)
def test_server_channel_and_parameters_stay(main, sub):
    assert addresses_by_brand(f"rtsps://[::1]:8322{main}") == [f"rtsps://[::1]:8322{sub}"]


@pytest.mark.parametrize("url", ["rtsp://cam", "rtsp://cam/gate", "rtsp://cam/stream2", "nonsense"])
def test_unknown_path_gives_no_address(url):
    assert addresses_by_brand(url) == []


def test_onvif_gives_the_own_channel_on_the_own_server():
    assert addresses_by_onvif("rtsps://cam:322/b-big", RECORDER) == ["rtsps://cam:322/b-small"]
    assert addresses_by_onvif("rtsp://cam/b-small", RECORDER) == []


def test_onvif_gives_all_channels_for_an_unknown_path():
    found = addresses_by_onvif("rtsp://cam/gate", RECORDER)
    assert found == ["rtsp://cam/a-small", "rtsp://cam/b-small"]
