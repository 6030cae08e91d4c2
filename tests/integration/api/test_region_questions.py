"""Searches, questions and the digest over two regions equal those of one installation."""

import asyncio
import json
import logging
import random
import re
from contextlib import asynccontextmanager
from datetime import datetime
from functools import partial

import httpx2
import pytest
import pytest_asyncio
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client
from testlib.sample_windows import T0, S
from tests.fakes.linked_sites import until
from tests.fakes.smtp_server import SmtpServer, running_smtp_server
from tests.fakes.twin_regions import twin_regions
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications import test_digest_mailer as mail

from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.ask.reads.caller_reads import ReadPurpose
from kilocam.core import format_time
from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller
from kilocam.run.roles.api.notifying import regional_digest_mailer
from kilocam.sites.calls import region_calls as regions
from kilocam.sites.regions.questions import inquiries

pytestmark = pytest.mark.asyncio(loop_scope="module")

SOME = Principal(
    tenant="default",
    role=Role.VIEWER,
    subject="link/some",
    cameras=frozenset({"gate", "south-gate"}),
)
SPAN = {"from": format_time(T0), "to": format_time(T0 + 9 * S)}


def cases(quick, others):
    return [*quick, *(pytest.param(each, marks=pytest.mark.full) for each in others)]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def twins(postgres, tmp_path_factory, ten_seconds):
    async with twin_regions(postgres, tmp_path_factory.mktemp("twins"), ten_seconds) as made:
        # More than a search ranks: the older ones of the south are no candidates.
        await made.see("north-gate", "bird", 490)
        await made.see("south-gate", "bird", 200, from_s=-4)
        for camera in ("gate", "north-yard", "south-gate", "south-yard"):
            await made.see(camera, "person", 4, colours=("red",))
            await made.see(camera, "person", 3, colours=("blue", "red"))
        await made.see("north-gate", "car", plate="M AB 1234")
        await made.see("south-gate", "car", plate="M AB 1235")
        await made.see("south-gate", "car", plate="K XY 999")
        await made.see("north-yard", "speech", text="a suitcase near the zanzibar fountain")
        await made.see("south-gate", "text", text="ZANZIBAY")
        await made.see("north-yard", "dog")
        yield made


@asynccontextmanager
async def without_north(twins):
    await twins.linked.sites["north"].disconnect()
    try:
        yield twins.linked.centre.admin()
    finally:
        await twins.linked.sites["north"].connect()


def day_of(twins):
    return datetime.fromtimestamp(T0 / S, twins.single.stores.users.zone("default")).date()


@pytest.mark.parametrize("query", cases(
    ["bird", "red person at Harbour", "person on the lawn", "zanzibar", "Anna"],
    [
        "red person", "green bird", "cars in group Docks", "fountian", '"zanzibar fountain"',
        "suitcase near the fountain", "M AB 1234", "unknown plates", "rote Person", "cyclist",
    ],
))  # fmt: skip
async def test_search_equals_that_of_one_installation(twins, query):
    body = {"query": query, "limit": 10, "facets": True, "timezone": "Asia/Tokyo"}
    merged, single = await twins.both("/v1/search", body)
    assert merged == single
    assert merged["items"] or query == "cyclist"


@pytest.mark.parametrize("span", [{}, {"from": format_time(T0 + 4 * S)}])
async def test_pages_equal_those_of_one_installation(twins, span):
    body = {"query": "red person", "limit": 11, "order": "time", **span}
    while body.get("cursor", "") is not None:
        merged, single = await twins.both("/v1/search", body)
        assert merged == single
        body["cursor"] = merged["more"]


async def test_name_of_a_region_stands_for_its_cameras(twins):
    merged, single = await twins.both("/v1/search", {"query": "person at south", "limit": 10})
    assert merged["items"] == single["items"]
    answer, _ = await twins.both("/v1/ask", {"question": "how many people at south?"})
    assert answer["answer"].startswith("14 people")
    given = {"name": "Cats", "query": "cat at south"}
    saved = ok(await twins.linked.centre.admin().post("/v1/searches", json=given))
    assert saved["cameras"] == ["south-gate", "south-yard"]


