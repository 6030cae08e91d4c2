"""Clients get one RTP source with a steady timeline, whatever the camera's sessions do."""

from dataclasses import replace
from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.pieces import track

from kilocam.media.rtsp import RelayedMedia, RtpPacket, build_rtp, frame, parse_rtp, split_frames
from kilocam.media.rtsp.rtcp import parse_sender_reports, sender_report
from kilocam.media.rtsp.rtp import signed_step

WORD = st.integers(0, 0xFFFFFFFF)
SOUND = replace(track("pcma", "audio"), clock_rate=8000, rtp_channel=2, rtcp_channel=3)
KEY = b"\x65\x88"


def rtp(sequence, ts, ssrc=7, *, kind=96, channel=0, body=KEY, marker=True):
    packet = RtpPacket(kind, marker, sequence & 0xFFFF, ts & 0xFFFFFFFF, ssrc, body)
    return frame(channel, build_rtp(packet))


def packets(frames, channel=0):
    return [parse_rtp(packet) for its, packet in split_frames(frames) if its == channel]


def steps(got):
    return [
        (b.sequence - a.sequence & 0xFFFF, signed_step(a.timestamp, b.timestamp))
        for a, b in pairwise(got)
    ]


@given(st.lists(st.tuples(WORD, WORD, WORD, st.integers(96, 127), WORD), min_size=2, max_size=5))
def test_sessions_continue_each_other(sessions):
    media, out = None, b""
    for number, (sequence, ts, ssrc, kind, ntp_s) in enumerate(sessions):
        video = replace(track(), payload_type=kind, rtp_channel=number, rtcp_channel=9)
        media = RelayedMedia("gate", [video], 5 * number, media)
        for n in range(2):
            made = rtp(sequence + n, ts + n * 90_000, ssrc, kind=kind, channel=number)
            out += media.relay(made, 5 * number + n)
        out += media.relay(frame(9, sender_report(ssrc, ntp_s << 32, ts)), 5 * number + 1)
    got = packets(out)
    assert steps(got) == ([(1, 90_000), (1, 360_000)] * len(sessions))[:-1]
    assert {(each.ssrc, each.payload_type) for each in got} == {(got[0].ssrc, sessions[0][3])}
    reports = [parse_sender_reports(p)[0] for channel, p in split_frames(out) if channel == 1]
    assert [each.rtp_timestamp for each in reports] == [each.timestamp for each in got[::2]]
    assert {(b.ntp - a.ntp) % (1 << 64) for a, b in pairwise(reports)} == {5 << 32}


def test_loss_stays_visible_and_a_restart_within_a_session_does_not():
    media = RelayedMedia("gate", [track()], 0)
    sent = [rtp(1, 0), rtp(4, 90_000), rtp(40_000, 1 << 30), rtp(3, 5, ssrc=8)]
    out = b"".join(media.relay(each, at_s) for at_s, each in enumerate(sent))
    assert steps(packets(out)) == [(3, 90_000), (1, 90_000), (1, 90_000)]


def test_bye_and_foreign_packets_are_left_out():
    media = RelayedMedia("gate", [track()], 0)
    media.relay(rtp(1, 0), 0)
    bye = frame(1, b"\x81\xcb\0\1\0\0\0\7")
    assert media.relay(bye + rtp(900, 5, kind=107) + rtp(900, 5, 8, body=b"\x41\x9a"), 0) == b""


def test_new_parameter_sets_go_into_the_stream():
    first = RelayedMedia("gate", [track()], 0)
    other_size = replace(track(), fmtp="sprop-parameter-sets=Z0IACpZTBYmI,aMljiA==")
    out = first.relay(rtp(1, 0), 0) + RelayedMedia("gate", [other_size], 1, first).relay(
        rtp(1, 0), 1
    )
    assert [each.payload[0] & 31 for each in packets(out)] == [5, 7, 8, 5]
    assert steps(packets(out)) == [(1, 90_000), (1, 0), (1, 0)]


def test_other_sound_ends_only_its_listeners():
    first = RelayedMedia("gate", [track(), SOUND], 0)
    second = RelayedMedia("gate", [replace(SOUND, codec="pcmu"), track()], 1, first)
    assert second.continues(first, ((0, 0),))
    assert not second.continues(first, ((0, 0), (2, 2)))


@given(st.integers(1, 1500), st.sampled_from([5, 25]))
def test_shortened_gop_has_all_pictures_and_ends_in_the_present(count, fps):
    media = RelayedMedia("gate", [track(), SOUND], 0)
    gop = b"".join(
        media.relay(rtp(n, n * 90_000 // fps) + rtp(n, n * 8000 // fps, channel=2), n / fps)
        for n in range(count)
    )
    short = media.shorten(gop, 2.5)
    video, sound = packets(short), packets(short, 2)
    assert (len(video), video[-1]) == (count, packets(gop)[-1])
    assert all(step > 0 for _, step in steps(video))
    assert sum(step for _, step in steps(video)) <= 2.5 * 90_000
    assert steps(video)[:fps] == steps(packets(gop))[:fps]
    assert sound == packets(gop, 2)[-1 - int(2.5 * fps) :]


def test_unfinished_picture_of_a_cut_gop_is_left_out():
    media = RelayedMedia("gate", [track()], 0)
    gop = media.relay(rtp(1, 0) + rtp(2, 9000, marker=False), 0)
    assert packets(media.shorten(gop, 2.5, is_whole=False)) == packets(gop)[:1]
