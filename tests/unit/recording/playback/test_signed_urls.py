import pytest

from kilocam.recording.playback import (
    MediaUrlKeys,
    MediaUrlRefused,
    sign_media_url,
    verify_media_url,
)
from kilocam.recording.playback.signed_urls import PERIOD_US, decode_base64url, encode_base64url

OLD = MediaUrlKeys(current="k1", keys={"k1": b"one"})
ROTATED = MediaUrlKeys(current="k2", keys={"k1": b"one", "k2": b"two"})
RESOURCE = "default/gate/1-5-9-v.m4s"
NOW = 300_000 * PERIOD_US


def test_token_is_valid_for_at_least_six_hours() -> None:
    for start in (NOW, NOW + PERIOD_US - 1):
        token = sign_media_url(OLD, RESOURCE, start)
        verify_media_url(OLD, token, RESOURCE, start + PERIOD_US)
        with pytest.raises(MediaUrlRefused, match="expired"):
            verify_media_url(OLD, token, RESOURCE, start + 2 * PERIOD_US)


def test_tokens_are_equal_within_six_hours() -> None:
    assert sign_media_url(OLD, RESOURCE, NOW) == sign_media_url(OLD, RESOURCE, NOW + PERIOD_US - 1)


def test_an_old_key_still_verifies_after_rotation() -> None:
    verify_media_url(ROTATED, sign_media_url(OLD, RESOURCE, NOW), RESOURCE, NOW)
    assert sign_media_url(ROTATED, RESOURCE, NOW).startswith("k2.")


def test_removed_key_no_longer_verifies() -> None:
    token = sign_media_url(ROTATED, RESOURCE, NOW)
    with pytest.raises(MediaUrlRefused, match="valid"):
        verify_media_url(OLD, token, RESOURCE, NOW)


def test_repr_hides_keys() -> None:
    assert "one" not in repr(OLD)


def test_base64_must_be_canonical() -> None:
    assert decode_base64url(encode_base64url(b"\xff\xfe\xfd")) == b"\xff\xfe\xfd"
    for text in ("_", "AB", "A A=", "é", "AA=="):
        with pytest.raises(ValueError, match=r".+"):
            decode_base64url(text)
