"""The digest of a local day: anomalies, counts and missing footage; sent once."""

from collections.abc import AsyncIterator, Iterable
from datetime import date, timedelta
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import GATE, S, make_skipped_window
from tests.fakes.database_templates import filled_installation
from tests.integration.events.camera_days import (
    BERLIN,
    DAY,
    HOUR,
    hourly_results,
    make_week,
    result_with_events,
    site_time_us,
    week_before,
)
from tests.integration.events.conftest import MIGRATIONS, EventsFixture, open_events

from kilocam.analysis import SkipReason, WindowResult
from kilocam.core import CameraKey
from kilocam.core.settings import MailSettings
from kilocam.events import DayNotStored, DisabledClassLog, InvalidEventRequest
from kilocam.events.reports.digest.anomalies import describe_anomaly
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_email import write_digest_email

pytestmark = pytest.mark.asyncio
YARD = CameraKey("default", "yard")
NEXT = DAY + timedelta(days=1)
LONG_AGO = {"gate": 0, "yard": 0}


async def store_days(installation: Installation) -> None:
    """Two cameras, analysed for eight days; 20 cars at the gate each morning except the last."""
    times_us = site_time_us(0, day=DAY - timedelta(7)), site_time_us(0, day=NEXT)
    async with open_events(installation) as env:
        await make_week(env.control)
        await note(env, [w for key in (GATE, YARD) for w in hourly_results(key, *times_us)])
        await note(env, [w for day in week_before() for w in cars(day)])


@pytest_asyncio.fixture
async def days(postgres: PostgresServer) -> AsyncIterator[EventsFixture]:
    installation = await filled_installation(postgres, MIGRATIONS, store_days, partitions=True)
    async with open_events(installation) as env:
        yield env


def cars(day: date, many: int = 20) -> list[WindowResult]:
    return [
        result_with_events(GATE, site_time_us(8, number, day=day) + 2 * S, "car")
        for number in range(many)
    ]


async def note(env: EventsFixture, windows: Iterable[WindowResult]) -> None:
    assert await env.windows.write_many(list(windows)) == ([], [])


def digests(env: EventsFixture, now_us: int = site_time_us(7, day=NEXT)) -> DigestService:
    return DigestService(env.database, BERLIN, FakeClock(now_us))


async def test_digest_has_anomalies_with_their_best_event(
    days: EventsFixture,
) -> None:
    best = result_with_events(YARD, site_time_us(3), "bear", score=0.9)
    await note(
        days,
        [
            result_with_events(YARD, site_time_us(2), "bear", score=0.6),
            best,
            result_with_events(GATE, site_time_us(9), "person"),
        ],
    )
    await note(
        days,
        [result_with_events(GATE, site_time_us(9, day=day), "person") for day in week_before()],
    )
    found = digests(days)
    digest = await found.build("default", found.yesterday(), LONG_AGO)
    assert digest.day == DAY
    assert digest.whole
    assert [describe_anomaly(each.unusual) for each in digest.unusual] == [
        "No cars at gate in the morning, usually about 20",
        "2 bears at yard at night, none at that time on the 7 days before",
    ]
    assert [each.event and each.event.id for each in digest.unusual] == [
        None,
        best.objects[0].event_id,
    ]
    mail = MailSettings(host="localhost", sender="a@shop.example", to=("b@shop.example",))
    for part in write_digest_email(digest, mail, BERLIN, {}).iter_parts():
        assert "An animal was in view" in part.get_content()
        assert "href" not in part.get_content()
    _, html = write_digest_email(digest, mail, BERLIN, {}, "https://shop.example/").iter_parts()
    assert html.get_content().count('<a href="https://shop.example/#/camera/yard?at=') > 1
    assert f'&amp;event={best.objects[0].event_id}">An animal was in view' in html.get_content()
    assert (digest.compared, digest.unusual_more) == (7, 0)
    assert digest.classes == (("bear", 2), ("person", 1))
    assert digest.cameras == (("yard", 2), ("gate", 1))
    assert [(each.camera, each.gaps, each.is_missing) for each in digest.accounts] == [
        ("gate", (), False),
        ("yard", (), False),
    ]


async def test_digest_of_a_day_that_ends_within_an_hour_of_utc(days: EventsFixture) -> None:
    for name in ("Asia/Kolkata", "Asia/Kathmandu"):
        digest = await digests(days).in_zone(ZoneInfo(name)).build("default", DAY, LONG_AGO)
        assert [each.unusual.series.label for each in digest.unusual] == ["car"]
        assert not any(each.is_missing for each in digest.accounts)


