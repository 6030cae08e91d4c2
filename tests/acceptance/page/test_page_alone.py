"""The page alone over a stand-in for the API: its clock in other time zones, search, day, clips."""

import json
import re
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import unquote

import pytest
from playwright.sync_api import Browser, Page, Request, Route, expect
from tests.acceptance.page.screen import (
    CUT_NAMES,
    assert_pictures_come_first,
    choose,
    hold_requests,
)

from kilocam.api.web import page_directory

SIMILAR = "#/search?like=0"
SITE = "http://kilocam.test"
"""Never asked: each request is answered by the browser's driver."""
Open = Callable[..., Page]
SET_LAST_VISIT = """at => {
    const key = Object.keys(localStorage).find(each => each.startsWith("visit"));
    localStorage[key] = `${Date.now()} ${Date.parse(at) || 0}`;
}"""


def event(number: int, start: str) -> dict[str, Any]:
    return {
        "id": str(number),
        "camera": "gate",
        "title": f"person {number} at gate",
        "start": start,
        "end": start,
        "box": [0, 0, 1, 1],
        "text": [],
        "description": "",
        "described_by": "",
        "snapshot_url": "/v1/cameras/gate/snapshot.jpg?at=0",
        "clip_url": "/clip",
        "score": 0.9,
    }


def similar(*events: dict[str, Any]) -> dict[str, Any]:
    """The answers with which the address `SIMILAR` shows these events."""
    return {"events/0/similar": {"items": events}}


@pytest.fixture
def opened(chromium: Browser) -> Iterator[Open]:
    """Opens the page in a browser of one zone, with cameras in another."""
    contexts = []

    def opened(
        browser: str, site: str, path: str, locale: str = "en-GB", **answers: object
    ) -> Page:
        context = chromium.new_context(timezone_id=browser, locale=locale)
        contexts.append(context)
        camera = {"id": "gate", "status": {"state": "recording", "reason": "", "since": None}}
        known: dict[str, object] = {
            "/v1/session": {
                "role": "operator",
                "timezone": site,
                "all_cameras": True,
                "operated": [],
            },
            "/v1/cameras": {"items": [camera], "next_cursor": None},
            "/v1/status": {"items": [camera], "next_cursor": None},
            **{f"/v1/{name}": answer for name, answer in answers.items()},
        }

        def answer(route: Route) -> None:
            asked = route.request.url.removeprefix(SITE).partition("?")[0]
            file = page_directory() / (asked[1:] or "index.html")
            if asked in known:
                given = known[asked]
                route.fulfill(json=given(route.request) if callable(given) else given)
            elif asked.startswith("/v1/"):
                route.fulfill(status=404, body=json.dumps({"detail": "not there"}))
            else:
                route.fulfill(path=file)

        page = context.new_page()
        page.route("**/*", answer)
        page.route_web_socket("**/*", lambda _: None)  # open, and nothing comes
        page.goto(f"{SITE}/{path}")
        return page

    yield opened
    for context in contexts:
        context.close()


def test_american_browser_gets_twelve_hours(opened: Open) -> None:
    page = opened("UTC", "UTC", "#/camera/gate?at=2026-03-29T15:04:00Z", "en-US")
    expect(page.get_by_test_id("moment")).to_have_text(re.compile(r"Mar 29.* 3:0\d:\d\d\sPM"))


