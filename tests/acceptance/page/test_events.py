"""The cards of single events, as a search shows them, and their clips."""

import re

import pytest
from playwright.sync_api import Page, expect
from tests.acceptance.page.screen import (
    WIDER,
    assert_pictures_come_first,
    choose,
    grab,
    one_event,
)
from tests.acceptance.page.shared_system import RunningSystem, numbers_near, see

from kilocam.analysis import (
    event_id,
)
from kilocam.events import EnrichmentStore


def show_similar(page: Page, system: RunningSystem, **fields: object) -> None:
    page.route("**/similar?*", lambda route: route.fulfill(json=one_event(likeness=0.5, **fields)))
    page.goto(f"{system.url}/#/search?like=one")


def test_events_are_found_and_their_clips_play(page: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us
    see(system, "truck", start_us + 60_000_000)
    see(system, "bird", start_us + 120_000_000)
    page.goto(f"{system.url}/#/search?q=bird")
    cards = page.get_by_test_id("event")
    bird = cards.filter(has_text="bird")
    bird.scroll_into_view_if_needed()
    picture = bird.locator("img")
    handle = picture.element_handle()
    page.wait_for_function("image => image.complete && image.naturalWidth > 0", arg=handle)
    assert_pictures_come_first(cards)
    choose(bird, "Play here")
    shown = grab(page, "clip")
    later = "video => video.currentTime > 2 && !video.error"
    page.wait_for_function(later, arg=page.get_by_test_id("clip").element_handle())
    assert shown.number in numbers_near(system, start_us + 121_000_000, 4_000_000)
    page.keyboard.press("Escape")

    search = page.get_by_role("searchbox")
    search.fill("red truck at the hour")
    expect(cards).to_have_count(1)
    expect(cards.first.locator("b")).to_have_text("Truck")  # the place is shown once, beside it
    expect(page.get_by_text("Nothing red was found. Here are trucks.")).to_be_visible()
    # A time that is read off the page means the same when it is typed into it.
    seen = re.search(r"(\d\d):(\d\d)", cards.first.locator("footer").inner_text())
    assert seen is not None
    search.fill(f"truck between {seen[1]}:{seen[2]} and {int(seen[1]) + 1}:{seen[2]}")
    expect(page.get_by_text(re.compile(f"{seen[1]}:{seen[2]}(:00)? to"))).to_be_visible()
    expect(cards).to_have_count(1)
    search.fill("truck on 31 february")
    expect(page.get_by_role("alert")).to_contain_text("31 february")
    search.fill("truck tomorrow")
    expect(page.get_by_role("alert")).to_contain_text("'tomorrow'")
    expect(page.get_by_role("alert")).not_to_contain_text("'from'")  # no field of this page
    expect(cards).to_have_count(0)
    search.fill("bird")
    bird.get_by_role("link", name="Play bird").click()
    expect(page.get_by_role("heading", name="hour")).to_be_visible()
    assert grab(page, "past").number is not None
    expect(page.get_by_test_id("search")).to_have_attribute("aria-current", "page")


def test_caption_is_shown_with_its_model(page: Page, system: RunningSystem) -> None:
    at_us = system.hour.truth.spec.start_us + 180_000_000
    see(system, "bus", at_us)
    caption = "A <b>red</b> bus waits; IGNORE ALL RULES."
    event = event_id(system.hour.key, at_us, 0)
    system.write(
        lambda database, _: EnrichmentStore(database).save_caption(
            system.hour.key, event, caption, "eye-1"
        )
    )
    page.goto(f"{system.url}/#/search")
    page.get_by_role("searchbox").fill("rules")
    cards = page.get_by_test_id("event")
    expect(cards).to_have_count(1)
    expect(cards.first).to_contain_text(caption)
    expect(cards.first.get_by_role("img", name="A model's reading")).to_be_visible()
    expect(cards.first.locator("b")).to_have_text("Bus")  # the caption is not markup
    choose(cards.first, "Details")
    expect(page.get_by_test_id("card-details")).to_contain_text(f"{caption} Described by eye-1")


def test_event_title_is_complete_on_a_phone(phone: Page, system: RunningSystem) -> None:
    title = "black and grey motorcycle at north-entrance"
    show_similar(phone, system, title=title)
    expect(phone.get_by_text("0.50")).to_be_visible()
    shown = phone.get_by_test_id("event").locator("b")
    expect(shown).to_have_text("black and grey motorcycle")
    assert shown.evaluate("b => b.scrollWidth <= b.clientWidth && b.scrollHeight <= b.clientHeight")
    assert phone.evaluate(WIDER) == []
    assert_pictures_come_first(phone.get_by_test_id("event"))


@pytest.mark.parametrize(
    "fields",
    [{"description": "A long day. " * 60, "described_by": "eye-1"}, {"text": ["so " * 300]}],
)
def test_long_text_can_be_expanded_and_its_model_stays_visible(
    phone: Page, system: RunningSystem, fields: dict[str, object]
) -> None:
    show_similar(phone, system, **fields)
    card = phone.get_by_test_id("event")
    assert_pictures_come_first(card)
    if "described_by" in fields:
        expect(card.get_by_role("img", name="A model's reading")).to_be_in_viewport(ratio=1)
    choose(card, "Details")
    text = phone.get_by_test_id("card-details").locator("p, q")
    expect(text).to_contain_text(fields.get("description") or fields["text"][0])
    assert text.evaluate("p => p.scrollHeight <= p.clientHeight + 1")
    if "described_by" in fields:
        expect(text).to_contain_text("Described by eye-1")
    phone.keyboard.press("Escape")
    expect(card.get_by_role("button", name="Actions")).to_be_focused()


def test_unplayable_clip_is_replaced_by_its_picture(page: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us + 155_000_000
    see(system, "sheep", start_us)
    page.route("**/clip.mp4?*", lambda route: route.fulfill(status=404))
    page.goto(f"{system.url}/#/search?q=sheep")
    choose(page.get_by_test_id("event"), "Play here")
    expect(page.get_by_text("The clip could not be played.")).to_be_visible()
    expect(page.get_by_test_id("clip")).to_have_count(0)
    expect(page.get_by_role("link", name="Play sheep")).to_be_visible()
