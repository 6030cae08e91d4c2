"""Alerts for times in which nothing happens. The stored windows span eight minutes from `T0`."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.sample_windows import VERSION, make_skipped_window, window_at
from tests.fakes.whole_api import GATE, T0, YARD, S, ok
from tests.integration.alerts.notifications.scenes import HALL, draw, film, track
from tests.integration.alerts.notifications.test_service import put_rule

from kilocam.alerts.absence.evidence import LocalEvidence
from kilocam.alerts.notifications.absences import AbsenceWatcher
from kilocam.alerts.notifications.condition_targets import ConditionTargets
from kilocam.alerts.notifications.muted_cameras import set_muted
from kilocam.analysis import SkipReason
from kilocam.core import format_time
from kilocam.events import BackfillRequestStore, CameraFaultStore, DisabledClassLog, WindowWriter
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.sites.regions.camera_abilities import AllAbilities
from kilocam.sites.regions.zones import AllZones

pytestmark = pytest.mark.asyncio
_MINUTE = (T0 // (60 * S) + 1) * 60 * S
_DEADLINE_S = (_MINUTE - T0) // S + 181
BY = {
    name: f"{datetime.fromtimestamp((_MINUTE + minutes * 60 * S) / S, UTC):%H:%M}"
    for name, minutes in (("since", 0), ("by", 3))
}


class Dock:
    """A user, and a watcher whose clock the test sets."""

    def __init__(self, api, ann):
        self.api, self.ann, self.clock = api, ann, FakeClock(T0)
        self.check_picture = AsyncMock()
        self.restart()

    def restart(self):
        stores = self.api.stores
        service = replace(self.api.application.notifications, clock=self.clock)
        evidence = LocalEvidence(
            stores.database,
            service.past,
            BackfillRequestStore(stores.database, 1),
            service.abilities,
            self.check_picture,
        )
        self.watcher = AbsenceWatcher(service, evidence, self.make_targets(service).watched_cameras)

    def make_targets(self, service):
        regions = self.api.stores.regions
        zones = AllZones(self.api.stores.fleet.rules, regions)
        return ConditionTargets(
            service=service,
            load_zones=zones.load,
            load_drawn_rules=zones.drawn_rules,
            load_abilities=AllAbilities(service.abilities, regions).load,
            has_vision_model=AsyncMock(),
            masked_signals=AsyncMock(),
        )

    async def watch(self, name, absence, client=None, **rule):
        rule = {"classes": ["person"], "cameras": ["gate"], "timezone": "UTC", "quiet_s": 0, **rule}
        ok(await put_rule(client or self.ann, name, absence=absence, **rule))

    async def skip(self, windows=range(240), reason=SkipReason.QUIET, key=GATE):
        writer = WindowWriter(self.api.stores.database, VERSION)
        await writer.skip([make_skipped_window(each, reason, key) for each in windows])

    async def told(self, after_s, client=None):
        self.clock.now = T0 + after_s * S
        await self.watcher.check("default")
        items = ok(await (client or self.ann).get("/v1/notifications"))["items"]
        return sorted((e["rule_name"], e["detail"]["absence"], e["camera"]) for e in items)


@pytest_asyncio.fixture
async def dock(api):
    return Dock(api, await api.user("Ann", role="admin"))


async def test_deadline_notifies_once_unless_somebody_came(dock):
    await dock.watch("people", BY)
    await dock.watch("dogs", BY, classes=["dog"])
    await film(dock.api, track("dog", 60, [0.2, 0.3]))
    await dock.skip()
    assert await dock.told(_DEADLINE_S - 2) == []
    for _ in range(2):
        assert await dock.told(_DEADLINE_S + 25) == [("people", "nothing", "gate")]
        dock.restart()
    [message] = ok(await dock.ann.get("/v1/notifications"))["items"]
    assert message["detail"]["since"] == format_time(_MINUTE)


@pytest.mark.parametrize("cause", ["gap", "overload", "covered", "class", "unknown", "plate"])
async def test_what_could_not_be_seen_is_not_said_to_be_absent(dock, cause):
    database = dock.api.stores.database
    wanted = {"classes": ["car"], "plate": "ABC123"} if cause == "plate" else {}
    await dock.watch("dock", BY, cameras=["gate", "yard"], **wanted)
    await dock.skip()
    await dock.skip([*range(60), *range(70, 240)], key=YARD)
    if cause in ("unknown", "plate"):
        await film(dock.api, track("car" if wanted else "unknown", 60, [0.2, 0.3]), key=YARD)
    if cause != "gap":
        reason = SkipReason.OVERLOAD if cause == "overload" else SkipReason.QUIET
        await dock.skip(range(60, 70), reason, YARD)
    if cause == "covered":
        verdict = partial(FaultVerdict, key=YARD, label="covered")
        for is_present, at_us in ((True, T0 + 100 * S), (False, T0 + 150 * S)):
            found = verdict(is_present=is_present, since_us=at_us, at_us=at_us)
            await CameraFaultStore(database).apply("default", [found])
    if cause == "class":
        await DisabledClassLog(database, lambda _: ["person"]).save([window_at(60, YARD)])
    assert await dock.told(_DEADLINE_S + 25) == []
    assert await dock.told(_DEADLINE_S + 65) == [("dock", "blind", "yard")]


async def test_description_is_checked_in_pictures_that_the_user_may_see(dock, monkeypatch):
    call = dock.api.stores.regions.calls["has_vision_model"]
    verdicts = {"a cook": True, "a nurse": False, "a guard": None}
    dock.check_picture.side_effect = lambda _tenant, _event, text, _limit_s: verdicts[text]
    ben = await dock.api.user("Ben", role="operator")
    with monkeypatch.context() as patch:
        patch.setattr(type(call), "gather", AsyncMock(return_value={"": True}))
        for text in verdicts:
            for prefix, client in ("", dock.ann), ("ben-", ben):
                await dock.watch(prefix + text[2:], BY, client, description=text)
    [user] = [e for e in ok(await dock.ann.get("/v1/users"))["items"] if e["name"] == "Ben"]
    ok(await dock.ann.patch(f"/v1/users/{user['id']}", json={"role": "viewer"}))
    await draw(dock.ann, private={"kind": "mask", "polygon": [[0, 0], [0.3, 0], [0.3, 1], [0, 1]]})
    await film(dock.api, track("person", 60, [0.2, 0.3]))
    await dock.skip()
    assert await dock.told(170) == []
    assert dock.check_picture.await_count  # the deadline must not find hours of pictures waiting
    late_s = _DEADLINE_S + 65
    assert await dock.told(late_s) == [("guard", "blind", "gate"), ("nurse", "nothing", "gate")]
    assert [kind for _, kind, _ in await dock.told(late_s, ben)] == ["blind"] * 3


async def test_analysis_that_is_behind_is_waited_for(dock):
    await dock.watch("people", BY)
    await dock.watch("dogs", BY, classes=["dog"])
    await dock.skip(range(60))
    assert await dock.told(_DEADLINE_S + 25) == []
    await film(dock.api, track("person", 70, [0.2, 0.3]))
    await dock.skip(range(60, 240))
    assert await dock.told(_DEADLINE_S + 30) == [("dogs", "nothing", "gate")]


async def test_each_pause_notifies_once_and_only_the_zone_counts(dock):
    await draw(dock.ann, desk=HALL)
    await dock.watch("desk", {"for_s": 60}, cameras=[], zones=["desk"])
    # At the desk until second 20, in view beside it until 160, and back from 162 to 166.
    await film(dock.api, track("person", 0, [0.5] * 11 + [0.1] * 70 + [0.5] * 3))
    await dock.skip()
    once = [("desk", "nothing", "gate")]
    for after_s, expected in ((95, []), (105, once), (170, once), (240, once), (250, once * 2)):
        assert await dock.told(after_s) == expected, after_s
    dock.restart()
    assert await dock.told(450) == once * 2


async def test_cameras_count_together_or_each_alone(dock):
    await dock.watch("together", BY, cameras=["gate", "yard"])
    await dock.watch("each", BY, cameras=["gate", "yard"], per_camera=True)
    await film(dock.api, track("person", 60, [0.2, 0.3]))
    for key in (GATE, YARD):
        await dock.skip(key=key)
    assert await dock.told(_DEADLINE_S + 25) == [("each", "nothing", "yard")]


async def test_muted_camera_does_not_silence_the_others(dock):
    await dock.watch("dock", BY, cameras=["gate", "yard"])
    await set_muted(dock.api.stores.fleet.documents, "default", "gate", muted=True)
    for key in (GATE, YARD):
        await dock.skip(key=key)
    assert await dock.told(_DEADLINE_S + 25) == [("dock", "nothing", "yard")]


async def test_slow_rule_holds_up_no_other(dock, monkeypatch):
    fits, answer = LocalEvidence.fits, asyncio.Event()

    async def slow_for_cats(self, tenant, condition, *others):
        if condition.classes == ("cat",):
            await answer.wait()
        return await fits(self, tenant, condition, *others)

    monkeypatch.setattr(LocalEvidence, "fits", slow_for_cats)
    for label in ("cat", "dog"):
        await dock.watch(label, BY, classes=[label])
    await dock.skip()
    checking = asyncio.create_task(dock.told(_DEADLINE_S + 25))
    async with asyncio.timeout(40):
        while not ok(await dock.ann.get("/v1/notifications"))["items"]:
            await asyncio.sleep(0.01)
    answer.set()
    assert [name for name, _, _ in await checking] == ["cat", "dog"]


async def test_failing_rule_stops_no_other_and_is_tried_less_often(dock, monkeypatch):
    fits, attempts = LocalEvidence.fits, []

    async def fail_for_cats(self, tenant, condition, *others):
        if condition.classes == ("cat",):
            attempts.append(dock.clock.now)
            raise ZeroDivisionError
        return await fits(self, tenant, condition, *others)

    monkeypatch.setattr(LocalEvidence, "fits", fail_for_cats)
    for label in ("cat", "dog"):
        await dock.watch(label, BY, classes=[label])
    await dock.skip()
    for after_s in range(25, 145, 4):
        assert await dock.told(_DEADLINE_S + after_s) == [("dog", "nothing", "gate")]
    assert 3 <= len(attempts) <= 6
    monkeypatch.setattr(LocalEvidence, "fits", fits)
    assert len(await dock.told(_DEADLINE_S + 210)) == 2


async def test_plate_behind_a_mask_does_not_show_by_a_missing_message(dock):
    ben = await dock.api.user("Ben", role="viewer")
    await draw(
        dock.ann, hidden={**HALL, "kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    )
    await dock.watch("ann", BY, classes=["car"], plate="ABC123")
    await dock.watch("ben", BY, ben, classes=["car"], plate="ABC123")
    await film(dock.api, track("car", 60, [0.2, 0.3]), plate="ABC123")
    await dock.skip()
    assert [name for name, _, _ in await dock.told(_DEADLINE_S + 25)] == ["ann"]
    assert [name for name, _, _ in await dock.told(_DEADLINE_S + 25, ben)] == ["ben"]


async def test_preview_counts_the_days_without_a_visit(dock):
    await film(dock.api, track("person", 60, [0.2, 0.3]))
    for label, days in (("person", 6), ("dog", 7)):
        rule = {"name": "trial", "classes": [label], "absence": BY, "timezone": "UTC"}
        answer = ok(await dock.ann.post("/v1/notification-previews", json={"rule": rule}))
        assert answer["messages"] == days
