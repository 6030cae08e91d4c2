"""The page of known names in a browser, over the whole API. A drawing stands in for each face."""

import asyncio
import io
from dataclasses import replace

import pytest
from PIL import Image, ImageDraw
from playwright.sync_api import expect
from testlib.page_user import SIZES, Person, launch_chromium
from tests.fakes.known_people import SAMPLE, find_sample_everywhere, pass_by
from tests.fakes.linked_sites import serving
from tests.fakes.whole_api import T0
from tests.integration.api.test_importance import at_noon

from kilocam.analysis.on_demand import face_worker
from kilocam.analysis.on_demand.face_worker import FaceWorker
from kilocam.core import format_time
from kilocam.events.kinds.faces import FaceRefused

pytestmark = [pytest.mark.asyncio, pytest.mark.needs("chromium")]
NAME = "Zoë <b>Müller</b>"


def draw_face() -> bytes:
    picture, file = Image.new("RGB", (150, 150), "tan"), io.BytesIO()
    pen = ImageDraw.Draw(picture)
    for x in (40, 95):
        pen.ellipse((x, 45, x + 15, 60), "black")
    pen.arc((35, 50, 115, 120), 30, 150, "black", 5)
    picture.save(file, "JPEG")
    return file.getvalue()


def switch_on(owner, url):
    owner.page.goto(f"{url}/#/settings/names")
    expect(owner.page.get_by_role("heading", level=1)).to_have_text("Known people")
    owner.click("Choose cameras")
    owner.field("gate").check()
    owner.click("Save")
    owner.sees("Accept the notice first.")
    owner.check("names-notice")
    owner.field("I have read this, and may recognise faces at these cameras").check()
    owner.click("Save")
    expect(owner.page.get_by_role("button", name="Download")).to_be_visible()
    owner.check("names-model")


def enrol_and_remove(owner, url):
    page, labels = owner.page, owner.page.get_by_test_id("face")
    owner.click("Add a person")
    photo = {"name": "IMG_1.HEIC", "mimeType": "", "buffer": b"photo"}
    owner.field("Add a photo").set_input_files(photo)
    owner.submit("Save", {"Name": NAME})
    owner.sees("Several faces")
    owner.click("Save")
    owner.wait("document.querySelector('.face-photo')?.naturalWidth === 150")
    owner.check("names-list")

    page.goto(f"{url}/#/search?q=person")
    expect(labels).to_have_text(["Stranger", "Face not seen"])
    owner.click("Actions", "This is…")
    owner.field("Person").select_option(NAME)
    owner.check("names-this-is")
    owner.click("Save")
    expect(labels).to_have_text([NAME, "Face not seen"])
    owner.check("names-events")
    page.goto(f"{url}/#/review?day={format_time(T0)[:10]}")
    expect(page.get_by_test_id("incident").first).to_contain_text(NAME)
    owner.check("names-review")
    page.goto(f"{url}/#/camera/gate?at={format_time(T0 + 5_000_000)}")
    expect(page.get_by_test_id("player-event").first).to_contain_text(NAME)
    owner.check("names-player")

    page.goto(f"{url}/#/settings/names")
    owner.click(f"Change {NAME}")
    owner.check("names-person")
    owner.click("Remove photo 2")
    owner.sees("Photos: 1")
    owner.submit("Save", {"Name": "Anna"})
    owner.click("Anna")
    expect(labels).to_have_text(["Anna"])
    owner.click("Actions", "This is…", "The name is wrong")
    expect(labels).to_have_text(["Face not seen"])
    owner.click("Actions", "This is…")
    owner.submit("Save", {"Name": "anna"})
    expect(labels).to_have_text(["Anna"])
    page.go_back()
    owner.click("Change Anna", "Remove")
    owner.sees("Anna was removed")
    page.goto(f"{url}/#/search?q=person")
    expect(labels).to_have_text(["Face not seen"])


@at_noon  # at night, the other incident is more important
@pytest.mark.parametrize("size", ["desktop", pytest.param("phone", marks=pytest.mark.full)])
async def test_person_is_enrolled_named_and_removed(api, monkeypatch, size):
    find_sample_everywhere(monkeypatch)
    FaceWorker.from_event.return_value = sample = replace(SAMPLE, jpeg=draw_face())
    FaceWorker.from_photo.side_effect = [FaceRefused("several", "several faces"), sample]
    faults = []

    def browse(url, cookies):
        with launch_chromium() as chromium, chromium.new_context(viewport=SIZES[size]) as context:
            context.add_cookies([{"name": e, "value": cookies[e], "url": url} for e in cookies])
            owner = Person(context, size, faults)
            owner.page.on("dialog", lambda question: question.accept())
            switch_on(owner, url)
            monkeypatch.setattr(face_worker, "is_installed", lambda *_: True)
            enrol_and_remove(owner, url)

    await pass_by(api, -100, "not_seen")  # an incident of its own
    await pass_by(api, 2, "stranger")
    async with serving(api.application.app) as url:
        await asyncio.to_thread(browse, url, api.owner().cookies)
    assert not faults
