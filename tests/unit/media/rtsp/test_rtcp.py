from kilocam.cameras.simulate.rtcp_reports import sender_report
from kilocam.media.rtsp.rtcp import SenderReport, parse_sender_reports

NOW_US = 1_800_000_000_500_000


def report(wall_us: int = NOW_US, timestamp: int = 90_000) -> bytes:
    """A sender report and the description of its source."""
    return sender_report(
        ssrc=7, wall_us=wall_us, timestamp=timestamp, packets=3, octets=400, cname=b"x"
    )


def test_sender_report_is_found_in_a_compound_packet() -> None:
    (found,) = parse_sender_reports(b"\x81\xca\0\2\0\0\0\7\1\1x\0" + report() + b"\x80\xc9\0\1abcd")
    assert (found.ntp_us, found.rtp_timestamp) == (NOW_US, 90_000)


def test_ntp_time_is_converted_to_microseconds() -> None:
    for wall_us in (
        1,
        999_999,
        1_700_000_000_123_456,
        2_085_978_496_000_001,
        3_000_000_000_000_007,
    ):
        (found,) = parse_sender_reports(report(wall_us))
        assert found.ntp_us == wall_us


def test_report_after_2036_is_in_the_next_ntp_era() -> None:
    assert SenderReport(ntp=0, rtp_timestamp=0).ntp_us == 2_085_978_496_000_000


def test_malformed_reports_are_skipped() -> None:
    """Quirk 18: malformed RTCP must not kill anything."""
    first, second = report(timestamp=1), report(timestamp=2)
    found = parse_sender_reports(first + b"\x80\xc8\0\1\0\0\0\0" + second + b"garbage")
    assert [each.rtp_timestamp for each in found] == [1, 2]
    assert parse_sender_reports(first[:27]) == []
    assert parse_sender_reports(b"") == []