async def test_digest_of_a_day_with_25_hours_is_complete(
    days: EventsFixture,
) -> None:
    inside = [
        site_time_us(0),
        site_time_us(2, 30),
        site_time_us(2, 30, fold=1),
        site_time_us(23, 59) + 58 * S,
    ]
    outside = [site_time_us(0) - 2 * S, site_time_us(0, day=NEXT)]
    await note(days, [result_with_events(YARD, at_us + 2, "dog") for at_us in inside])
    await note(days, [result_with_events(YARD, at_us + 2, "dog") for at_us in outside])
    digest = await digests(days).build("default", DAY, LONG_AGO)
    assert digest.to_us - digest.from_us == 25 * HOUR
    assert digest.classes == (("dog", 4),)


async def test_digest_lists_hours_without_footage_of_expected_cameras(
    days: EventsFixture,
) -> None:
    porch, shed = CameraKey("default", "porch"), CameraKey("default", "shed")
    await note(days, hourly_results(porch, site_time_us(0), site_time_us(1)))
    await note(days, hourly_results(porch, site_time_us(4), site_time_us(0, day=NEXT)))
    await note(days, hourly_results(shed, site_time_us(5), site_time_us(6)))  # removed since
    expected = {**LONG_AGO, "porch": 0, "new": site_time_us(22, 30), "dead": 0}
    digest = await digests(days).build("default", DAY, expected)
    gaps = {
        each.camera: tuple((gap.start_us, gap.end_us) for gap in each.gaps)
        for each in digest.accounts
    }
    assert gaps == {
        "dead": ((site_time_us(0), site_time_us(0, day=NEXT)),),
        "porch": ((site_time_us(1), site_time_us(4)),),
        "new": ((site_time_us(23), site_time_us(0, day=NEXT)),),
        "gate": (),
        "shed": (),
        "yard": (),
    }
    assert list(gaps)[:3] == ["dead", "porch", "new"]


async def test_digest_of_today_ignores_future_hours(
    days: EventsFixture,
) -> None:
    digest = await digests(days, site_time_us(9, 30)).build("default", DAY, LONG_AGO)
    assert not digest.whole
    assert digest.unusual == ()
    assert all(each.gaps == () for each in digest.accounts)
    over = await digests(days, site_time_us(12, 5)).build("default", DAY, LONG_AGO)
    assert [describe_anomaly(each.unusual) for each in over.unusual] == [
        "No cars at gate in the morning, usually about 20"
    ]


async def test_newly_enabled_class_is_no_anomaly(days: EventsFixture) -> None:
    switched_off = DisabledClassLog(days.database, lambda _: ["dog"])
    stretches = range(site_time_us(0, day=DAY - timedelta(days=7)), site_time_us(0), 300 * S)
    await switched_off.save([result_with_events(GATE, at_us).window for at_us in stretches])
    await note(
        days, [result_with_events(GATE, site_time_us(8, n), "dog", "bear") for n in range(30)]
    )
    digest = await digests(days).build("default", DAY, LONG_AGO)
    told = {each.unusual.series.label for each in digest.unusual}
    assert told == {"car", "bear"}


async def test_digest_counts_skipped_windows_by_reason(days: EventsFixture) -> None:
    await days.windows.skip([make_skipped_window(n, SkipReason.OVERLOAD) for n in range(3)])
    found = digests(days, make_skipped_window(0).window.start_us)
    today = found.yesterday() + timedelta(days=1)
    digest = await found.build("default", today, {})
    [gate] = digest.accounts
    assert gate.skipped["overload"] >= 1
    assert gate.is_missing


async def test_digest_refuses_future_and_deleted_days(days: EventsFixture) -> None:
    found = digests(days)
    with pytest.raises(InvalidEventRequest, match=r"2026-10-27.*2026-10-26"):
        await found.build("default", date(2026, 10, 27), LONG_AGO)
    with pytest.raises(DayNotStored, match="2026-10-18"):
        await found.build("default", date(2026, 10, 1), LONG_AGO)
    with pytest.raises(DayNotStored, match="0001-01-01"):
        await found.build("default", date(1, 1, 1), LONG_AGO)
    with pytest.raises(DayNotStored, match="no footage"):
        await found.build("other", DAY, {})


async def test_digest_is_sent_once(env: EventsFixture) -> None:
    one, other = digests(env), digests(env)
    assert await one.claim_sending("default", DAY)
    assert not await other.claim_sending("default", DAY)
    assert await other.claim_sending("other", DAY)
    await one.finish_sending("default", DAY, sent=False)
    assert await other.claim_sending("default", DAY)
    assert not await one.is_sent("default", DAY)
    await other.finish_sending("default", DAY, sent=True)
    assert not await one.claim_sending("default", DAY)
    assert await one.is_sent("default", DAY)
