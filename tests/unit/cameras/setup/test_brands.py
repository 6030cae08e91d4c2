"""The file of known cameras, and logins in addresses."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.cameras.setup.brands import brand_url, identify_brand, known_brands
from kilocam.core import redact_camera_url
from kilocam.fleet import InvalidField, check_camera_url
from kilocam.fleet.camera_logins import share_login, split_login, with_login

RELEASED = {
    "Amcrest": "/cam/realmonitor?channel=1&subtype=0",
    "Axis": "/axis-media/media.amp?videocodec=h264",
    "Bosch": "/rtsp_tunnel?h26x=4&line=1&inst=1",
    "Dahua": "/cam/realmonitor?channel=1&subtype=0",
    "Foscam": ":88/videoMain",
    "Hanwha Vision": "/profile2/media.smp",
    "Hikvision": "/Streaming/Channels/101",
    "Reolink": "/Preview_01_main",
    "TP-Link Tapo": "/stream1",
    "Uniview": "/media/video1",
}
IN_PATH = "rtsp://cam/user={user}_password={password}_channel=1"


def test_released_brands_give_the_same_addresses():
    assert {name: brand_url("cam", name) for name in RELEASED} == {
        name: f"rtsp://cam{rest}" for name, rest in RELEASED.items()
    }


def test_every_brand_has_sources_and_valid_addresses_that_hide_the_password():
    for brand in known_brands().values():
        assert brand.sources
        assert brand.main or brand.settings
        assert all(1 <= fault.quirk <= 37 for fault in brand.faults)
        assert all(name == name.lower() for name in (*brand.onvif_names, *brand.rtsp_names))
        for pair in (brand.streams("cam"), *brand.fallback_streams("cam")):
            for url in filter(None, (pair.main, pair.sub)):
                whole = check_camera_url("new", with_login(url, "me", "s3cr&t/_x="))
                assert not re.search("s3cr|[{}]", redact_camera_url(whole))


@pytest.mark.parametrize(
    ("signs", "name"),
    [
        ({"onvif": "HIKVISION DS-2CD2032-I"}, "Hikvision"),
        ({"onvif": "Amcrest IP2M-841", "rtsp": "Rtsp Server/3.0"}, "Amcrest"),
        ({"rtsp": 'Digest realm="BC Streaming Media"'}, "Reolink"),
        ({"url": "rtsp://cam/h264Preview_01_sub"}, "Reolink"),
        ({"url": "rtsp://cam/stream1"}, None),
        ({"url": "rtsp://cam/media/video1"}, None),
        ({"onvif": "Taxis Ltd"}, None),
    ],
)
def test_brand_is_identified(signs, name):
    assert getattr(identify_brand(**signs), "name", None) == name


def test_brand_without_the_wanted_stream_is_refused():
    for brand, field in (("UniFi Protect", "brand"), ("Sonoff", "sub_stream")):
        with pytest.raises(InvalidField) as raised:
            brand_url("cam", brand, sub_stream=True)
        assert raised.value.field == field


@given(st.text(min_size=1), st.text(min_size=1))
def test_login_comes_out_as_it_went_in(user, password):
    for url in ("rtsp://cam:554/main", IN_PATH):
        assert split_login(with_login(url, user, password)) == (url, user, password)


def test_sub_stream_shares_the_login_only_with_its_own_host():
    url, earlier = "rtsp://me:new@cam/main", "rtsp://me:old@cam/main"
    assert share_login(url, "rtsp://CAM:8554/sub") == "rtsp://me:new@CAM:8554/sub"
    assert share_login(url, with_login(IN_PATH, "me", "old"), earlier_url=earlier) == with_login(
        IN_PATH, "me", "new"
    )
    for unchanged in ("", "rtsp://other/sub", "rtsp://me:old@other/sub", "rtsp://you:own@cam/sub"):
        assert share_login(url, unchanged, earlier_url=earlier) == unchanged


def test_new_login_replaces_the_hidden_one_in_a_path():
    shown = redact_camera_url(with_login(IN_PATH, "me", "old"))
    assert with_login(shown, "me", "new") == with_login(IN_PATH, "me", "new")


@pytest.mark.parametrize(
    "sub", ["rtsp://cam/{password}", "rtsp://cam/?user={password}", "http://cam/pwd={password}"]
)
def test_password_is_not_put_where_it_would_be_shown(sub):
    with pytest.raises(InvalidField):
        share_login("rtsp://me:secret@cam/main", sub)
