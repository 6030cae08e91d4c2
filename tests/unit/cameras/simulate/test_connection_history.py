import struct

from kilocam.cameras.simulate.connection_history import (
    MAX_CHECKPOINTS,
    CameraTimeline,
    ConnectionHistory,
    SentPacket,
    SentPosition,
    SkipCause,
    SkippedBlocks,
)
from kilocam.cameras.simulate.packet_loop import PacketLoop


def rtp(packet: SentPacket) -> tuple[int, int, int]:
    """(seq, timestamp, ssrc)"""
    return struct.unpack(">HII", packet.data[2:12])


def test_sequence_numbers_and_timestamps_wrap(
    record: ConnectionHistory, content: PacketLoop
) -> None:
    first = [p for p in record.packets(content, 10) if not p.rtcp]
    assert [p.channel for p in first] == [0, 2, 0]
    assert rtp(first[0]) == (65_530 + 20 - 65_536, 9_000 * 10 - 1, 0xA)
    assert rtp(first[1]) == (5 + 10, 9 + 8_000, 0xB)
    assert rtp(first[2])[0] == rtp(first[0])[0] + 1
    second_loop = [p for p in record.packets(content, 20) if not p.rtcp]
    assert rtp(second_loop[0])[:2] == (65_530 + 40 - 65_536, 180_000 - 1)


def test_sender_reports_come_every_5_seconds(
    record: ConnectionHistory, content: PacketLoop
) -> None:
    reported = [n for n in range(10, 160) if any(record.reports(content, n))]
    assert reported == [50, 100, 150]
    reports = list(record.reports(content, 50))
    assert [(p.channel, p.track, p.rtcp) for p in reports] == [(1, 0, True), (3, 1, True)]
    media = next(p for p in record.packets(content, 50) if p.channel == 0)
    assert reports[0].data[16:20] == media.data[4:8]  # its timestamp is that of the picture
    assert int.from_bytes(reports[0].data[20:24], "big") == 100  # packets before, from birth


def test_skipped_block_leaves_a_gap_in_the_numbers(
    record: ConnectionHistory, content: PacketLoop
) -> None:
    record.skip(12, SkipCause.BACKLOG)
    record.skip(13, SkipCause.BACKLOG)
    record.skip(14, SkipCause.STALL)
    assert record.skips == [
        SkippedBlocks(first=12, count=2, cause=SkipCause.BACKLOG),
        SkippedBlocks(first=14, count=1, cause=SkipCause.STALL),
    ]
    causes = [record.was_skipped(n) for n in range(11, 16)]
    assert causes == [None, SkipCause.BACKLOG, SkipCause.BACKLOG, SkipCause.STALL, None]
    assert list(record.packets(content, 13)) == []
    before = [p for p in record.packets(content, 11) if p.channel == 0][-1]
    after = next(p for p in record.packets(content, 15) if p.channel == 0)
    assert (rtp(after)[0] - rtp(before)[0]) & 0xFFFF == 7


def test_a_lost_packet_leaves_a_gap_in_its_block(
    record: ConnectionHistory, content: PacketLoop
) -> None:
    whole = list(record.packets(content, 11))
    record.lost += [(11, 1), (12, 0)]
    assert list(record.packets(content, 11)) == [whole[0], whole[2]]


def test_jump_changes_later_timestamps(record: ConnectionHistory, content: PacketLoop) -> None:
    record.jumps += [(12, 10_000_000), (14, -500_000)]
    assert [record.jump_us(n) for n in range(11, 16)] == [
        0,
        10_000_000,
        10_000_000,
        -500_000,
        -500_000,
    ]
    video = [next(iter(record.packets(content, n))) for n in (11, 12, 14)]
    assert (rtp(video[1])[1] - rtp(video[0])[1]) & 0xFFFFFFFF == 9_000 + 900_000
    assert (rtp(video[2])[1] - rtp(video[0])[1]) % 2**32 == (3 * 9_000 - 45_000) % 2**32


def test_late_block_has_its_own_time(
    record: ConnectionHistory, content: PacketLoop, timeline: CameraTimeline
) -> None:
    assert record.sent_us(content, 15) == timeline.epoch_us + 1_500_000
    record.checkpoint(13, timeline.epoch_us + 1_450_000)
    assert [record.sent_us(content, n) - timeline.epoch_us for n in (12, 13, 14, 15)] == [
        1_200_000,
        1_450_000,
        1_450_000,
        1_500_000,
    ]


def test_checkpoints_are_thinned_when_there_are_too_many(record: ConnectionHistory) -> None:
    for number in range(3 * MAX_CHECKPOINTS):
        record.checkpoint(number, number)
    assert len(record.checkpoints) <= 2 * MAX_CHECKPOINTS + 2
    assert record.checkpoints[-1] == 3 * MAX_CHECKPOINTS - 1


def test_sent_packets_can_end_inside_a_block(
    record: ConnectionHistory, content: PacketLoop
) -> None:
    whole = list(record.sent(content, SentPosition(13)))
    assert len(whole) == 9
    assert list(record.sent(content, SentPosition(12, 1))) == whole[:7]
    block = list(record.packets(content, 12))
    sizes = [len(packet.framed()) for packet in block]
    assert record.packets_within(content, 12, sizes[0] + sizes[1] - 1) == 1
    assert record.packets_within(content, 12, sizes[0] + sizes[1]) == 2
    assert record.packets_within(content, 12, sum(sizes)) == 3


def test_fast_clock_sends_earlier(content: PacketLoop) -> None:
    timeline = CameraTimeline(
        camera=0, path="/cam/0", content=content.digest, epoch_us=1_000_000, drift_ppm=100_000.0
    )
    assert timeline.wall_us(1_100_000) == 2_000_000
    assert timeline.camera_us(2_000_000) == 1_100_000