def test_page_shows_times_of_the_site_and_names_its_zone(opened: Open) -> None:
    """In the night in which Berlin's clocks are put back, between 2 and 3."""
    found = [event(2, "2026-10-25T01:30:00Z"), event(1, "2026-10-25T00:30:00Z")]
    page = opened("America/New_York", "Europe/Berlin", SIMILAR, **similar(*found))
    expect(page.get_by_test_id("zone")).to_have_text("Berlin time")
    cards = page.get_by_test_id("event")
    expect(cards.nth(0)).to_contain_text(re.compile(r"25 Oct.*, 02:30 CET"))
    expect(cards.nth(1)).to_contain_text(re.compile(r"25 Oct.*, 02:30 CEST"))
    page.goto(f"{SITE}/#/camera/gate?at=2026-03-29T00:59:30Z")  # half a minute before they go on
    page.get_by_role("button", name="Pause").click()
    expect(page.get_by_test_id("moment")).to_contain_text("01:59:30 CET")
    page.keyboard.press("Shift+ArrowRight")
    expect(page.get_by_test_id("moment")).to_contain_text("03:00:30 CEST")
    expect(page.get_by_test_id("moment")).to_contain_text("29 Mar")


def test_settings_show_the_version_of_the_server_on_a_phone(opened: Open) -> None:
    viewer = {**ADMIN, "role": "viewer", "user": "", "version": "7.8.9"}
    page = opened("UTC", "UTC", "#/settings", session=viewer)
    page.set_viewport_size({"width": 390, "height": 844})
    expect(page.get_by_test_id("version")).to_have_text("Kilocam 7.8.9")
    expect(page.get_by_test_id("version")).to_be_in_viewport(ratio=1)


def test_times_name_their_zone_only_if_they_occur_twice(opened: Open) -> None:
    found = [event(2, "2026-10-25T01:30:00Z"), event(1, "2026-10-24T21:30:00Z")]
    page = opened("Europe/Berlin", "Europe/Berlin", SIMILAR, **similar(*found))
    cards = page.get_by_test_id("event")
    expect(cards.nth(0).locator("footer")).to_contain_text(re.compile(r"25 Oct.*, 02:30 CET"))
    expect(cards.nth(1).locator(".card-place")).to_have_text(re.compile(r"24 Oct.*, 23:30 · gate$"))
    expect(page.get_by_test_id("zone")).to_have_count(0)


def test_line_counts_start_at_midnight_of_the_site(opened: Open) -> None:
    line = {
        "name": "door",
        "title": "Door",
        "kind": "line",
        "classes": [],
        "line": [[0, 0], [1, 1]],
        "hides": None,
        "polygon": None,
        "image": None,
    }
    rules = {"items": [line], "next_cursor": None}
    with_rules = {"cameras/gate/rules": rules}
    page = opened("America/New_York", "Asia/Kolkata", "", **with_rules)
    with page.expect_request("**/counts?*") as asked:
        page.goto(f"{SITE}/#/camera/gate")
    assert "from=20" in asked.value.url
    assert "T18:30:00.000Z&to=" in unquote(asked.value.url)


def search(request: Request) -> dict[str, Any]:
    """Three events, of which a page has two."""
    asked = json.loads(request.post_data or "{}")
    numbers = [3] if asked.get("cursor") else [1, 2]
    found = [event(number, f"2026-12-19T0{number}:07:58Z") for number in numbers]
    alone = [{"event_ids": [each["id"]], "best_event_id": each["id"]} for each in found]
    return {
        "items": [{**each, "event_id": each["id"], "kind": "event"} for each in found],
        "more": None if asked.get("cursor") else "next",
        "incidents": alone,
        "unmatched": ["jacket"],
        "note": "I can't recognise jackets. Here are people.",
        "from": "2026-12-19T01:00:00Z",
        "to": "2026-12-19T04:00:00Z",
        "facets": {"classes": [], "cameras": [], "events": 3, "whole": True},
    }


def test_search_shows_more_pages_and_its_link_resets_it(opened: Open) -> None:
    page = opened("UTC", "UTC", "#/search", search=search)
    page.get_by_role("searchbox").fill("person in a jacket on 19 december between 1 and 4")
    cards = page.get_by_test_id("event")
    expect(cards).to_have_count(2)
    expect(page.get_by_text("I can't recognise jackets")).to_be_visible()
    expect(page.get_by_role("button", name="Alert me")).to_be_visible()  # also with a time
    page.get_by_role("button", name="Show more").click()
    expect(cards).to_have_count(3)
    expect(cards.last).to_contain_text("03:07")
    expect(page.get_by_role("button", name="Show more")).to_have_count(0)
    page.get_by_test_id("search").click()
    expect(cards).to_have_count(0)
    expect(page.get_by_role("searchbox")).to_have_value("")


