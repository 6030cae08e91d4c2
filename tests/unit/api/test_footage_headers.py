from zoneinfo import ZoneInfo

from kilocam.api.endpoints.footage.footage import file_headers, header_text
from kilocam.core import parse_time


def test_header_text_replaces_special_characters() -> None:
    sent = "track 1 (audio, \N{GREEK CAPITAL LETTER OMEGA}\x00\r\nSet-Cookie: a) is recorded"
    assert header_text(sent) == "track 1 (audio, ????Set-Cookie: a) is recorded"
    assert len(header_text("x" * 100_000)) == 1000


def test_clip_file_name_has_local_time() -> None:
    """Also in the hour that occurs twice when summer time ends."""
    berlin = ZoneInfo("Europe/Berlin")
    names = [
        file_headers("front-gate", parse_time(f"2026-10-25T{hour}:30:00Z"), berlin)
        for hour in ("00", "01")
    ]
    assert 'filename="front-gate_20261025T023000+0200.mp4"' in names[0]["Content-Disposition"]
    assert 'filename="front-gate_20261025T023000+0100.mp4"' in names[1]["Content-Disposition"]
    utc = file_headers("gate", parse_time("2026-11-28T22:00:05Z"))
    assert 'filename="gate_20261128T220005Z.mp4"' in utc["Content-Disposition"]
