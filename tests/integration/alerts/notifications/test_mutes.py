"""Mutes hold for the time in which something happened, however late it is analysed."""

import pytest
from tests.fakes.whole_api import T0, S, ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications import muted_cameras

pytestmark = pytest.mark.asyncio


async def test_late_events_notify_only_from_outside_the_muted_times(api, monkeypatch):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "all", quiet_s=0))
    for second, switch in ((9, ann.put), (19, ann.delete), (29, ann.put), (39, ann.delete)):
        monkeypatch.setattr(muted_cameras, "now_us", lambda second=second: T0 + second * S)
        ok(await switch("/v1/muted-cameras/gate"))
    assert ok(await ann.get("/v1/muted-cameras"))["items"] == []
    for window, label in {1: "car", 6: "cat", 11: "bear", 16: "truck", 21: "person"}.items():
        await api.see(window=window, label=label)
    assert sorted(await inbox(api, ann, "label")) == [("bear",), ("car",), ("person",)]
