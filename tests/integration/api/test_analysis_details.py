"""Tracks, and what analysis saw in each picture."""

from dataclasses import replace

import pytest
from testlib.sample_windows import (
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    make_skipped_window,
)
from tests.fakes.whole_api import YARD, ok
from tests.integration.api.test_timeline_operations import at, get

from kilocam.analysis import SkipReason
from kilocam.api.endpoints.system import analysis_stats
from kilocam.events import WindowWriter
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict

pytestmark = pytest.mark.asyncio
PATH = "cameras/gate/analysis"
LEFT, RIGHT = (0.1, 0.2, 0.25, 0.5), (0.5, 0.2, 0.25, 0.5)
RIGHT_MASK = {"kind": "mask", "polygon": [[0.7, 0], [1, 0], [1, 1], [0.7, 1]]}


async def store_pictures(api, number, *places):
    """A window with a picture of a doubtful dog for each place."""
    result = make_result(number)
    pictures = [
        AnalysedPicture(
            result.window.start_us + n * 500_000,
            (box,),
            True,
            (JudgedBox("dog", 0.45, box, Verdict.DOUBTFUL),),
        )
        for n, box in enumerate(places)
    ]
    await WindowWriter(api.stores.database, VERSION).write(replace(result, pictures=pictures))


async def test_windows_tell_their_outcome_and_pictures(api):
    await store_pictures(api, 0, LEFT)
    await WindowWriter(api.stores.database, VERSION).skip(
        [make_skipped_window(1, SkipReason.OVERLOAD)]
    )
    await api.see(window=2)
    await api.see(window=3)
    found = ok(await get(api.admin(), PATH, 1, 6))
    dog = {"class": "dog", "score": 0.45, "box": list(LEFT), "verdict": "doubtful", "event_id": ""}
    picture = {"at": at(0), "motion": [list(LEFT)], "detector_ran": True, "boxes": [dog]}
    assert found["windows"] == [
        {"start": at(0), "end": at(2), "outcome": "analysed", "pictures": [picture]},
        {"start": at(2), "end": at(4), "outcome": "overload", "pictures": []},
        {"start": at(4), "end": at(6), "outcome": "analysed", "pictures": None},
    ]
    assert ok(await get(api.admin(), PATH, 1, 6, windows=False)) == found | {"windows": []}
    for wrong in ((0, 121), (6, 1)):
        assert (await get(api.admin(), PATH, *wrong)).status_code == 422


async def test_box_says_that_its_event_is_gone(api):
    kept, gone = await api.see(), make_contribution(0, 0, ordinal=9).event_id
    boxes = tuple(JudgedBox("person", 0.8, LEFT, Verdict.EVENT, each) for each in (kept, gone))
    result = make_result(1)
    pictures = [AnalysedPicture(result.window.start_us, (LEFT,), True, boxes)]
    await WindowWriter(api.stores.database, VERSION).write(replace(result, pictures=pictures))
    (window,) = ok(await get(api.admin(), PATH, 2, 3))["windows"]
    found = [(each["verdict"], each["event_id"]) for each in window["pictures"][0]["boxes"]]
    assert found == [("event", kept), ("removed", "")]


async def test_tracks_reach_one_position_beyond_the_range(api):
    car = await api.see(label="car")
    for window in (15, 30):
        await api.see(window=window, label="car", opened_in=0)
    await api.see(window=1)
    await api.see(window=6, label="text")
    await api.see(YARD, window=6)
    (track,) = ok(await get(api.admin(), PATH, 10, 20))["tracks"]
    assert (track["event_id"], track["class"]) == (car, "car")
    assert [each["at"] for each in track["sights"]] == [at(1), at(30)]


async def test_viewer_gets_nothing_that_touches_a_mask(api):
    await store_pictures(api, 0, LEFT, RIGHT)
    await api.see(window=1)
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=RIGHT_MASK))
    viewer = await api.user("Tom", grants=[{"cameras": ["gate"]}])
    assert (await get(viewer, "cameras/yard/analysis")).status_code == 404
    whole, masked = [ok(await get(client, PATH)) for client in (api.admin(), viewer)]
    assert (whole["masked"], masked["masked"]) == (False, True)
    left, right = whole["windows"][0]["pictures"]
    hidden = {"at": right["at"], "motion": [], "detector_ran": False, "boxes": []}
    assert masked["windows"][0]["pictures"] == [left, hidden]
    assert masked["tracks"][0]["sights"] == whole["tracks"][0]["sights"][:1]


async def test_unanalysed_times_are_skipped_or_missing_windows_but_no_quiet_ones(api, monkeypatch):
    async def times(first_s, last_s):
        found = ok(await get(viewer, "cameras/gate/unanalysed", first_s, last_s))["items"]
        return [tuple(each.values()) for each in found]

    reasons = dict.fromkeys([*range(-10, 40), *range(60, 70)], SkipReason.QUIET)
    reasons |= dict.fromkeys((10, 11, 13), SkipReason.OVERLOAD) | {30: SkipReason.CAMERA}
    await WindowWriter(api.stores.database, VERSION).skip(
        [make_skipped_window(*each) for each in reasons.items()]
    )
    viewer = await api.user("Tom", grants=[{"cameras": ["gate"]}])
    assert (await get(viewer, "cameras/yard/unanalysed")).status_code == 404
    overload = at(20), at(28), "overload", 6
    monkeypatch.setattr(analysis_stats, "now_us", lambda: T0 + 150 * S)
    assert await times(0, 200) == [overload, (at(80), at(120), "waiting", None)]
    assert await times(40, 70) == await times(140, 200) == []
    monkeypatch.setattr(analysis_stats, "now_us", lambda: T0 + 90_000 * S)
    assert await times(130, 200) == [(at(140), at(200), "missed", None)]
    first, *within_hour, last = await times(0, 80_000)
    assert (first, last) == (overload, (at(138), at(80_000), "missed", None))
    assert {cause for _, _, cause, _ in within_hour} == {"missed"}  # two if the hour ends in it
    assert at(78) <= within_hour[0][0] < within_hour[-1][1] <= at(120)
