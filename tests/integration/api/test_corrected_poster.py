"""A poster with the real detector: from footage through analysis, database and API, and back."""

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import GATE, T0, VERSION, make_result, window_at
from tests.fakes.poster_scene import FPS, poster_film
from tests.fakes.whole_api import WholeApi, ok, whole_api

from kilocam.analysis import models_directory
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.footage_analyser import FootageAnalyser
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState
from kilocam.events import WindowWriter
from kilocam.recording.log import Archive

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("campus-film", "models")]


@pytest.fixture(scope="module")
def film(tmp_path_factory):
    return poster_film(tmp_path_factory.mktemp("film"), visited=True)


@pytest_asyncio.fixture
async def api(postgres, tmp_path, film):
    """The man is in windows 4 to 7, and stands in front of the poster in window 5."""
    store_footage(tmp_path / "log", FootageSpec(key=GATE, start_us=T0, fps=FPS, film=film))
    async with whole_api(postgres, tmp_path / "data", tmp_path / "log") as made:
        yield made


class Analyst:
    def __init__(self, api: WholeApi) -> None:
        self._api, self._state = api, DetectionState()
        self._analyser = FootageAnalyser(make_default_detector(models_directory())[1])

    async def analyse(self, *numbers: int) -> list[dict]:
        """The events afterwards, oldest first."""
        database, archive = (
            self._api.stores.database,
            Archive([self._api.installation.data.footage]),
        )
        corrections = await CorrectionCache(database, FakeClock()).of_camera(GATE)
        for number in numbers:
            window = window_at(number)
            outcome = self._analyser.analyse(
                AnalysisTask(
                    key=GATE,
                    window=window,
                    previous=None,
                    is_complete=True,
                    audit=True,
                    footage=tuple(archive.pieces(GATE, window.start_us, window.end_us)),
                    corrections=corrections,
                    state=self._state,
                )
            )
            self._state = outcome.state
            result = make_result(number, *outcome.findings.objects)
            await WindowWriter(database, VERSION).write(result)
        return ok(await self._api.admin().get("/v1/events"))["items"][::-1]

    async def correct(self, event: dict, **said) -> None:
        path = f"/v1/cameras/gate/corrections/{event['id']}"
        assert ok(await self._api.admin().put(path, json=said))["is_remembered"]


async def test_dismissed_poster_is_silent_after_a_restart_and_a_visitor_is_not(api):
    analyst = Analyst(api)
    [poster] = await analyst.analyse(0, 1)
    assert poster["class"] == "person"
    await analyst.correct(poster, dismissed=True)
    assert await Analyst(api).analyse(2, 3) == []
    # The first analyst still has the poster's track, and sees the man only in front of it.
    [man] = await analyst.analyse(5)
    assert (man["class"], man["id"] != poster["id"]) == ("person", True)


async def test_corrected_poster_stays_one_event_and_a_visitor_stays_a_person(api):
    analyst = Analyst(api)
    [poster] = await analyst.analyse(0, 1)
    await analyst.correct(poster, **{"class": "dog"})
    [same] = await analyst.analyse(2, 3)
    assert (same["id"], same["class"]) == (poster["id"], "dog")
    assert [each["class"] for each in await analyst.analyse(4, 5)] == ["dog", "person"]


async def test_least_size_leaves_out_the_poster_as_its_preview_says(api):
    [poster, man] = await Analyst(api).analyse(0, 1, 4)
    events = [ok(await api.admin().get(f"/v1/events/{each['id']}")) for each in (poster, man)]
    sizes = [max(e["box"][2] * e["box"][3] for e in each["sights"]) for each in events]
    limit = {"min_area": f"person={sum(sizes) / 2}"}
    preview = ok(await api.admin().get("/v1/cameras/gate/filter-preview", params=limit))
    assert (preview["checked"], [e["id"] for e in preview["left_out"]]) == (2, [poster["id"]])
    ok(await api.admin().patch("/v1/cameras/gate", json=limit))
    assert [each["box"] for each in await Analyst(api).analyse(0, 1, 4)] == [man["box"]]


async def test_ignored_area_makes_no_event(api):
    area = {"polygon": [[0.2, 0.6], [0.55, 0.6], [0.55, 0.9], [0.2, 0.9]]}
    ok(await api.admin().put("/v1/cameras/gate/ignored-areas/wall", json=area))
    analyst = Analyst(api)
    assert await analyst.analyse(0, 1, 2, 3) == []
    assert [each["class"] for each in await analyst.analyse(4)] == ["person"]
