import pytest
from tests.fakes.pieces import GATE, START_US, YARD, piece, session

from kilocam.core import CameraKey, Gap, GapCause, Piece
from kilocam.recording.log.format import PackedSession
from kilocam.recording.log.write.write_buffer import BufferedCamera, PendingRecord, WriteBuffer


def camera_of(key: CameraKey) -> BufferedCamera:
    return BufferedCamera(key, 1, 1)


def record(of: BufferedCamera, number: int, size: int = 1000) -> PendingRecord:
    made = piece(of.key, wall_us=START_US + number * 500_000, payload=bytes(size))
    return PendingRecord(of, PackedSession(session(of.key)), number, made)


def taken(buffer: WriteBuffer) -> list[PendingRecord]:
    buffer.take()
    return buffer.in_flight


def sequences(buffer: WriteBuffer) -> list[int]:
    return [found.sequence for found in taken(buffer)]


def test_full_buffer_replaces_oldest_pieces_by_one_gap_per_camera() -> None:
    buffer, gate, yard = WriteBuffer(6000), camera_of(GATE), camera_of(YARD)
    for number in range(10):
        buffer.push(record(gate if number % 2 else yard, number))
    assert buffer.take().sequence == 9
    records = buffer.in_flight
    gaps = [found for found in records if isinstance(found.value, Gap)]
    pieces = [found for found in records if isinstance(found.value, Piece)]
    assert records == gaps + pieces
    assert [found.sequence for found in pieces] == [6, 7, 8, 9]
    assert {(found.camera.key, found.value) for found in gaps} == {
        (YARD, dropped(START_US, 4)),
        (GATE, dropped(START_US + 500_000, 5)),
    }
    assert buffer.dropped == 6


def dropped(start_us: int, last: int) -> Gap:
    return Gap(
        start_us=start_us,
        end_us=START_US + (last + 1) * 500_000,
        cause=GapCause.DISK_SLOW,
        detail="dropped before it could be written",
    )


def test_returned_records_are_first_again() -> None:
    buffer, gate = WriteBuffer(1 << 20), camera_of(GATE)
    for number in range(3):
        buffer.push(record(gate, number))
    buffer.take()
    buffer.push(record(gate, 3))
    buffer.return_in_flight()
    assert buffer.in_flight == []
    assert sequences(buffer) == [0, 1, 2, 3]
    assert len(buffer) == 0
    assert buffer.bytes == 0


def test_records_returned_to_a_full_buffer_become_gaps() -> None:
    buffer, gate = WriteBuffer(6000), camera_of(GATE)
    for number in range(4):
        buffer.push(record(gate, number))
    buffer.take()
    for number in range(4, 8):
        buffer.push(record(gate, number))
    buffer.return_in_flight()
    assert buffer.bytes <= buffer.limit
    assert buffer.dropped == 4
    [gap_record, *rest] = taken(buffer)
    assert gap_record.value == dropped(START_US, 3)
    assert [found.sequence for found in rest] == [4, 5, 6, 7]


def test_dropped_gap_keeps_its_cause() -> None:
    buffer, gate = WriteBuffer(600), camera_of(GATE)
    gap = Gap(start_us=START_US, end_us=START_US + 9, cause=GapCause.SILENT)
    buffer.push(PendingRecord(gate, None, 1, gap))
    buffer.cause = GapCause.DISK_FULL
    for number in range(2, 5):
        buffer.push(record(gate, number))
    records = taken(buffer)
    causes = [found.value.cause for found in records if isinstance(found.value, Gap)]
    assert causes == [GapCause.SILENT, GapCause.DISK_FULL]


def test_number_of_gaps_per_camera_is_limited() -> None:
    buffer, gate = WriteBuffer(600), camera_of(GATE)
    for number in range(0, 1000, 10):  # with holes in between, so that they are not joined
        buffer.push(record(gate, number))
    records = taken(buffer)
    gaps = [found.value for found in records if isinstance(found.value, Gap)]
    assert len(gaps) == 16
    assert gaps[-1].end_us == START_US + 990 * 500_000 + 500_000


def test_hand_over_keeps_the_order_and_closes_the_buffer() -> None:
    first, second, gate = WriteBuffer(1 << 20), WriteBuffer(1 << 20), camera_of(GATE)
    first.push(record(gate, 1))
    first.take()  # records are always in the buffer or in flight
    first.push(record(gate, 2))
    second.push(record(gate, 9))
    first.hand_over_to(second)
    assert not first.push(record(gate, 3))
    first.in_flight = [record(gate, 4)]  # its writer thread had not noticed yet
    first.return_in_flight()
    assert len(first) == 0
    assert first.in_flight == []
    assert sequences(second) == [1, 2, 9]


def test_moved_records_are_durable_after_their_own_write() -> None:
    first, second, gate = WriteBuffer(1 << 20), WriteBuffer(1 << 20), camera_of(GATE)
    first.begin(10, closed=False)
    second.begin(10, closed=False)
    first.push(record(gate, 11))
    second.push(record(gate, 12))
    before = second.take()
    first.hand_over_to(second)
    assert second.durable == 10
    second.set_durable(before)  # its own earlier write includes none of the moved records
    assert second.durable == 10
    second.set_durable(second.take())
    assert second.durable == 12


def test_durable_position_does_not_go_back_on_an_idle_disk() -> None:
    first, second, gate = WriteBuffer(1 << 20), WriteBuffer(1 << 20), camera_of(GATE)
    first.push(record(gate, 5))
    first.set_durable(first.take())
    first.push(record(gate, 6))
    first.hand_over_to(second)
    assert (second.durable, second.pushed) == (5, 6)


def test_empty_buffer_keeps_the_durable_position_of_another() -> None:
    first, second, gate = WriteBuffer(1 << 20), WriteBuffer(1 << 20), camera_of(GATE)
    first.push(record(gate, 1))
    first.set_durable(first.take())
    second.push(record(gate, 5))
    second.set_durable(second.take())
    first.in_flight = []
    first.hand_over_to(second)
    assert second.durable == 5


def test_reopened_buffer_has_no_pending_records() -> None:
    first, second, gate = WriteBuffer(1 << 20), WriteBuffer(1 << 20), camera_of(GATE)
    first.push(record(gate, 1))
    first.hand_over_to(second)
    first.in_flight = [record(gate, 1)]
    first.reopen()
    assert first.durable == first.pushed
    assert first.push(record(gate, 2))
    assert sequences(first) == [2]
    assert sequences(second) == [1]


def test_limit_grows_with_many_cameras_up_to_four_times() -> None:
    buffer, limits = WriteBuffer(1000), []
    for _ in range(3000):
        buffer.add_camera()
        limits.append(buffer.limit)
    expected = {1: 1000, 500: 1000, 1000: 2000, 2000: 4000, 3000: 4000}
    assert {count: limits[count - 1] for count in expected} == expected


@pytest.mark.parametrize(("pause_limit", "kept_s"), [(10**6, [5, 6, 7, 8, 9]), (4000, [7, 8, 9])])
def test_large_cameras_outlast_a_pause_as_far_as_memory_allows(pause_limit, kept_s) -> None:
    buffer, gate = WriteBuffer(1500, pause_limit), camera_of(GATE)
    for second in range(10):
        buffer.push(record(gate, second * 1_000_000))
    assert [each.sequence / 1e6 for each in taken(buffer) if each.payload] == kept_s