def test_saved_clip_has_full_quality_with_data_saver(opened: Open) -> None:
    page = opened("UTC", "UTC", "#/camera/gate")
    for name in ("More", "Data saver", "More"):
        page.get_by_role("button", name=name, exact=True).click()
    expect(page.get_by_role("button", name="Data saver")).to_have_attribute("aria-pressed", "true")
    clip = page.get_by_role("link", name="Open this minute as MP4")
    assert "quality" not in str(clip.get_attribute("href"))


def test_empty_first_day_links_to_today(opened: Open) -> None:
    page = opened("UTC", "UTC", "#/day")  # yesterday, of which there is nothing
    expect(page.get_by_role("link", name="Show today")).to_have_attribute(
        "href", re.compile(r"#/day/20\d\d-\d\d-\d\d")
    )


def test_page_works_without_a_time_zone_of_the_server(opened: Open) -> None:
    listed = similar(event(1, "2026-12-20T01:00:00Z"))
    page = opened("UTC", "UTC", SIMILAR, session={"role": "operator"}, **listed)
    expect(page.get_by_test_id("event")).to_have_count(1)


def test_user_can_choose_the_own_clock(opened: Open) -> None:
    listed = similar(event(1, "2026-10-20T12:00:00Z"))
    page = opened("America/New_York", "Europe/Berlin", "#/settings/account", **listed)
    page.get_by_label("Show times by").select_option("browser")
    with page.expect_event("load"):
        page.get_by_role("button", name="Apply").click()
    page.goto(f"{SITE}/{SIMILAR}")
    expect(page.get_by_test_id("event")).to_contain_text(re.compile(r"20 Oct.*, 08:00"))
    for words, path in (("person after 7:05", "search"), ("was anyone here at 7?", "ask")):
        with page.expect_request(f"**/v1/{path}") as sent:
            page.get_by_role("searchbox").fill(words)
            page.keyboard.press("Enter")
        assert sent.value.post_data_json["timezone"] == "America/New_York"


@pytest.mark.parametrize("hour", ["00", "01"])
def test_keep_takes_the_right_one_of_an_hour_that_occurs_twice(opened: Open, hour: str) -> None:
    page = opened("UTC", "Europe/Berlin", f"#/camera/gate?at=2025-10-26T{hour}:30:00Z")
    page.get_by_role("button", name="Save a clip").click()
    expect(page.get_by_label("From")).to_have_value("2025-10-26T02:29:30")
    page.get_by_label("Name").fill("Night")
    with page.expect_request(lambda request: request.method == "POST") as sent:
        page.keyboard.press("Enter")
    assert sent.value.post_data_json["from"] == f"2025-10-26T{hour}:29:30.000Z"


def test_four_cameras_fill_the_window_and_a_moving_one_is_marked(opened: Open) -> None:
    status = {"state": "recording", "reason": ""}
    four = {"items": [{"id": id_, "status": status} for id_ in "abcd"], "next_cursor": None}
    moving = {"active-cameras": {"items": ["c"]}}
    page = opened("UTC", "UTC", "", cameras=four, status=four, **moving)
    expect(page.locator(".tile.active b")).to_have_text(["c"])
    page.set_viewport_size({"width": 1920, "height": 1080})
    page.wait_for_function("document.querySelector('.picture').clientWidth > 740")
    expect(page.get_by_test_id("tile-d")).to_be_in_viewport(ratio=0.99)


