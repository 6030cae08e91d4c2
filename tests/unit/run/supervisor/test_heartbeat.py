import asyncio
import os

import pytest

from kilocam.run.supervisor.heartbeat import HeartbeatReader, Liveness, probe_forever


def test_silence_is_counted_only_while_the_supervisor_runs() -> None:
    liveness = Liveness()
    liveness.add_silence(3600.0, at_most=1.0)
    assert liveness.silent_s == 1.0
    liveness.add_silence(0.5, at_most=1.0)
    assert liveness.silent_s == 1.5
    liveness.beat(ready=True)
    assert liveness.silent_s == 0.0


@pytest.mark.asyncio
async def test_partial_heartbeats_are_joined_and_invalid_ones_ignored() -> None:
    liveness = Liveness()
    beats = HeartbeatReader(liveness)
    os.write(beats.child_end, b'nonsense\n[]\n{"figures": 3}\n\xff\n{"state": "rec')
    await asyncio.sleep(0)
    beats._on_readable()
    assert not liveness.alive
    os.write(beats.child_end, b'ording", "ready": true, "figures": {"cameras": 4}}\n')
    beats.close()
    beats.started()
    assert (liveness.alive, liveness.ready) == (True, True)
    assert liveness.state == "recording"
    assert liveness.figures == {"cameras": 4.0}


@pytest.mark.asyncio
async def test_endless_line_is_dropped_and_later_heartbeats_count() -> None:
    liveness = Liveness()
    beats = HeartbeatReader(liveness)
    for _ in range(3):
        os.write(beats.child_end, b"x" * 60_000)
        beats._on_readable()
    os.write(beats.child_end, b'\n{"state": "well", "ready": true}\n')
    beats._on_readable()
    beats.started()
    beats.close()
    assert liveness.state == "well"


@pytest.mark.asyncio
async def test_server_that_froze_after_being_ready_counts_as_served() -> None:
    answers, liveness = [True, False], Liveness()

    async def probe() -> bool:
        if not answers:
            raise OSError("frozen")
        return answers.pop(0)

    probing = asyncio.create_task(probe_forever("nats", liveness, probe, 1.0))
    async with asyncio.timeout(20):
        while not liveness.state.startswith("no answer"):
            await asyncio.sleep(0.01)
    probing.cancel()
    assert (liveness.ready, liveness.served) == (False, True)
    assert not Liveness().served


@pytest.mark.asyncio
async def test_probe_timeout_is_reported() -> None:
    liveness = Liveness()
    probing = asyncio.create_task(probe_forever("nats", liveness, asyncio.Event().wait, 0.001))
    async with asyncio.timeout(20):
        while not liveness.state:
            await asyncio.sleep(0.01)
    probing.cancel()
    assert liveness.state == "no answer: TimeoutError"
