"""A state is taught in the page of a Kilocam of its own, with the real model."""

import pytest
from bench.harness.state_scenes import drawn_bay
from bench.teach_state import teach_state

pytestmark = [pytest.mark.full, pytest.mark.needs("models", "siglip2-base")]


@pytest.mark.timeout(900)
def test_state_is_taught_in_15_clicks_and_then_alerts(chromium):
    run = teach_state(chromium, drawn_bay())
    assert run.clicks <= 15
    assert "free" in run.notification
    assert run.found_past_s["free"] > run.found_past_s["occupied"]
    assert run.faults == []