async def test_permissions_and_masks_of_the_region_hold(twins):
    grants = [{"cameras": sorted(SOME.cameras)}]
    users = [await api.user("Ben", grants=grants) for api in (twins.linked.centre, twins.single)]
    merged, single = await twins.both("/v1/search", {"query": "person"}, users)
    assert merged == single
    assert {each["camera"] for each in merged["items"]} == SOME.cameras
    south, path = twins.linked.sites["south"].api.admin(), "/v1/cameras/gate/rules/all"
    ok(await south.put(path, json={"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}))
    merged, unmasked = await twins.both("/v1/search", {"query": "zanzibay"}, users)
    ok(await south.delete(path))
    assert (len(merged["items"]), len(unmasked["items"])) == (0, 1)


@pytest.mark.parametrize("question", cases(
    ["how many people today?"],
    [
        "how many people crossed the door line?", "what happened today?",
        "how many birds today?", "was there a cat at Harbour?", "when did Anna come?",
        "was anybody on the lawn for more than 1 second?", "did anybody say zanzibar?",
        "which camera was the busiest today?", "were there gaps today?", "Wie viele Hunde heute?",
    ],
))  # fmt: skip
async def test_answer_equals_that_of_one_installation(twins, question):
    plan = ok(await twins.linked.centre.admin().post("/v1/ask", json={"question": question}))[
        "plan"
    ]
    merged, single = await twins.both("/v1/ask", {"plan": plan | SPAN})
    assert merged | {"steps": []} == single | {"steps": []}
    assert not merged["refused"]


async def test_digest_equals_that_of_one_installation(twins):
    merged, single = await twins.both(f"/v1/digest?day={day_of(twins)}")
    for answer in (merged, single):  # equal counts have no order
        answer |= {name: sorted(answer[name], key=str) for name in ("classes", "cameras")}
    assert merged == single
    assert (await twins.linked.centre.admin().get("/v1/digest?day=2020-01-01")).status_code == 404


async def test_expired_plate_is_no_misreading_of_a_listed_one(twins):
    admins = twins.linked.centre.admin(), twins.single.admin()
    former = {"name": "Former", "entries": [{"plate": "M AB 1235", "valid_until": "2001-01-01"}]}
    for admin in admins:
        ok(await admin.put("/v1/plate-lists/former", json=former))
    try:
        for answer in await twins.both("/v1/events?plate_list=family"):
            assert [each["camera"] for each in answer["items"]] == ["north-gate"]
    finally:
        for admin in admins:
            await admin.delete("/v1/plate-lists/former")


async def test_region_without_plates_is_not_silent(twins):
    admin, north = twins.linked.centre.admin(), twins.linked.sites["north"].api.admin()
    [sign] = await twins.see("north-yard", "text", text="ROOM B 4711")

    async def post(path, **body):
        answer = ok(await admin.post(path, json=body))
        assert not answer.get("silent_regions")
        return answer

    ok(await north.put("/v1/privacy", json={"plates": False}))
    try:
        text = await post("/v1/search", query="B 4711")
        plate = await post("/v1/search", query="K XY 999")
        unseen = await post("/v1/ask", question="was M ZZ 7777 here since yesterday?")
        count = await post("/v1/ask", question="how many unknown plates since yesterday?")
        elsewhere = await post(
            "/v1/ask", question="how many unknown plates at Harbour since yesterday?"
        )
    finally:
        ok(await north.put("/v1/privacy", json={"plates": True}))
    assert sign in str(text["items"])
    assert [each["camera"] for each in plate["items"]] == ["south-gate"]
    for said in (plate["note"], unseen["answer"], count["answer"]):
        assert "Region north has switched number plates off" in said
    assert unseen["answer"].startswith("I can't tell.")
    assert count["answer"].startswith("At least")
    assert "north" not in elsewhere["answer"]


async def test_silent_region_is_named_and_only_the_region_keeps_the_words(twins, caplog):
    caplog.set_level(logging.INFO)
    async with without_north(twins) as admin:
        found = ok(await admin.post("/v1/search", json={"query": "dog zanzibar"}))
        digest = ok(await admin.get(f"/v1/digest?day={day_of(twins)}"))
        stream = await admin.post(
            "/v1/ask",
            json={"question": "did anybody say zanzibar?"},
            headers={"Accept": "text/event-stream"},
        )
        other = ok(await admin.post("/v1/ask", json={"question": "was there a dog at Harbour?"}))
        tool = {"name": "ask", "arguments": {"question": "how many people?"}}
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool}
        token = await twins.linked.centre.stores.fleet.tokens.create(
            "default", Role.VIEWER, actor="test", name="mcp"
        )
        headers = {
            "Authorization": f"Bearer {token.secret}",
            "Accept": "application/json, text/event-stream",
        }
        count = ok(await admin.post("/mcp", json=call, headers=headers))["result"][
            "structuredContent"
        ]
    said = json.loads(stream.text.rpartition("data:")[2])
    for answer in (found, digest, said, count):
        assert answer["silent_regions"] == ["north"]
        assert "Region north did not answer" in (answer.get("note") or answer["answer"])
    assert said["answer"].startswith("I can't tell.")
    assert count["answer"].startswith("At least 21 people")
    assert "No dog was seen" in other["answer"]
    assert (other["refused"], other["silent_regions"]) == (False, [])
    assert "zanzibar" not in caplog.text + str(await twins.linked.centre.audit("zanzibar"))
    assert await twins.linked.sites["south"].api.audit("zanzibar")


async def test_work_begins_without_a_late_region_and_again_when_it_answers(twins, monkeypatch):
    monkeypatch.setattr(inquiries, "_LATE_S", 0)
    stores, attempts = twins.linked.centre.stores, []
    caller = Caller(tenant="default", principal=SOME)

    async def answer(inquiry):
        attempts.append(inquiry.silent_regions())
        return attempts[-1]

    run = partial(
        inquiries.Inquiries(stores.regions, stores.fleet).run,
        caller,
        ReadPurpose("ask"),
        answer,
    )
    with twins.linked.sites["south"].frozen():
        task = asyncio.create_task(run())
        await until(lambda: attempts)
    assert (await task, attempts, caller.silent_regions) == ([], [["south"], []], set())
    monkeypatch.setattr(regions, "SILENT_S", 0.05)
    with twins.linked.sites["south"].frozen():
        assert (await run(), len(attempts), caller.silent_regions) == (["south"], 3, {"south"})


async def test_mail_comes_from_the_api_and_names_a_silent_region(twins, monkeypatch):
    centre, stores = twins.linked.centre, twins.linked.centre.stores
    monkeypatch.setattr(DigestMailer, "_due", lambda *_: day_of(twins))
    async with running_smtp_server(SmtpServer()) as server, without_north(twins):
        settings = centre.installation.settings.model_copy(update={"mail": mail.settings(server)})
        control = DigestMailer(
            settings.mail,
            DigestService(stores.database, mail.BERLIN),
            mail.recorded,
            mail.in_berlin,
            load_sites=stores.site_links.directory.sites,
        )
        mailer = regional_digest_mailer(settings, stores)
        for each in (control, mailer, mailer, mailer):
            await each.turn()
    [letter] = server.taken
    assert "north did not answer" in letter["Subject"]
    text = letter.get_body("plain").get_content()
    assert all(part in text for part in ("At least", "Harbour", "Region north"))
    assert "Nothing" not in text


@pytest.mark.full
async def test_pictures_are_checked_by_the_model_of_their_region(twins, monkeypatch):
    monkeypatch.setattr(twins.visions["south"], "installed", "eye")
    answer, _ = await twins.both("/v1/ask", {"question": "how many people with a hat?"})
    assert answer["answer"].startswith("At least 14 events")
    assert "region north: the model is missing" in answer["answer"]
    assert [name for name, each in twins.visions.items() if each.pictures] == ["south"]
    for region, part in (("south", "is walking"), ("north", "Without a vision model")):
        plan = {"intent": "summary", "action": True, "cameras": [f"{region}-gate"]}
        assert part in (await twins.both("/v1/ask", {"plan": plan}))[0]["answer"]


@pytest.mark.full
async def test_pictures_are_compared_across_regions(twins, monkeypatch):
    chance = random.Random(1)
    north, south = [await twins.see(each, "horse", 15) for each in ("north-gate", "south-gate")]
    vectors = {id_: [chance.gauss(0, 1 / 16) for _ in range(256)] for id_ in (*north, *south)}
    vectors[south[0]] = wanted = vectors[north[0]]
    upload = EmbeddingOutcome(vector=tuple(wanted), model="small", cost_us=1)
    path, pair = f"/v1/events/{north[0]}", {north[0], south[0]}

    def install(name, **fields):
        for field, value in fields.items():
            monkeypatch.setattr(twins.embedders[name], field, value)

    for name in ("north", "south", "single"):
        install(name, appearance="other" if name == "south" else "small", pictures=vectors)
    assert "region south: " in (await twins.both(f"{path}/similar?wait=30"))[0]["problem"]
    install("south", appearance="small", upload=upload)
    for answer in await twins.both(f"{path}/similar?wait=30"):
        assert answer["items"][0]["id"] == south[0]
    for answer in await twins.both(f"{path}/route?wait=30"):
        assert {each["id"] for each in answer["items"]} == pair

    picture = {"content": chance.randbytes(8 << 20), "headers": {"Content-Type": "image/jpeg"}}
    found = ok(await twins.linked.centre.admin().post("/v1/search/picture", **picture))
    assert (found["items"][0]["id"], found["silent_regions"]) == (south[0], [])
    assert "region north: " in found["problem"]

    for name in ("north", "south"):
        install(name, description=f"large-{name}", scale=100, words={"saddle": wanted})
        install(name, neutral=vectors[north[1]])
    found, _ = await twins.both("/v1/search", {"query": "horse with a saddle", "wait": 30})
    assert {each["event_id"] for each in found["items"][:2]} == pair
    async with without_north(twins) as admin:
        assert (await admin.get(f"{path}/route")).status_code == 503
        assert ok(await admin.get(f"/v1/events/{south[0]}/route"))["silent_regions"] == ["north"]


@asynccontextmanager
async def compact_client(api, user=None):
    """The official client at `/mcp/compact`, with the session of a user or the administrator."""
    cookies = dict((user or api.admin()).cookies)
    transport, url = httpx2.ASGITransport(api.application.app), "http://kilocam.test/mcp/compact"
    async with (
        httpx2.AsyncClient(transport=transport, cookies=cookies) as http,
        Client(streamable_http_client(url, http_client=http)) as client,
    ):
        yield client


def text_of(result):
    return "\n".join(each.text for each in result.content if each.type == "text")


def pictures_of(result):
    return [each.data for each in result.content if each.type == "image"]


async def find_handle(client, camera):
    given = {"cameras": [camera], "classes": ["person"], "limit": 1}
    return re.search(r"(?m)^([\w-]{22}) \d", text_of(await client.call_tool("find", given)))[1]


async def test_compact_tools_are_few_and_change_nothing(twins):
    centre, alert = twins.linked.centre, {"kind": "alert", "classes": ["dog"]}
    before = ok(await centre.admin().get("/v1/notification-rules"))
    async with compact_client(centre) as client:
        listed = await client.list_tools()
        assert "Nothing was saved" in text_of(await client.call_tool("propose", alert))
        for wrong in ({"colour": "red"}, {"more": {"phrases": ["a\0b"]}}, {"cameras": ["\0"]}):
            refused = await client.call_tool("find", wrong)
            assert refused.is_error
            assert "internal" not in text_of(refused)
        with pytest.raises(MCPError, match="find, count"):
            await client.call_tool("create_alert")
    assert " ".join(each.name for each in listed.tools) == "find count look similar status propose"
    assert len(listed.model_dump_json(by_alias=True, exclude_none=True).encode()) <= 8000
    assert ok(await centre.admin().get("/v1/notification-rules")) == before
    assert (await centre.client().post("/mcp/compact", json={})).status_code == 401
    elsewhere = {"Origin": "http://elsewhere.test"}
    assert (await centre.admin().post("/mcp/compact", headers=elsewhere)).status_code == 403


async def test_compact_look_gives_pictures_with_the_masks_of_their_region(twins):
    south, path = twins.linked.sites["south"].api.admin(), "/v1/cameras/gate/rules/half"
    user = await twins.linked.centre.user("Cem", grants=[{"cameras": sorted(SOME.cameras)}])
    async with compact_client(twins.linked.centre) as client:
        hidden = await find_handle(client, "north-yard")
    async with compact_client(twins.linked.centre, user) as client:
        status = text_of(await client.call_tool("status"))
        given = {"event": await find_handle(client, "south-gate"), "question": "Who is it?"}
        plain = await client.call_tool("look", given)
        ok(await south.put(path, json={"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}))
        masked = await client.call_tool("look", given)
        ok(await south.delete(path))
        for other in ({"event": hidden}, {"camera": "north-yard"}):
            assert (await client.call_tool("look", {"question": "Who?", **other})).is_error
    assert ("Now: " in status, "south-gate" in status, "yard" in status) == (True, True, False)
    assert "http://kilocam.test/v1/cameras/south-gate/clip.mp4?from=" in text_of(plain)
    assert 1 <= len(pictures_of(plain)) == len(pictures_of(masked)) <= 3
    assert set(pictures_of(plain)).isdisjoint(pictures_of(masked))


async def test_open_question_is_answered_in_its_region_unless_that_is_older(twins, monkeypatch):
    vision, centre = twins.visions["south"], twins.linked.centre
    monkeypatch.setattr(vision, "installed", "eye")
    monkeypatch.setattr(vision, "prompts", [])
    monkeypatch.setattr(vision, "pictures", [])
    moment = {"camera": "south-gate", "when": "/".join(SPAN.values()), "question": "was it sunny"}
    async with compact_client(centre) as client:
        given = {"event": await find_handle(client, "south-gate"), "question": "what does he wear"}
        assert "is walking" in text_of(await client.call_tool("look", given))
        assert "is walking" in text_of(await client.call_tool("look", moment))
    assert vision.prompts == ["What does he wear?", "Was it sunny?"]
    plan = {"intent": "summary", "action": True, "cameras": ["south-gate"]}
    assert "is walking" in ok(await centre.admin().post("/v1/ask", json={"plan": plan}))["answer"]


async def test_large_counts_and_oldest_footage_come_from_regions(twins):
    centre, span = twins.linked.centre, f"{format_time(T0 - 9 * S)}/{SPAN['to']}"
    async with compact_client(centre) as client:
        given = {"classes": ["bird"], "when": span, "by": "camera"}
        counted = text_of(await client.call_tool("count", given))
        status = text_of(await client.call_tool("status", {"cameras": ["north-gate"]}))
    assert "Total: 690." in counted
    assert "north-gate: 490 (71 %)" in counted
    assert "Oldest of these" in status
    plan = {
        "intent": "count",
        "classes": ["bird"],
        "from": span.split("/", maxsplit=1)[0],
        "to": SPAN["to"],
    }
    answer = ok(await centre.admin().post("/v1/ask", json={"plan": plan}))
    assert answer["answer"].startswith("690 birds")