def test_line_is_drawn_by_keyboard_and_replaces_another_only_after_a_question(opened: Open) -> None:
    rules = {"items": [{"name": "front-door", "title": "front-door", "kind": "zone"}]}
    page = opened("UTC", "UTC", "#/camera/gate", **{"cameras/gate/rules": rules})
    expect(page.get_by_test_id("rules")).to_contain_text("front-door")
    page.get_by_role("button", name="Add a rule").press("Enter")
    page.get_by_test_id("draw-line").press("Enter")
    expect(page.get_by_test_id("rules-over")).to_be_focused()
    for key in ("Enter", "Enter", "ArrowLeft", "ArrowUp"):
        page.keyboard.press(key)
    page.get_by_label("Name").fill("Front Door")
    asked = []
    page.on("dialog", lambda dialog: (asked.append(dialog.message), dialog.accept()))
    with page.expect_request("**/rules/front-door") as sent:
        page.keyboard.press("Enter")
    assert "Replace" in asked[0]
    assert sent.value.post_data_json["line"] == [[0.5, 0.5], [0.48, 0.48]]


ADMIN = {"role": "admin", "user": "ann", "timezone": "UTC", "all_cameras": True, "operated": []}
NAMED = {
    "items": [{"id": "gate", "name": "Loading bay", "status": {"state": "recording", "reason": ""}}]
}


def answer_questions(page: Page) -> list[str]:
    """Says no to each question of the page, and collects them."""
    asked: list[str] = []
    page.on("dialog", lambda dialog: (asked.append(dialog.message), dialog.dismiss()))
    return asked


def test_administrator_is_asked_to_confirm_the_zone_of_the_server(opened: Open) -> None:
    zone = {"timezone": "UTC", "source": "machine", "default": "UTC", "is_default_set": False}
    page = opened("Asia/Calcutta", "UTC", "#/search", session=ADMIN, timezone=zone)
    page.get_by_role("link", name="Confirm the time zone").click()
    with page.expect_request(lambda request: request.method == "PUT") as sent:
        page.get_by_role("button", name="Save").click()
    assert sent.value.post_data_json == {"timezone": "Asia/Kolkata"}


def test_removal_of_a_zone_names_its_notification_rules(opened: Open) -> None:
    rules = {"cameras/gate/rules": {"items": [{"name": "door", "title": "Door", "kind": "zone"}]}}
    zones = {"items": [{"camera": "gate", "name": "door", "rules": ["Night"], "other_rules": 2}]}
    page = opened("UTC", "UTC", "#/camera/gate", zones=zones, **rules)
    asked = answer_questions(page)
    page.get_by_label("More for Door").click()
    with page.expect_event("dialog"):
        page.get_by_role("button", name="Remove").click()
    assert "Night, 2 of other people" in asked[0]


def test_shorter_rule_and_import_ask_before_they_delete_footage(opened: Open) -> None:
    loss = {"cameras": 1, "deleted_s": 7200, "thinned_s": 0, "about_bytes": 3e9}
    row = {"line": 2, "name": "Loading bay", "result": "changed", "problem": "", "loss": "2 hours"}
    answers = {
        "retention/preview": loss,
        "retention/rules": {"items": [], "default": {"keep": "7d"}},
        "cameras.csv": {"rows": [row], "loss": loss},
    }
    page = opened("UTC", "UTC", "#/settings/storage", cameras=NAMED, **answers)
    asked, changes = answer_questions(page), []
    page.on("request", lambda sent: sent.method == "GET" or changes.append(sent.url))
    page.get_by_role("button", name="Add an exception").click()
    page.get_by_label("Days to keep everything").fill("1")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("dialog")).to_contain_text("Nothing was changed")
    page.goto(f"{SITE}/#/settings/cameras")
    page.get_by_role("button", name="Import and export").click()
    page.get_by_role("button", name="Import a list").click()
    file: Any = {"name": "a.csv", "mimeType": "text/csv", "buffer": b"name,keep"}
    page.get_by_label("CSV file").set_input_files(file)
    page.get_by_role("button", name="Check the file").click()
    expect(page.get_by_role("dialog")).to_contain_text("Line 2: Loading bay: 2 hours")
    with page.expect_event("dialog"):
        page.get_by_role("button", name="Import", exact=True).click()
    assert ["deletes 2 h 0 min" in each and "3 GB" in each for each in asked] == [True, True]
    assert all("preview" in url or "dry_run=true" in url for url in changes)


