"""Sound recognition while its model is missing."""

from functools import partial

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import T0, S
from tests.unit.analysis.enrichments.audio import test_service as fakes

from kilocam.analysis.analyst.sounds import SoundService
from kilocam.analysis.models.install_state import InstallFiles
from kilocam.core.failures import TASK_FAILING, LastingFailure, current_failures


@pytest.fixture
def service(tmp_path):
    parts = fakes.FakeFootage(), FakeClock(T0), fakes.FakeWorkers(), fakes.MemoryStorage()
    return SoundService(*parts, models=tmp_path)


def look(service, codec="pcmu"):
    service.is_available()
    service.on_analysed(fakes._summary(service.clock.wall_us(), fakes._session(codec)))
    service.clock.advance(10 * S)


@pytest.mark.asyncio
async def test_time_without_the_model_is_switched_off_and_gets_no_turn(service, tmp_path):
    look(service, "g729")
    assert not service.disabled_of(fakes.GATE)
    look(service)
    assert service.disabled_of(fakes.GATE) == {"sound"}
    assert await service.take() is None
    (tmp_path / "yamnet.json").touch()
    look(service)
    assert not service.disabled_of(fakes.GATE)
    await service.run(await service.take())
    assert [each.from_us for each in service.workers.tasks] == [T0 + 10 * S]


def test_failed_installation_shows_in_health_only_with_a_microphone(service, tmp_path, monkeypatch):
    failure = partial(LastingFailure, TASK_FAILING, "models", clock=service.clock)
    monkeypatch.setattr(
        "kilocam.analysis.analyst.sounds.task_failure", lambda name, _: failure(name)
    )
    problem = InstallFiles("yamnet", tmp_path).file("problem")
    problem.parent.mkdir()
    for codec, text, is_shown in ("g729", "no route", 0), ("pcmu", "no route", 1), ("pcmu", "", 0):
        problem.write_text(text)
        for _ in range(10):
            look(service, codec)
        assert sum(each.subject == "sound recognition" for each in current_failures()) == is_shown
