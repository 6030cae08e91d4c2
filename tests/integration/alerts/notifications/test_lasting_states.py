"""Alerts for a state with a duration, when the state is unknown for a while."""

import pytest
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.recognised_scenes import hold_state, missing_models
from tests.integration.alerts.notifications.test_alerts_in_words import soon
from tests.integration.alerts.notifications.test_conditions import save
from tests.integration.alerts.notifications.test_recognised import found, ida, put_rules, told

__all__ = ["ida", "missing_models"]
pytestmark = pytest.mark.asyncio


async def test_lasting_state_counts_once_across_an_unknown_time(api, ida):
    condition, first = {"states": ["open"], "min_seconds": 600}, soon()
    ok(await save(ida, "long", **condition))
    await put_rules(ida, long=condition)
    for state, start, end, is_change, count in (
        ("Open", 0, 200, True, 0),
        ("Open", 300, 350, False, 1),
        ("Open", 500, 900, False, 1),
        ("closed", 901, 950, True, 1),
        ("Open", 951, 1300, True, 2),
    ):
        await hold_state(api, state, first + start, first + end, is_change=is_change)
        assert ((await told(api, ida))["long"], (await found(ida))["long"]) == (count, count)
