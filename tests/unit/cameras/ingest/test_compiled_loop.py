"""When the compiled packet loop is used, and what it does with errors."""

import sys

import pytest
from tests.fakes.packet_loops import needs_compiled_loop
from tests.unit.cameras.ingest.rtp_frames import RATE, RtpSender

from kilocam.cameras.ingest import compiled_loop
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.packet_scanner import PieceScanner
from kilocam.core.compiled import COMPILED_VARIABLE
from kilocam.core.settings import Settings

load_again = compiled_loop._load.__wrapped__


def scanner(meter: H264ActivityMeter, clock_rate: int = RATE) -> PieceScanner:
    return PieceScanner(
        reference=0, channels=frozenset({0, 1}), clock_rate=clock_rate, activity_meter=meter
    )


def test_variable_switches_the_compiled_loop_off(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(COMPILED_VARIABLE, "off")
    assert load_again().module is None
    assert COMPILED_VARIABLE in load_again().name
    Settings()  # accepts the name, although it is no setting


def test_missing_module_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(COMPILED_VARIABLE, raising=False)
    monkeypatch.setitem(sys.modules, "kilocam.cameras.ingest._packet_loop", None)
    assert load_again().module is None
    assert "not built" in load_again().name


@needs_compiled_loop
def test_module_of_other_source_is_not_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.cameras.ingest._packet_loop.SOURCE_CRC", -1)
    assert load_again().module is None
    assert "out of date" in load_again().name


def test_clock_rate_beyond_64_bits_loses_no_packet() -> None:
    data = RtpSender().gop()
    assert b"".join(each.payload for each in scanner(H264ActivityMeter(), 2**70).feed(data)) == data


def test_error_of_the_meter_reaches_the_caller() -> None:
    class BrokenMeter(H264ActivityMeter):
        def classify(self, data: bytes, body: int, end: int, *, packed: bool = False) -> int:
            raise LookupError

    with pytest.raises(LookupError):
        scanner(BrokenMeter()).feed(RtpSender().gop())


@needs_compiled_loop
@pytest.mark.parametrize(("pos", "size"), [(-1, 20), (0, 21), (21, 20)])
def test_range_outside_of_the_data_is_refused(pos: int, size: int) -> None:
    compiled = scanner(H264ActivityMeter())
    with pytest.raises(ValueError, match="range"):
        compiled._scan(compiled, bytes(20), pos, size, [])
