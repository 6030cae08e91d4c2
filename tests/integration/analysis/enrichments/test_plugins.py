"""Enrichment plug-ins, found like installed packages, in an analyst's runner with real Postgres."""

import asyncio
import os
import shutil
import tomllib
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import count
from pathlib import Path

import numpy as np
import pytest
from av.video.frame import VideoFrame
from testlib.clock import FakeClock
from tests.fakes.encoded_footage import T0, encode, record
from tests.fakes.enrichments import analyst_enrichments
from tests.integration.analysis.enrichments.test_making_up import GATE, Footage, database, result

from kilocam.analysis import Contribution, PoolOptions, TimedBox, event_id
from kilocam.analysis.analyst.live_results import LiveResultStorage
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.enrichments.tags.engine import check_tags
from kilocam.core.background import in_background
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import current_failures
from kilocam.core.settings import AnalysisSettings, Settings
from kilocam.events import EventFilter, EventQueries
from kilocam.events.public_event import event_out
from kilocam.fleet import CameraInput, Fleet, Keyring
from kilocam.fleet.rules import CameraRuleStore

__all__ = ["database"]
EXAMPLES = Path(__file__).parents[4] / "examples"
IN_VEST, IN_BLUE = (0.1, 0.2, 0.1, 0.6), (0.6, 0.2, 0.1, 0.6)
TAGGER = """import os, time
from kilocam.enrichments.plugin import Tagger
TAGGER = Tagger(classes=["person"], load=lambda model: lambda pixels, label: {}, core_share=1, {})
"""


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Installs the example and further plug-ins, given as source, as pip would."""
    site, example = tmp_path / "site", EXAMPLES / "enrichment-plugin"
    shutil.copytree(example / "src", site)
    (metadata := site / "kilocam_vest-1.dist-info").mkdir()
    (metadata / "METADATA").write_text("Metadata-Version: 2.1\nName: kilocam-vest\nVersion: 1\n")
    project = tomllib.loads((example / "pyproject.toml").read_text())["project"]
    monkeypatch.syspath_prepend(str(site))
    monkeypatch.setenv("PYTHONPATH", str(site), prepend=os.pathsep)
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    monkeypatch.setattr("kilocam.analysis.analyst.enrichments._SHORT_SETTLE_US", 0)

    def install(**sources: str) -> None:
        points = dict(project["entry-points"]["kilocam.enrichments"])
        for name, source in sources.items():
            (site / f"plugin_{name}.py").write_text(source)
            points[name] = f"plugin_{name}:TAGGER"
        lines = "".join(f"{name} = {point}\n" for name, point in points.items())
        (metadata / "entry_points.txt").write_text(f"[kilocam.enrichments]\n{lines}")

    return install


def seen(ordinal: int, box: tuple, label: str = "person") -> Contribution:
    boxes = [TimedBox(at_us=T0, box=box, score=0.8)]
    id_ = event_id(GATE, T0, ordinal)
    return Contribution(event_id=id_, opens=True, label=label, still=False, boxes=boxes)


@asynccontextmanager
async def running(
    database: TenantDatabase,
) -> AsyncIterator[tuple[EnrichmentRunner, LiveResultStorage]]:
    picture = np.full((360, 640, 3), 90, np.uint8)
    picture[110:200, 64:128], picture[110:200, 384:448] = (225, 245, 30), (40, 60, 200)
    footage = Footage(record(GATE.camera, encode([VideoFrame.from_ndarray(picture)] * 10)))
    settings = Settings(analysis=AnalysisSettings(likeness=""))
    async with (
        analyst_enrichments(footage, database, None, settings) as (runner, storage),
        asyncio.timeout(120),
        in_background(runner.run()),
    ):
        yield runner, storage


async def until(condition: Callable[[], object]) -> None:
    while not condition():
        await asyncio.sleep(0.02)


async def find(database: TenantDatabase, words: str) -> dict[str, tuple[str, ...]]:
    events = (await EventQueries(database).events("default", EventFilter(text=words))).items
    return {each.id: tuple(event_out(each).tags) for each in events}


@pytest.mark.asyncio
async def test_example_tags_are_found_and_stay_when_the_event_grows(database, install) -> None:
    install(second=TAGGER.format('["Worker", "worker"]', ""))
    objects = seen(0, IN_VEST), seen(1, IN_BLUE), seen(2, IN_VEST, "dog")
    stored = result(FakeClock(T0), *objects)
    async with running(database) as (runner, storage):
        await storage.write_all([stored])
        vest, second = (
            runner.loops[f"plugin:{each}"].service.counts for each in ("vest", "second")
        )
        await until(lambda: (vest["kept"], second["kept"]) == (1, 2))
        later = replace(stored.window, start_us=stored.window.end_us, end_us=T0 + 4_000_000)
        await storage.write_all([stored, replace(stored, window=later)])
    ((id_, tags),) = (await find(database, "vests")).items()
    assert (id_, sorted(tags)) == (objects[0].event_id, ["vest", "worker"])
    assert (await find(database, "worker"))[objects[1].event_id] == ("worker",)
    assert await find(database, "dog") == {objects[2].event_id: ()}


@pytest.mark.asyncio
async def test_object_that_touches_a_mask_gets_no_tags(database, install, tmp_path: Path) -> None:
    install()
    fleet = Fleet(database, Keyring.open(tmp_path / "keys.json"))
    await fleet.add_camera("default", CameraInput(id=GATE.camera, url="rtsp://h/"), actor="a")
    mask = {"kind": "mask", "polygon": [[0, 0], [0.11, 0], [0.11, 1], [0, 1]]}
    await CameraRuleStore(database).put(*GATE, "private", mask, actor="a")
    async with running(database) as (runner, storage):
        await storage.write_all([result(FakeClock(T0), seen(0, IN_VEST))])
        await until(lambda: runner.loops["plugin:vest"].service.counts["masked"])
    assert await find(database, "vest") == {}


@pytest.mark.asyncio
async def test_broken_plugins_show_in_health_and_stop_nothing_else(database, install) -> None:
    broken = {
        "missing": ("import no_such_library", "no_such_library"),
        "wrong": ("TAGGER = 5", "not a Tagger"),
        "raises": (TAGGER.format("1 / 0", ""), "ZeroDivisionError"),
        "exits": (TAGGER.format("os._exit(3)", ""), "exited"),
        "nonsense": (TAGGER.format('["two words"]', ""), "single words"),
    }
    install(**{name: source for name, (source, _) in broken.items()})
    async with running(database) as (runner, storage):
        await storage.write_all([result(FakeClock(T0), seen(0, IN_VEST))])
        await until(lambda: runner.loops["plugin:vest"].service.counts["kept"])
        await until(lambda: len(current_failures()) == len(broken))
    details = {each.subject: each.detail for each in current_failures()}
    for name, (_, keyword) in broken.items():
        assert keyword in details[f"plug-in {name}"]
    assert GATE.camera not in str(details)
    assert list((await find(database, "person")).values()) == [("vest",)]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "source",
    ["import time; time.sleep(600)", TAGGER.format("time.sleep(600)", "")],
    ids=["import", "picture"],
)
async def test_plugin_that_hangs_shows_in_health(database, install, monkeypatch, source) -> None:
    install(slow=source)
    deadline = {"start_s" if source.endswith(")") else "task_s": 0.5}
    pool = PoolOptions(workers=1, **deadline)
    monkeypatch.setattr("kilocam.analysis.analyst.enrichments._PLUGIN_POOL", pool)
    async with running(database) as (runner, storage):
        await storage.write_all([result(FakeClock(T0), seen(0, IN_VEST))])
        await until(lambda: any(each.subject == "plug-in slow" for each in current_failures()))
        assert "0.5 s" in runner.problem_of("plugin:slow")


@pytest.mark.asyncio
async def test_plugin_runs_while_its_model_is_installed(
    database, install, tmp_path: Path, monkeypatch
) -> None:
    install(own=TAGGER.format("[model.manifest.name]", 'model="hivis-yellow"'))
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path))
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.CHECK_S", 0.0)
    (models := tmp_path / "models").mkdir()
    async with running(database) as (runner, storage):
        loop = runner.loops["plugin:own"]
        await until(lambda: not loop.is_on)
        for suffix in ("colours", "json"):
            shutil.copy(EXAMPLES / "detector-plugin" / f"hivis-yellow.{suffix}", models)
        await until(lambda: loop.is_on)
        await storage.write_all([result(FakeClock(T0), seen(0, IN_BLUE))])
        await until(lambda: loop.service.counts["kept"])
        pool = loop.enrichment.workers
        (models / "hivis-yellow.json").unlink()
        await until(lambda: not loop.is_on and pool.counts.recycled == pool.counts.started)
    assert list((await find(database, "hivis")).values()) == [("hivis-yellow",)]
    assert current_failures() == []


@pytest.mark.parametrize(
    "given", [None, "vest", [""], [3], ["a b"], ["a\n"], ["\0"], ["x" * 41], map(str, count())]
)
def test_nonsense_is_no_list_of_tags(given: object) -> None:
    with pytest.raises(ValueError, match="single words"):
        check_tags(given)
