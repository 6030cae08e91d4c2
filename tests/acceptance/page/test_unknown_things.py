"""Something moved, and no model knows what: its card, an answer, and an alert that asks for it."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import expect
from tests.acceptance.page.shared_system import RunningSystem, see
from tests.acceptance.page.test_answers import ask
from tests.acceptance.page.test_cases import join  # noqa: F401 - a fixture


@pytest.fixture
def thing(system: RunningSystem) -> Iterator[None]:
    """It gets a class at the end, or the answers of other tests would name it."""
    at_us = system.hour.truth.spec.start_us + 2_950_000_000
    see(system, "unknown", at_us)
    yield
    see(system, "toaster", at_us)


@pytest.mark.usefixtures("thing")
def test_thing_is_found_cited_and_offered_for_alerts(join, system: RunningSystem) -> None:  # noqa: F811
    page = join("Uma", "operator").page
    page.goto(f"{system.url}/#/search?q=something moved")
    titles = page.get_by_test_id("event").locator("b")
    expect(titles).to_have_text(["Something moved"])
    ask(page, "when was the last bicycle here?")
    expect(page.get_by_test_id("answer")).to_contain_text("Something moved that I could not")
    expect(titles).to_have_text(["Something moved"])

    page.goto(f"{system.url}/#/notifications")
    page.get_by_role("button", name="New alert").click()
    choice = page.get_by_role("checkbox", name="Unknown things")
    expect(choice).not_to_be_checked()
    with page.expect_request(
        lambda sent: "previews" in sent.url and "unknown" in (sent.post_data or "")
    ):
        choice.check()