def test_missing_model_is_offered_once_and_shows_its_progress(opened: Open) -> None:
    here = {"machine": "a", "state": "available", "step": "", "done_bytes": 0, "problem": ""}
    model = {"name": "eye", "download_bytes": 2e9, "installed_bytes": 1e9, "state": "available"}

    def add(_request: Request) -> dict[str, Any]:
        here.update(state="installing", step="downloading", done_bytes=5e8)
        return model

    listed = {"items": [model | {"machines": [here]}], "may_change": True, "read_only_machines": []}
    answers = {"model-catalogue": listed, "model-catalogue/eye": add}
    page = opened("UTC", "UTC", "#/", session=ADMIN | {"user": "", "tenant": "default"}, **answers)
    page.get_by_role("button", name="Download 2 GB").click()
    expect(page.get_by_test_id("model-offer")).to_be_hidden()
    page.goto(f"{SITE}/#/settings/models")
    expect(page.get_by_test_id("model")).to_contain_text("25 %")


def test_enter_keeps_the_results_of_the_search_below_the_answer(opened: Open) -> None:
    cited = {"events/1": event(1, "2026-12-19T01:07:58Z") | {"title": "Person bei gate"}}
    reply = {
        "answer": "Three.",
        "citations": [{"event_id": "1"}],
        "plan": {"intent": "find"},
        "answered_by": "built-in",
    }

    def search_incidents(request: Request) -> dict[str, Any]:
        """The cited event is the best of an incident that has another one."""
        found = search(request)
        if found["more"]:
            found["items"].append(found["items"][1] | {"event_id": "4", "title": "person 4"})
            found["incidents"][0]["event_ids"].append("4")
        return found

    page = opened("UTC", "UTC", "#/search", search=search_incidents, **cited)
    body = f"event: answer\ndata: {json.dumps(reply)}\n\n"
    page.route("**/v1/ask", lambda route: route.fulfill(body=body))
    page.get_by_role("searchbox").fill("person")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="More results")).to_be_visible()
    page.get_by_role("button", name="Show more").click()
    titles = page.get_by_test_id("event").locator("b")
    expect(titles).to_have_text(["Person", "person 4", "person 2", "person 3"])


@pytest.mark.parametrize("looked", ["", "2026-12-18T23:50:00Z"])
def test_phone_begins_with_the_mode_and_last_night(opened: Open, looked: str) -> None:
    def incident(number: int, start: str, points: int, **fields: object) -> dict[str, Any]:
        best = event(number, start) | {"class": "car", "still": True}
        importance = {"is_important": points > 1, "points": points, "reasons": ["at night"]}
        shown = {"cameras": ["gate"], "pictures": [best], "classes": [], "importance": importance}
        return {"id": str(number), "start": start, "end": start, "zones": [], **shown, **fields}

    items = [
        incident(1, "2026-12-19T06:00:00Z", 0, zones=["rule-2lao6ovnba74a"]),
        incident(2, "2026-12-18T22:30:00Z", 2, subjects=["person", "dog"]),
        incident(3, "2026-12-18T03:00:00Z", 5, subjects=["cat"]),  # the night before
    ]
    name, mode = "The gate between the car park and the yard", {"mode": "home", "items": []}
    gate = {"items": [{"id": "gate", "name": name, "status": {"state": "recording"}}]}
    answers = {
        "incidents": {"items": items},
        "notification-rules": mode,
        "mode": lambda request: mode.update(request.post_data_json) or mode,
    }
    page = opened("UTC", "UTC", "#/day", cameras=gate, status=gate, **answers)
    page.clock.set_fixed_time("2026-12-19T07:00:00Z")
    page.set_viewport_size({"width": 390, "height": 844})
    page.get_by_test_id("review").wait_for()
    page.evaluate(SET_LAST_VISIT, looked)
    page.goto(f"{SITE}/#/")
    cards = page.get_by_test_id("incident")
    expect(cards.locator("b")).to_have_text(["Person, Dog", "Car, standing still"])
    assert_pictures_come_first(cards)
    page.get_by_role("button", name="Away").click()
    expect(page.get_by_role("button", name="Away", pressed=True)).to_be_visible()
    choose(cards.last, "Details")
    expect(page.get_by_test_id("card-details")).to_have_text(re.compile("^Zone"))
    page.goto(f"{SITE}/#/camera/gate")
    expect(page.get_by_role("heading", level=1)).to_have_text(name)
    assert page.evaluate(CUT_NAMES) == []


