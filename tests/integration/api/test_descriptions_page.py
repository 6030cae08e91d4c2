"""Importance and descriptions in a browser, over the whole API and a scripted model."""

import asyncio

import pytest
from playwright.sync_api import expect
from testlib.page_user import SIZES, Person, launch_chromium
from tests.fakes.linked_sites import serving
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.test_alerts_in_words import see
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.api.test_descriptions import READING, api, server  # noqa: F401

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("chromium")]


async def test_message_comes_first_and_its_description_follows(api, server):  # noqa: F811
    ann, faults = await api.user("Ann", role="admin"), []
    ok(await put_rule(ann, "important", important=True))
    event = await see(api, 1, score=0.9)
    assert (await inbox(api, ann, "event_id"), server.asked) == ([(event,)], [])

    def browse(url):
        with (
            launch_chromium() as chromium,
            chromium.new_context(viewport=SIZES["phone"]) as context,
        ):
            context.add_cookies(
                [{"name": e, "value": v, "url": url} for e, v in ann.cookies.items()]
            )
            owner = Person(context, "phone", faults)
            page = owner.page
            page.goto(f"{url}/#/review")
            expect(page.get_by_role("heading", name="Important")).to_be_visible()
            expect(page.get_by_test_id("reason")).to_contain_text("In the small hours")
            page.goto(f"{url}/#/notifications")
            page.get_by_test_id("notification").get_by_role("link").click()
            expect(page.get_by_test_id("opened-incident")).to_contain_text(READING["text"])
            page.go_back()
            expect(page.get_by_test_id("notification")).to_contain_text(READING["title"])
            owner.check("described-message")

    async with serving(api.application.app) as url:
        await asyncio.to_thread(browse, url)
    assert (faults, len(server.asked)) == ([], 1)
