"""Charts, Review and the digest say how much was analysed, and count what a line means now."""

import csv
from datetime import UTC, date

import pytest
from testlib.sample_windows import NOW_US, VERSION
from tests.fakes.chart_days import store_walks, store_windows
from tests.fakes.whole_api import GATE, ok
from tests.integration.api.test_charts import DAY, EAST, WEST, at, hours, put_rule
from tests.integration.api.test_region_questions import compact_client, text_of

from kilocam.core import Span, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.settings import MailSettings
from kilocam.core.units import SECOND_US
from kilocam.events import WindowWriter
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.analysis_results import WindowResult
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_email import write_digest_email
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import Selection

pytestmark = pytest.mark.asyncio


@pytest.mark.parametrize(("count", "step_s", "percent"), [(57, 2, "3"), (36, 10, "10")])
async def test_chart_has_the_share_of_a_short_recording(api, count, step_s, percent):
    writer = WindowWriter(api.stores.database, VERSION)
    for number in range(count):
        start_us = at(8) + number * step_s * SECOND_US
        end_us = start_us + 2 * SECOND_US
        await writer.write(
            WindowResult(
                window=Window(tenant="default", camera="gate", start_us=start_us, end_us=end_us),
                version=VERSION,
                partition=GATE.partition,
                position=StreamPosition(1, number + 1),
                looked_us=NOW_US,
                objects=(),
                changed=None,
                stages={},
            )
        )
    file = await api.admin().get("/v1/charts/hours.csv", params=DAY | {"camera": "gate"})
    rows = list(csv.DictReader(file.content.decode("utf-8-sig").splitlines()))
    assert rows[8]["analysed_percent"] == percent


async def test_old_crossings_follow_a_swap_of_in_and_out(api):
    await put_rule(api, GATE, "door", kind="line", line=[[0.5, 1], [0.5, 0]])
    await store_walks(api.stores.database, GATE, at(8), [EAST, EAST, WEST])
    inward = []
    swapped, moved, swapped_back = [[0.5, 0], [0.5, 1]], [[0.5, 0], [0.6, 1]], [[0.4, 1], [0.5, 0]]
    drawn_anew = [[0.2, 0.4], [0.8, 0.6]]  # 100 degrees from the one before
    for line in (swapped, moved, swapped_back, drawn_anew):
        await put_rule(api, GATE, "door", kind="line", line=line)
        parts = (await hours(api.admin(), camera="gate", line="door"))[8]["parts"]
        inward.append((parts["left_to_right"], parts["right_to_left"]))
    assert inward == [(1, 2), (1, 2), (2, 1), (2, 1)]


async def test_review_and_the_digest_deny_nothing_of_skipped_footage(api):
    await store_windows(api.stores.database, GATE, [at(hour) for hour in range(24)], "failed")
    notes = ok(await api.admin().get("/v1/incidents/notes", params=DAY | {"days": 1}))
    assert (notes["analysed"], notes["missing"][0]["cause"]) == (False, "skipped")

    day = date.fromisoformat(DAY["day"])
    digest = await DigestService(api.stores.database, UTC).build("default", day, {"gate": 0})
    settings = MailSettings(host="mail.test", sender="a@mail.test", to=["b@mail.test"])
    message = write_digest_email(digest, settings, UTC, {})
    assert "no footage was analysed" in message["Subject"]
    assert "0 events" not in message.get_body("plain").get_content()


async def test_review_names_a_new_camera_and_an_import_that_wait_for_analysis(api):
    film = Span(start_us=at(8), end_us=at(8, 1))
    await ImportedRanges(api.stores.database).add(GATE._replace(camera="film"), [film], NOW_US)
    cameras = frozenset({"gate", "film"})
    selection = Selection(tenant="default", cameras=cameras, from_us=at(0), to_us=at(24), as_of=0)
    gaps = await ReviewService(api.stores.database).short_gaps(selection, {"gate": at(9, 30)})
    assert sorted(each for each, _ in gaps) == [
        ("film", at(8), at(8, 1)),
        ("gate", at(9, 30), at(10)),
    ]


async def test_find_says_that_it_has_judged_only_a_sample(api, monkeypatch):
    monkeypatch.setattr("kilocam.ask.tools.events.MAX_JUDGED", 1)
    for window in (0, 100):
        await api.see(GATE, window)
    async with compact_client(api) as client:
        text = text_of(await client.call_tool("find", {"order": "important"}))
    assert "or more important incidents" in text
