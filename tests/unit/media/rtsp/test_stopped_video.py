"""Sound keeps its time when the video stops."""

from tests.unit.cameras.ingest.rtp_frames import RtpSender
from tests.unit.cameras.ingest.socket_session import SOUND, VIDEO

from kilocam.media.rtsp.av_sync import measure_av_sync


def test_sound_after_the_last_picture_does_not_shift_the_relation() -> None:
    camera, speaker = RtpSender(), RtpSender(channel=2)

    def sound(count: int) -> bytes:
        return b"".join(speaker.frame(b"\xd5" * 160, step=160) for _ in range(count))

    both = b"".join(camera.gop(3) + sound(10) for _ in range(10))
    before = measure_av_sync(VIDEO, SOUND, [(both, -1)])
    after = measure_av_sync(VIDEO, SOUND, [(both + sound(1500), -1)])
    assert before is not None
    assert after is not None
    assert abs(after.video_ts - before.video_ts) < VIDEO.clock_rate // 10
