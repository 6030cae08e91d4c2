"""Relayed packets stay as they are, and a server that asks for access gets the right password."""

import base64

from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.rtsp import AccessRequested, RtspServer, map_channels

CHANNELS = st.integers(0, 5)
TEXT = st.binary().map(lambda data: data.decode("latin-1"))


def framed(packets) -> bytes:
    return b"".join(b"$%c%b%b" % (channel, len(p).to_bytes(2), p) for channel, p in packets)


@given(st.lists(st.tuples(CHANNELS, st.binary(max_size=300))), st.dictionaries(CHANNELS, CHANNELS))
def test_only_channels_change(packets, channels):
    wanted = [(channels[channel], packet) for channel, packet in packets if channel in channels]
    assert map_channels(framed(packets), tuple(channels.items())) == framed(wanted)


@given(TEXT, TEXT)
def test_any_password_arrives_and_any_reason_is_one_line(password, reason):
    server = RtspServer(lambda _: None, session_id="1", nonce="", asks_access=True)
    login = base64.b64encode(f"any:{password}".encode())
    head = b"DESCRIBE rtsp://h/gate/?tenant=a RTSP/1.0\r\nCSeq: 1\r\nAuthorization: Basic "
    server.receive_data(head + login + b"\r\n\r\n")
    assert server.next_event() == AccessRequested(path="/gate", query="tenant=a", password=password)
    server.refuse(403, reason)
    assert server.data_to_send().decode("ascii").splitlines()[1] == "CSeq: 1"
