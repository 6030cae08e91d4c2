"""Searches by words, by an event and by a picture; alerts and questions."""

import base64
import io
import re
from functools import partial

import numpy as np
import pytest
from PIL import Image
from playwright.sync_api import Page, Route, expect
from tests.acceptance.page.screen import (
    WIDER,
    NewPage,
    assert_pictures_come_first,
    choose,
    eventually,
    hold_requests,
    one_event,
    settle,
)
from tests.acceptance.page.shared_system import RunningSystem, see
from tests.fakes.image_files import encode_picture

from kilocam.analysis import EMBEDDING_MODEL, event_id, load_model, models_directory
from kilocam.analysis.enrichments.embeddings.image_model import UploadedImageEmbedder
from kilocam.analysis.enrichments.embeddings.types import ImageEmbeddingTask
from kilocam.analysis.pictures import box_slices
from kilocam.core import Window, format_time
from kilocam.core.database import TenantDatabase
from kilocam.events import SimilarityIndex
from kilocam.events.kinds.analysis_results import ObjectEmbedding

DROP = """([type, data]) => {
    const bytes = Uint8Array.from(atob(data), each => each.charCodeAt(0));
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([bytes], "dropped", { type }));
    document.body.dispatchEvent(
        new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


async def _keep(portrait: ObjectEmbedding, database: TenantDatabase, _: object) -> None:
    await SimilarityIndex(database).save(portrait)


def cut(picture: bytes, box: tuple[float, float, float, float]) -> bytes:
    """A part of a picture, as somebody cuts it out."""
    with Image.open(io.BytesIO(picture)) as whole:
        pixels = np.asarray(whole)
    return encode_picture(pixels[box_slices(box, pixels.shape[1], pixels.shape[0])], "png")


def test_similar_events_are_shown_with_a_way_back(page: Page, system: RunningSystem) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us
    for label, second, vector in (
        ("backpack", 64, (1.0, 0.0)),
        ("suitcase", 70, (0.6, 0.8)),
        ("handbag", 76, (0.8, 0.6)),
    ):
        at_us = start_us + second * 1_000_000
        see(system, label, at_us)
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        )
        portrait = ObjectEmbedding(
            window=window,
            event_id=event_id(key, at_us, 0),
            label=label,
            at_us=at_us,
            model="test@1",
            vector=vector,
        )
        system.write(partial(_keep, portrait))
    see(system, "motorcycle", start_us + 1_240_000_000)  # in a gap: how it looks is not known
    page.goto(f"{system.url}/#/search?q=backpack")
    cards = page.get_by_test_id("event")
    player = cards.get_by_role("link", name="Play")
    expect(player).to_have_attribute("href", re.compile(r"#/camera/hour\?at=.*&q=backpack"))
    choose(cards, "Similar")
    expect(page.get_by_test_id("like").get_by_role("img", name="backpack")).to_be_visible()
    expect(cards.locator("b")).to_have_text(["Handbag", "Suitcase"])
    player.first.click()
    expect(page.get_by_test_id("like")).to_have_count(0)
    page.go_back()
    expect(cards.locator(".likeness")).to_have_text(["0.80", "0.60"])
    page.get_by_role("button", name="Back", exact=True).click()
    expect(cards.locator("b")).to_have_text(["Backpack"])
    page.get_by_role("searchbox").fill("motorcycle")
    choose(cards.filter(has_text="motorcycle"), "Similar")
    expect(page.get_by_role("alert")).to_contain_text("compare")
    expect(cards).to_have_count(0)
    page.get_by_role("searchbox").fill("suitcase")
    expect(page.get_by_test_id("like")).to_have_count(0)
    expect(cards).to_have_count(1)


def test_dropped_picture_finds_its_event(phone: Page, system: RunningSystem) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us
    embedder = UploadedImageEmbedder(load_model(EMBEDDING_MODEL, models_directory()))
    boxes = {
        "kite": (0.25, 0.25, 0.25, 0.5),
        "frisbee": (0.0, 0.0, 0.3, 0.3),
        "umbrella": (0.6, 0.5, 0.4, 0.5),
    }
    shown = b""
    for second, (label, box) in enumerate(boxes.items(), 5):
        at_us = start_us + second * 2_000_000
        see(system, label, at_us)
        at = format_time(at_us + 1_000_000)  # where `see` saw it best
        url = f"{system.url}/v1/cameras/{key.camera}/snapshot.jpg?at={at}"
        taken = phone.request.get(url).body()
        outcome = embedder.embed(ImageEmbeddingTask(data=taken, box=box))
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        )
        system.write(
            partial(
                _keep,
                ObjectEmbedding(
                    window=window,
                    event_id=event_id(key, at_us, 0),
                    label=label,
                    at_us=at_us,
                    model=outcome.model,
                    vector=outcome.vector,
                ),
            )
        )
        shown = shown or cut(taken, box)
    phone.goto(f"{system.url}/#/search")
    with phone.expect_file_chooser() as chooser:
        phone.get_by_role("button", name="Search by a picture").press("Enter")
    chooser.value.set_files({"name": "kite.png", "mimeType": "image/png", "buffer": shown})
    cards = phone.get_by_test_id("event")
    expect(phone.get_by_test_id("like")).to_contain_text("Like your picture")
    expect(phone.get_by_test_id("like").get_by_role("presentation")).to_be_visible()
    expect(cards).to_have_count(3)
    expect(cards.first.locator("b")).to_have_text("kite")
    assert float(cards.first.locator(".likeness").inner_text()) > 0.95
    assert_pictures_come_first(cards)
    assert phone.evaluate(WIDER) == []
    phone.get_by_role("button", name="Back").click()
    expect(phone.get_by_test_id("like")).to_have_count(0)
    phone.evaluate(DROP, ["image/png", base64.b64encode(shown).decode()])
    expect(cards.first.locator("b")).to_have_text("kite")
    phone.evaluate(DROP, ["image/png", base64.b64encode(b"a text").decode()])
    expect(phone.get_by_role("alert")).to_contain_text("picture")
    expect(cards).to_have_count(0)


def test_saved_search_alerts_about_new_events(page: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us
    page.route("**/v1/users", lambda route: route.fulfill(json={"items": [{"name": "Ann"}]}))
    page.goto(f"{system.url}/#/search")
    page.get_by_role("searchbox").fill("giraffe")
    page.get_by_role("button", name="Alert me").click()
    expect(page.get_by_test_id("alert-sentence")).to_contain_text("giraffe")
    page.get_by_label("Name", exact=True).fill("Tall")
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.get_by_text("The search is saved")).to_be_visible()
    see(system, "giraffe", start_us + 84_000_000)
    page.get_by_test_id("notifications").click()
    saved = page.get_by_test_id("saved-search").filter(has_text="Tall")
    expect(saved.get_by_role("link", name="giraffe at hour")).to_have_count(1)
    page.on("dialog", lambda dialog: dialog.accept())
    saved.get_by_role("button", name="Remove").click()
    expect(saved).to_have_count(0)


def test_answer_is_shown_beside_its_footage(page: Page, system: RunningSystem) -> None:
    see(system, "bear", system.hour.truth.spec.start_us + 86_000_000)
    page.goto(f"{system.url}/")
    field = page.get_by_role("searchbox", name="Search or ask")
    field.fill("when was the last bear seen?")  # from wherever one is
    field.press("Enter")
    answer = page.get_by_test_id("answer")
    expect(answer).to_contain_text("The last bear")
    answer.get_by_text("How this was found").click()
    expect(answer.get_by_text("Checked: ")).to_be_visible()
    expect(answer.get_by_text("read: wanted: last")).to_be_visible()
    cards = page.get_by_test_id("event")
    expect(cards).to_have_count(1)
    expect(cards.locator("b")).to_have_text("Bear")
    field.fill("what is the meaning of life?")
    page.get_by_role("button", name="Ask").click()
    expect(answer).to_contain_text("understand")
    expect(cards).to_have_count(0)
    field.fill("bear")
    expect(answer).to_have_count(0)
    expect(cards).to_have_count(1)


def test_search_works_while_a_clip_plays(page: Page, system: RunningSystem) -> None:
    see(system, "horse", system.hour.truth.spec.start_us + 165_000_000)
    page.goto(f"{system.url}/#/search?q=horse")
    card = page.get_by_test_id("event").filter(has_text="horse")
    expect(card).to_be_visible()
    held = hold_requests(page, "**/v1/search")
    with page.expect_request("**/v1/search"):
        page.get_by_role("searchbox").fill("zebra crossing nowhere")
    choose(card, "Play here")
    for route in held:
        route.continue_()
    expect(page.get_by_text("Nothing was found.")).to_be_visible()


def test_late_results_do_not_replace_newer_ones(page: Page, system: RunningSystem) -> None:
    see(system, "cat", system.hour.truth.spec.start_us + 240_000_000)
    held = hold_requests(page, "**/v1/search")
    page.goto(f"{system.url}/#/search?q=cat")
    eventually(page, lambda: held)
    page.get_by_role("searchbox").fill("dog at cam-3")
    eventually(page, lambda: len(held) == 2)
    held[1].continue_()
    expect(page.get_by_text("Nothing was found.")).to_be_visible()
    held[0].continue_()
    settle(page)
    expect(page.get_by_test_id("event")).to_have_count(0)


@pytest.mark.parametrize("language", ["en", "de", "es"])
def test_examples_name_own_cameras_and_are_understood(
    new_page: NewPage, system: RunningSystem, language: str
) -> None:
    page = new_page(locale=language)
    page.goto(f"{system.url}/#/search")
    examples = page.get_by_test_id("examples").get_by_role("link")
    expect(examples).to_have_count(4)
    # In the site's zone, later tests would get the summary's digest from the server's cache.
    asked = {"language": language, "timezone": "Asia/Kathmandu"}
    plans = [
        page.request.post(f"{system.url}/v1/ask", data=asked | {"question": each}).json()["plan"]
        for each in examples.all_inner_texts()
    ]
    assert [(plan["intent"], plan["cameras"]) for plan in plans] == [
        ("find", ["cam-0"]),
        ("count", ["cam-1"]),
        ("last", []),
        ("summary", []),
    ]
    examples.first.click()
    expect(page.get_by_test_id("plan")).to_contain_text("cam-0")


def test_description_is_asked_again_until_all_events_are_checked(
    phone: Page, system: RunningSystem
) -> None:
    [event] = one_event(event_id="one", kind="event")["items"]
    waits = []

    def answer(route: Route) -> None:
        waits.append(route.request.post_data_json["wait"])
        unchecked = 7 if len(waits) == 1 else 0
        pictures = {"unchecked": unchecked, "whole": True, "closest": [event], "problem": ""}
        note = "No good match so far." if unchecked else "No good match."
        route.fulfill(json=route.fetch().json() | {"pictures": pictures, "note": note})

    phone.goto(f"{system.url}/#/search")
    phone.get_by_role("searchbox").fill("forklift")
    expect(phone.get_by_role("link", name="Add a model to search by description")).to_be_visible()
    phone.route("**/v1/search", answer)
    phone.get_by_role("searchbox").fill("Gabelstapler")
    expect(phone.get_by_text("No good match.")).to_be_visible()
    assert waits == [0, 3]
    expect(phone.get_by_test_id("event")).to_be_hidden()
    phone.get_by_text("Show the closest pictures anyway").click()
    expect(phone.get_by_test_id("event")).to_contain_text("No good match")
    assert phone.evaluate(WIDER) == []


def test_route_is_shown_until_it_is_switched_off(page: Page, system: RunningSystem) -> None:
    for second in (3300, 3400):
        see(system, "dog", system.hour.truth.spec.start_us + second * 1_000_000)

    def show_route() -> None:
        page.goto(f"{system.url}/#/search")
        page.get_by_role("searchbox").fill("dog")
        expect(page.get_by_test_id("event")).to_have_count(2)
        choose(page.get_by_test_id("event").first, "Follow")

    def switch(*, on: bool) -> None:
        page.goto(f"{system.url}/#/settings/privacy")
        page.get_by_label("Follow people and vehicles").set_checked(on)
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_text("Saved.")).to_be_visible()

    switch(on=False)
    try:
        show_route()
        expect(page.get_by_role("alert")).to_contain_text("switched off")
    finally:
        switch(on=True)
    show_route()  # the events get their embeddings now
    expect(page.get_by_test_id("like")).to_contain_text("Route: Dog")
    expect(page.get_by_test_id("sighting").last).to_contain_text("The chosen event")
