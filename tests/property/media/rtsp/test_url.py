"""Whoever reads a camera's address reads the same host, or nobody connects by it."""

from hypothesis import given
from hypothesis import strategies as st

from kilocam.core import is_ambiguous_url, url_login
from kilocam.media.rtsp import LocalProtocolError, parse_url

_SIGNS = st.text(st.sampled_from("ab1:/?@%"), max_size=12)


@given(password=_SIGNS, host=st.sampled_from(["cam", "cam:554", "10.0.0.7"]), path=_SIGNS)
def test_password_never_becomes_part_of_the_host(password: str, host: str, path: str) -> None:
    """Whatever somebody forgot to escape: the camera that was meant, or a refusal."""
    address = f"rtsp://user:{password}@{host}/{path.replace('@', '')}"
    if is_ambiguous_url(address):
        return
    try:
        url = parse_url(address)
    except LocalProtocolError:
        return
    assert url.host == host.partition(":")[0]
    assert url_login(address) == f"user:{password}"
