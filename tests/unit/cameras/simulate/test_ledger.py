from pathlib import Path

import pytest
from testlib.ledger_queries import (
    PacketDifference,
    SendingGap,
    ShownPicture,
    compare_packets,
    expected_packets,
    find_sending_gaps,
    find_shown_picture,
    picture_taken_us,
)

from kilocam.cameras.simulate.connection_history import (
    CameraTimeline,
    ConnectionHistory,
    SentPosition,
    SkipCause,
)
from kilocam.cameras.simulate.errors import LedgerError
from kilocam.cameras.simulate.ledger import Ledger
from kilocam.cameras.simulate.packet_loop import PacketLoop

CAMERA = 7


@pytest.fixture
def ledger(content: PacketLoop, timeline: CameraTimeline, record: ConnectionHistory) -> Ledger:
    """One connection: blocks 10 to 59, of which 20 to 24 were stalled; 2 more packets written."""
    ledger = Ledger()
    ledger.add_camera(timeline, content)
    ledger.add(record)
    for number in range(20, 25):
        record.skip(number, SkipCause.STALL)
    record.lost.append((30, 1))
    record.jumps.append((40, 1_000_000))
    record.checkpoint(50, timeline.epoch_us + 5_050_000)
    record.acknowledged, record.written = SentPosition(60), SentPosition(60, 2)
    record.closed_us, record.reason = timeline.epoch_us + 6_000_000, "flap"
    return ledger


def test_stored_packets_can_end_after_the_acknowledged_ones(ledger: Ledger) -> None:
    sure = list(expected_packets(ledger, CAMERA, 0))
    written = list(expected_packets(ledger, CAMERA, 0, until="written"))
    assert len(sure) == 45 * 3 - 1 + 2
    assert written[: len(sure)] == sure
    assert len(written) == len(sure) + 2
    for stored in (sure, written, written[:-1]):
        assert compare_packets(ledger, CAMERA, 0, stored) is None


def test_the_first_difference_is_named(ledger: Ledger) -> None:
    written = list(expected_packets(ledger, CAMERA, 0, until="written"))
    missing = compare_packets(ledger, CAMERA, 0, written[:5])
    assert missing is not None
    assert (missing.at, missing.what) == (5, "missing")
    assert missing.expected is not None
    assert (missing.expected.track, missing.expected.block) == (0, 11)
    assert int.from_bytes(missing.expected.data[2:4]) == 17
    assert "17" in str(missing)
    altered = [*written[:5], written[5][:-1] + b"?", *written[6:]]
    differs = compare_packets(ledger, CAMERA, 0, altered)
    assert differs is not None
    assert (differs.at, differs.what, differs.stored) == (5, "differs", altered[5])
    swapped = [*written[:5], written[6], written[5], *written[7:]]
    assert compare_packets(ledger, CAMERA, 0, swapped) is not None
    surplus = compare_packets(ledger, CAMERA, 0, [*written, b"surplus"])
    assert surplus == PacketDifference(
        at=len(written), what="never sent", expected=None, stored=b"surplus"
    )
    assert "never sent" in str(surplus)


def test_reports_can_be_excluded(ledger: Ledger) -> None:
    media = list(expected_packets(ledger, CAMERA, 0, rtcp=False))
    assert len(media) == 45 * 3 - 1
    assert compare_packets(ledger, CAMERA, 0, media, rtcp=False) is None
    assert compare_packets(ledger, CAMERA, 0, media) is not None


def test_missing_packets_have_a_cause(ledger: Ledger, timeline: CameraTimeline) -> None:
    start = timeline.epoch_us
    assert find_sending_gaps(ledger, CAMERA, start, start + 8_000_000) == [
        SendingGap(start_us=start, end_us=start + 1_000_000, cause="not connected"),
        SendingGap(start_us=start + 2_000_000, end_us=start + 2_500_000, cause="stall"),
        SendingGap(start_us=start + 6_000_000, end_us=start + 8_000_000, cause="flap"),
    ]
    assert find_sending_gaps(ledger, CAMERA, start + 1_500_000, start + 1_900_000) == []
    assert find_sending_gaps(ledger, CAMERA, start + 2_100_000, start + 2_200_000) == [
        SendingGap(start_us=start + 2_100_000, end_us=start + 2_200_000, cause="stall")
    ]


def test_camera_without_clients_is_missing_always(content: PacketLoop) -> None:
    ledger = Ledger()
    timeline = CameraTimeline(camera=0, path="/cam/0", content=content.digest, epoch_us=0)
    ledger.add_camera(timeline, content)
    assert find_sending_gaps(ledger, 0, 5, 10) == [
        SendingGap(start_us=5, end_us=10, cause="not connected")
    ]


def test_picture_and_time_are_converted_both_ways(ledger: Ledger, timeline: CameraTimeline) -> None:
    moment = timeline.epoch_us + 4_350_000
    assert find_shown_picture(ledger, CAMERA, moment) == ShownPicture(
        loop=2, picture=3, taken_us=timeline.epoch_us + 4_300_000
    )
    assert picture_taken_us(ledger, CAMERA, 3, near_us=moment) == timeline.epoch_us + 4_300_000
    assert picture_taken_us(ledger, CAMERA, 19, near_us=moment) == timeline.epoch_us + 3_900_000
    assert find_shown_picture(ledger, CAMERA, timeline.epoch_us - 1) is None
    with pytest.raises(LedgerError, match="picture 20"):
        picture_taken_us(ledger, CAMERA, 20, near_us=moment)


def test_saved_ledger_is_complete(ledger: Ledger, tmp_path: Path) -> None:
    path = tmp_path / "ledger.jsonl"
    ledger.save(path)
    ledger.save(path)  # again, over the old one
    again = Ledger.load(path)
    assert again.cameras == ledger.cameras
    assert again.connections(CAMERA) == ledger.connections(CAMERA)
    packets = list(expected_packets(ledger, CAMERA, 0, until="written"))
    assert list(expected_packets(again, CAMERA, 0, until="written")) == packets
    assert len(list(tmp_path.iterdir())) == 2


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "damaged"),
        ("no json\n", "damaged"),
        ('{"kind":"ledger","version":9}\n', "version 1"),
        ('{"kind":"ledger","version":1}\n{"kind":"camera"}\n', "damaged"),
        ('{"kind":"ledger","version":1}\n{"kind":"riddle"}\n', "damaged"),
        ('{"kind":"ledger","version":1}\n[]\n', "damaged"),
    ],
)
def test_a_damaged_ledger_is_named(tmp_path: Path, text: str, message: str) -> None:
    path = tmp_path / "ledger.jsonl"
    path.write_text(text)
    with pytest.raises(LedgerError, match=rf"ledger\.jsonl.*{message}"):
        Ledger.load(path)


def test_a_missing_ledger_is_named(tmp_path: Path) -> None:
    with pytest.raises(LedgerError, match=r"none\.jsonl.*No such file"):
        Ledger.load(tmp_path / "none.jsonl")
