"""A week of stored counts becomes the usual day of a chart."""

import pytest
from testlib.clock import FakeClock
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import GATE
from tests.fakes.chart_days import store_walks, store_windows
from tests.integration.events.camera_days import (
    BERLIN,
    DAY,
    HOUR,
    make_week,
    site_time_us,
    week_before,
)

from kilocam.events.reports.charts import service
from kilocam.events.reports.charts.service import ChartScope, ChartService
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

WALK = [(0.5, 0.5)]


@pytest.mark.asyncio
async def test_day_of_25_hours_is_compared_with_the_analysed_days_and_cached(
    postgres: PostgresServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "_MIN_CACHED_ROWS", 0)
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare()
    async with installation.database() as database, installation.control() as control:
        await make_week(control)
        for day, count in zip(week_before(), (1, 2, 6), strict=False):
            await store_windows(database, GATE, [site_time_us(2, day=day)])
            await store_walks(database, GATE, site_time_us(2, day=day), [WALK] * count)
        await store_walks(database, GATE, site_time_us(2, fold=1), [WALK])
        clock = FakeClock(site_time_us(12))
        charts = ChartService(database, clock)

        async def night(camera: str) -> list[tuple[int | None, float | None]]:
            scope = ChartScope(tenant=GATE.tenant, cameras=(camera,))
            hours = await charts.hours(scope, DAY, BERLIN, expected={camera: 0})
            assert len(hours) == 25
            return [(each.count, each.usual) for each in hours[2:4]]

        assert await night("gate") == [(None, 3), (1, 3)]
        assert await night("yard") == [(None, None)] * 2
        await store_walks(database, GATE, site_time_us(2), [WALK] * 5)
        assert await night("gate") == [(None, 3), (1, 3)]
        clock.advance(HOUR)
        assert await night("gate") == [(5, 3), (1, 3)]
