"""Encrypted footage is thinned, copied to the store, played, and locked by an erasure."""

from contextlib import closing
from pathlib import Path

import av
import pytest
from testlib.clock import FakeClock
from testlib.event_times import FakeEventTimes
from testlib.footage import GATE, T0, FootageSpec, write_footage
from testlib.sample_windows import T0 as API_START_US
from tests.fakes.footage_keys import record_cipher
from tests.fakes.stored_site import DAY, CopyingMachine, S, damages, stored_footage
from tests.fakes.whole_api import SPAN, whole_api

from kilocam.core.types.retention_rule import RetentionRule
from kilocam.fleet import KeyFolder
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import (
    Archive,
    FootageLocked,
    LogOptions,
    LogWriter,
    RecordCipher,
    RetentionPolicy,
    Thinner,
)
from kilocam.recording.log.scan import scan
from kilocam.recording.playback import FootageCache, FootageRange, export


def store(path: Path, cipher: RecordCipher, start_us: int) -> None:
    options = LogOptions(reserve=0, gather_us=1000, cipher=cipher)
    with closing(LogWriter([path], "test", options)) as writer:
        writer.start()
        spec = FootageSpec(start_us=start_us, seconds=10)
        write_footage(writer, spec, epoch=writer.epoch, pause=writer.flush)


def test_thinned_copy_in_the_store_plays_with_its_key_only(tmp_path: Path, s3_server) -> None:
    cipher = record_cipher(tmp_path)
    machine = CopyingMachine(tmp_path / "m1", s3_server.settings(), FakeClock(T0 + 60 * S))
    store(machine.path, cipher, T0)
    policy = RetentionPolicy({GATE: RetentionRule(keep_us=DAY, key_frames_us=9 * DAY)})
    with closing(Thinner([machine.path], RtpFrameCutter(), FakeEventTimes(), cipher=cipher)) as it:
        [thinned] = it.run_once(policy, T0 + 2 * DAY)
    with thinned.open("rb") as file:
        found = [each.header for each in scan(file.fileno(), 0, file.seek(0, 2), resync=False)]
    assert all(header.key_id for header in found if header.tenant)
    machine.copy()
    assert damages(machine.storage) == []

    library = FootageCache(Archive([], fallback=stored_footage(machine.storage), cipher=cipher))
    wanted = FootageRange(key=GATE, from_us=T0, to_us=T0 + 10 * S)
    assert export(library, wanted, tmp_path / "stills.mp4").damaged == 0
    with av.open(str(tmp_path / "stills.mp4")) as film:
        assert len(list(film.decode(video=0))) == 5
    KeyFolder(tmp_path / "footage-keys").erase(GATE.tenant)
    with pytest.raises(FootageLocked, match="erased"):
        list(
            Archive([], fallback=stored_footage(machine.storage), cipher=cipher).pieces(
                GATE, T0, T0 + S
            )
        )


@pytest.mark.asyncio
async def test_api_says_that_a_key_is_missing(postgres, tmp_path: Path) -> None:
    store(tmp_path / "log", record_cipher(tmp_path), API_START_US)
    async with whole_api(postgres, tmp_path / "data", tmp_path / "log") as api:
        for path, query in [
            ("clip.mp4", SPAN),
            ("hls/index.m3u8", SPAN),
            ("snapshot.jpg", {"at": SPAN["from"]}),
        ]:
            answer = await api.admin().get(f"/v1/cameras/gate/{path}", params=query)
            assert answer.status_code == 409, answer.text
            assert "not on this machine" in answer.json()["detail"]
        assert (await api.admin().get("/v1/cameras/gate/footage", params=SPAN)).is_success
