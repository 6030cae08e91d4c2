"""The head of an HTTP answer is read in spite of faulty lines."""

from contextlib import suppress

import h11
from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.cameras.ingest.http_answer import parse_head

BLANKS = st.sampled_from([b"", b" ", b"\t "])
JUNK = st.sampled_from([b"X: 1", b"no colon", b"X: \0", b"a b: c", b"Content-Length: many"])


@settings(max_examples=50)
@given(st.integers(0, 10**9), BLANKS, BLANKS, JUNK, st.sampled_from([b"\n", b"\r\n"]))
def test_length_is_found_among_faulty_lines(length, before, after, junk, newline):
    lines = b"HTTP/1.0 200", junk, b"content-LENGTH%b:%b%d " % (before, after, length), junk
    head = parse_head(newline.join(lines))
    assert (head.status, head.length) == (200, length)


@settings(max_examples=50)
@given(st.sampled_from([b"", b"HTTP/1.1 200 OK\r\nContent-Length:"]), st.binary())
def test_any_bytes_are_read_or_refused(start, rest):
    with suppress(h11.ProtocolError):
        assert (parse_head(start + rest).length or 0) >= 0
