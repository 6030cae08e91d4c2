"""Recording, live view and playback while queue and database are killed and frozen."""

import urllib.error
from contextlib import ExitStack

import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import ENGINES, KEY_FRAMES_ONLY, RunningKilocam, running_kilocam

STRANGER = "kct._system.0123456789.nobody-has-made-this-token-before-so-it-is-unknown"


def _viewers_are_served(it: RunningKilocam) -> None:
    """Uses a cached token, because there is no database."""
    found = it.footage(0, 5)
    assert found["gaps"] == []
    assert found["coverage"] > 0.5
    assert it.plays(1, 12)[4:8] in (b"styp", b"moof", b"ftyp")
    assert it.live(2) > 0


def _freeze_queue_then_both_then_database(it: RunningKilocam) -> None:
    """The supervisor notices after 10 s and ends the server; until then it is simply silent."""
    nats, postgres = map(it.pid, ENGINES)
    with ExitStack() as queue:
        queue.enter_context(it.frozen("nats"))
        _viewers_are_served(it)
        with it.frozen("postgres"):
            _viewers_are_served(it)
            with pytest.raises(urllib.error.HTTPError) as caught:
                it.get("/v1/cameras/cam0/footage", token=STRANGER)
            assert caught.value.code == 503
            it.wait_dead("nats", nats)
            _viewers_are_served(it)
            queue.close()
            it.wait_replaced("nats", nats)
            it.wait_dead("postgres", postgres)
            _viewers_are_served(it)


@pytest.mark.timeout(600)
def test_killed_and_frozen_servers_leave_no_gap() -> None:
    with running_kilocam(cameras=6, extra=KEY_FRAMES_ONLY) as it:
        it.wait_ready()
        it.wait_recording()
        it.wait_footage(8)  # the first segment can take over 5 s
        recorder, gateway = it.pid("recorder-0"), it.pid("api-0")
        _viewers_are_served(it)
        for engine in ENGINES:
            it.wait_replaced(engine, it.kill(engine))
        it.wait_announced()
        _freeze_queue_then_both_then_database(it)
        it.wait_ready()
        it.wait_announced()
        # The API's circuit breaker tries the database again after up to five seconds.
        wait_until(lambda: it.answers("/v1/cameras"), 60, "the API using the database again")
        assert it.get_json("/v1/cameras")["items"]
        assert (it.pid("recorder-0"), it.pid("api-0")) == (recorder, gateway)
        assert it.secrets_shown() == []
        assert it.stop() == 0
        truth = it.recorded()
    assert truth.differences == []
    assert truth.gaps == []