def test_late_alert_is_marked_as_not_checked(opened: Open) -> None:
    at = "2026-12-19T01:07:58Z"
    late = {"id": 1, "not_checked": True, "at": at}
    message = late | {"rule_name": "Helmet", "camera": "gate", "label": "person", "event_id": ""}
    page = opened(
        "UTC",
        "UTC",
        "#/notifications",
        session=ADMIN,
        notifications={"items": [message]},
        searches={"items": [{"name": "Helmet", "condition": {"description": "no helmet"}}]},
        alerts={"items": [late | {"search": "Helmet", "event": event(1, at)}]},
        **{"notification-rules": {"items": []}},
    )
    expect(page.get_by_test_id("saved-search")).to_contain_text("not checked")
    expect(page.get_by_test_id("notification")).to_contain_text("not checked")


def test_messages_of_hits_absences_and_problems_say_what_happened(opened: Open) -> None:
    at = "2026-12-19T09:00:00Z"
    crossing = {"rule": "door", "kind": "line", "direction": "right_to_left"}
    messages: dict[str, dict[str, Any]] = {
        "Person · Went out at Shop door · Loading bay": {"label": "person", "detail": crossing},
        "Nothing of this kind happened since": {"detail": {"absence": "nothing", "since": at}},
        "Could not see": {"detail": {"absence": "blind", "since": at}},
    }
    common = {"at": at, "camera": "gate", "label": "", "event_id": "", "count": 1}
    items = [common | each | {"id": number} for number, each in enumerate(messages.values())]
    closed = {
        "problem_kind": "output_failing",
        "label": "kafka",
        "camera": "",
        "acknowledged": True,
    }
    items.append(common | closed | {"id": 9, "ended": "2026-12-19T09:07:00Z"})
    rules = {"items": [{"name": "door", "title": "Shop door", "kind": "line"}]}
    page = opened(
        "UTC",
        "UTC",
        "#/notifications",
        session=ADMIN,
        cameras=NAMED,
        notifications={"items": items},
        **{"cameras/gate/rules": rules},
    )
    shown = page.get_by_test_id("notification")
    expect(shown).to_contain_text(list(messages))
    expect(page.locator(".top-bar .badge")).to_have_text(["3"])
    page.get_by_role("link", name="System").click()
    expect(shown).to_have_text([re.compile("An output fails · kafka.*09:00 · Resolved: 09:07")])
    expect(shown.get_by_role("link")).to_have_attribute("href", "#/health")


@pytest.mark.parametrize("place", ["notifications", "health", "operations"])
def test_view_that_loads_does_not_look_empty(opened: Open, place: str) -> None:
    page = opened("UTC", "UTC", "#/", session=ADMIN, health={"count": 1, "state": "problems"})
    expect(page.get_by_test_id("health-status")).to_have_text("Needs attention")
    held = hold_requests(page, f"**/v1/{place.removesuffix('s')}*")
    page.goto(f"{SITE}/#/{place}")
    expect(page.get_by_role("main")).to_contain_text("Loading…")
    expect(page.get_by_role("main")).not_to_contain_text("Checking…")
    for each in held:
        each.abort()
