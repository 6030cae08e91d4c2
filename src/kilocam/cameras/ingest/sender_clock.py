"""Reads a camera's clock from its RTCP sender reports. Footage never gets its time from them."""

from kilocam.media.rtsp import parse_sender_reports

_MAX_UPTIME_S = 10 * 365 * 86_400
"""An NTP time of fewer seconds than this is taken for a sender's uptime, not for a date (RFC 3550
section 6.4.1). The exception is a time close to ours, because NTP starts at zero again in 2036."""
_MAX_OFFSET_S = 2 * 86_400


def clock_offset_s(rtcp: bytes, arrival_us: int) -> float | None:
    """The sender's clock minus ours; None if the compound packet does not tell the time."""
    for report in parse_sender_reports(rtcp):
        offset_s = (report.ntp_us - arrival_us) / 1e6
        if report.ntp >> 32 >= _MAX_UPTIME_S or abs(offset_s) < _MAX_OFFSET_S:
            return round(offset_s, 1)
    return None
