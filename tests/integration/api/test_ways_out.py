"""A person behind a mask leaves by none of the ways that the privacy page lists.

The left half of the picture is red and masked, and one person in red stands there. The right half
is blue, and one in blue stands there. Each way returns all that its receiver has got.
"""

import asyncio
import base64
import json
import re
from dataclasses import dataclass, field
from datetime import UTC
from fractions import Fraction
from io import BytesIO
from pathlib import Path

import av
import numpy as np
import pyarrow.parquet as pq
import pytest
import pytest_asyncio
from PIL import Image
from testlib.clock import FakeClock
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import T0, S
from tests.fakes.llm_server import answers, calls, model_server, reacts
from tests.fakes.push_receiver import push_receiver
from tests.fakes.smtp_server import SmtpServer, running_smtp_server
from tests.fakes.tenant_home import home_of
from tests.fakes.whole_api import GATE, SPAN, WholeApi, ok, whole_api
from tests.integration.alerts.notifications.test_digest_mailer import settings as mail_settings
from tests.integration.alerts.outputs.conftest import until
from tests.integration.alerts.outputs.test_stored_outputs import runner_of
from tests.integration.api.test_masked_events import BEHIND, OPEN, draw, settle, walk
from tests.integration.api.test_plates import put_rule

from kilocam.alerts.notifications.digest_mailer import DigestMailer
from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.cameras.restream.access import RestreamAccess
from kilocam.cameras.restream.addresses import StreamAddress
from kilocam.core import DAY_US, HOUR_US, format_time
from kilocam.core.background import in_background
from kilocam.core.settings import StreamSettings
from kilocam.events import ChangeCursor
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.fleet.access import Problem
from kilocam.media.codecs import VideoEncoding, encode_media

pytestmark = pytest.mark.asyncio
PRIVACY_PAGE = Path(__file__).parents[3] / "docs/explanation/privacy.md"
FPS, WIDTH, HEIGHT = 2, 640, 360
HIDDEN_AT, SHOWN_AT = 0, 3
"""Their windows."""
SECRET = "nobody-may-see-this"
_JPEG = re.compile(r"/9j/[A-Za-z0-9+/]+=*")


@dataclass
class Received:
    """What one receiver has got."""

    text: str
    pictures: list[Image.Image] = field(default_factory=list)

    def __post_init__(self):
        jpegs = map(base64.b64decode, _JPEG.findall(self.text))
        self.pictures += [Image.open(BytesIO(each)) for each in jpegs]
        self.text = _JPEG.sub("", self.text)

    def shows(self, channel: int) -> bool:
        """Whether a picture has a red (0) or blue (2) pixel."""
        pixels = [np.asarray(each.convert("RGB"), int) for each in self.pictures]
        return any((e[..., channel] - e[..., 2 - channel] > 60).any() for e in pixels)


@dataclass
class Scene:
    api: WholeApi
    admin: object
    model: object
    receiver: object
    hidden: str = ""
    shown: str = ""

    def tells_of(self, got: Received, who: str) -> set[str]:
        """The kinds of traces of the `hidden` or the `shown` person."""
        colour, channel = ("red", 0) if who == "hidden" else ("blue", 2)
        found = {
            "event": getattr(self, who) in got.text,
            "colour": re.search(rf"\b{colour}\b", got.text),
            "pixels": got.shows(channel),
        }
        return {kind for kind, is_found in found.items() if is_found}


def _film(folder):
    stripes = np.where(np.arange(HEIGHT) // 12 % 2, 250, 120)[:, None]
    picture = np.zeros((HEIGHT, WIDTH, 3), np.uint8)
    picture[:, : WIDTH // 2 - 16, 0] = picture[:, WIDTH // 2 + 16 :, 2] = stripes
    encoding = VideoEncoding(width=WIDTH, height=HEIGHT, fps=Fraction(FPS), key_interval_s=2.0)
    return encode_media("halves", iter([picture] * 10 * FPS), encoding=encoding, cache=folder)


@pytest_asyncio.fixture
async def scene(postgres, tmp_path):
    footage = FootageSpec(key=GATE, start_us=T0, seconds=10, fps=FPS, film=_film(tmp_path))
    store_footage(tmp_path / "log", footage)
    async with model_server() as model:
        llm = {"base_url": model.base_url, "model": "eye", "descriptions_per_day": 5}
        settings = {"llm": llm, "push": {"hosts": ["127.0.0.1"]}, "site": {"timezone": "UTC"}}
        async with whole_api(postgres, tmp_path / "data", tmp_path / "log", **settings) as api:
            with push_receiver() as receiver:
                receiver.received["/hook"], receiver.status["/hook"] = [], 200
                yield Scene(api, await api.user("Ann", role="admin"), model, receiver)


async def _begin(scene):
    """The alerts come first, and the mask comes after the people."""
    api, admin, receiver = scene.api, scene.admin, scene.receiver
    ok(await admin.post("/v1/push", json=receiver.subscription))
    hook = f"http://127.0.0.1:{receiver.server_port}/hook"
    ok(await put_rule(admin, "people", classes=["person"], services=[receiver.chat], webhook=hook))
    for name, more in (("people", {}), ("hats", {"description": "wearing a hat"})):
        condition = {"classes": ["person"], **more}
        ok(await admin.post("/v1/searches", json={"name": name, "condition": condition}))
    scene.hidden = await walk(api, HIDDEN_AT, BEHIND, colour="red")
    scene.shown = await walk(api, SHOWN_AT, OPEN, colour="blue")
    await settle(api)
    await draw(api)
    await api.application.notifications.check_events("default")
    await api.application.notifications.sender.send_due("default")


async def language_model(scene):
    api, admin, model = scene.api, scene.admin, scene.model
    turns = []
    model.will(reacts(lambda asked: turns.pop(0) if asked.tools and turns else "Yes"))
    while await api.application.alerts.check_next("default"):
        pass
    assert len(model.asked) > 0
    for event in (scene.hidden, scene.shown):
        ok(await admin.post("/v1/incidents/descriptions", json={"event": event}))
    plan = {"intent": "summary", "classes": ["person"]}
    for more in ({"action": True}, {"intent": "count", "words": ["with", "a", "scarf"]}):
        ok(await admin.post("/v1/ask", json={"plan": plan | more}))
    earlier = ok(
        await admin.post("/v1/ask", json={"plan": plan | {"intent": "count", "words": ["red"]}})
    )
    assert re.search(r"\bred\b", earlier["history"][0]["answer"]), earlier
    turns += [
        calls("find", classes=["person"]),
        calls("look", question="Who is there?", event="e1"),
        calls("look", question="Who is there?", camera="gate", when=format_time(T0 + S)),
    ]
    question = {"question": "Qui est venu ce matin, et pourquoi?", "history": earlier["history"]}
    ok(await admin.post("/v1/ask", json=question))
    assert not turns
    return Received("".join(each.raw.decode() for each in model.asked)), {"colour", "pixels"}


async def mcp_client(scene):
    snapshot = {"id": "gate", "at": format_time(T0 + S)}
    text = ""
    for path, name, arguments in (
        ("/mcp", "list_events", {}),
        ("/mcp", "search", {"query": "person"}),
        ("/mcp", "list_alerts", {}),
        ("/mcp", "ask", {"question": "who was there today?"}),
        ("/mcp", "get_snapshot", snapshot),
        ("/mcp/compact", "find", {"classes": ["person"]}),
    ):
        params = {"name": name, "arguments": arguments}
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
        accept = {"Accept": "application/json, text/event-stream"}
        result = ok(await scene.admin.post(path, json=message, headers=accept))["result"]
        assert not result.get("isError"), result
        text += json.dumps(result)
    return Received(text), {"event", "colour", "pixels"}


async def outputs(scene, **more):
    """All kinds have one source. MQTT also has the pictures for Home Assistant."""
    api, folder = scene.api, scene.api.installation.data.root / f"lake{len(more)}"
    async with model_server() as hooks, api.database.control() as control:
        hooks.will(answers(b"", 200))
        lake = {"name": folder.name, "kind": "parquet", "path": str(folder), "every": "1s", **more}
        names = {f"events{len(more)}": False, f"alerts{len(more)}": True}
        for name, alerts in names.items():
            hook = {"kind": "webhook", "url": f"{hooks.base_url}/{name}", "secret": SECRET, **more}
            given = {"name": name, "alerts": alerts, "since": "all", **hook}
            ok(await scene.admin.post("/v1/outputs", json=given))
        async with in_background(runner_of(api, stream=[lake]).run(control, 0.05)):
            await until(lambda: len({each.path for each in hooks.asked}) == len(names))
            await until(lambda: any(folder.rglob("*.parquet")))
        for name in names:
            ok(await scene.admin.delete(f"/v1/outputs/{name}"))
    rows = [pq.read_table(each).to_pylist() for each in folder.rglob("*.parquet")]
    broker = StreamSettings(name="home", kind="mqtt", url="mqtt://broker", pictures=True, **more)
    picture = await home_of(api, broker).picture("gate", T0 + S)
    text = str(rows) + "".join(each.raw.decode() for each in hooks.asked)
    return Received(text, [Image.open(BytesIO(picture))]), {"event", "colour", "pixels"}


async def mail(scene):
    async def in_utc(_tenant):
        return UTC

    stores, clock = scene.api.stores, FakeClock(T0 - T0 % DAY_US + DAY_US + 8 * HOUR_US)
    digests = DigestService(stores.database, UTC, clock)
    async with running_smtp_server(SmtpServer()) as server:
        given = mail_settings(server), digests, stores.fleet.enabled_cameras, in_utc
        await DigestMailer(*given, public_url="https://cams.example.org", clock=clock).turn()
    [message] = server.taken
    text = "".join(each.get_content() for each in message.walk() if not each.is_multipart())
    assert "person 1" in text
    return Received(text), {"event"}


async def push_and_service(scene):
    receiver = scene.receiver
    [pushed] = [receiver.decrypt(body) for _, body in receiver.received["/push"]]
    [(_, chat)] = receiver.received["/chat"]
    on_phone = Image.open(BytesIO((await scene.admin.get(pushed["picture"])).content))
    got = Received(json.dumps(pushed) + chat.decode(), [on_phone])
    assert len(got.pictures) == 2
    return got, {"event", "pixels"}


async def alert_webhook(scene):
    [(_, body)] = scene.receiver.received["/hook"]
    return Received(body.decode()), {"event", "colour"}


async def case_link(scene):
    """Only an administrator can share a clip without its masks."""
    operator, outsider = await scene.api.user("Olga", role="operator"), scene.api.client()
    keep = {"name": "Theft", "cameras": ["gate"], **SPAN}
    whole, masked = [
        ok(await operator.post("/v1/cases", json=keep | {"masked": e})) for e in (False, True)
    ]
    path = f"/v1/cases/{whole['id']}/links"
    assert (await operator.post(path, json={"name": "Police"})).status_code == 403
    ok(await scene.admin.post(path, json={"name": "Police"}))
    link = ok(await operator.post(f"/v1/cases/{masked['id']}/links", json={"name": "Police"}))
    opened = await outsider.post("/v1/shared", json={"link": link["link"].rpartition("/")[2]})
    clip = await outsider.get(f"/v1/shared/{link['id']}/clips/{masked['clips'][0]['id']}")
    with av.open(BytesIO(clip.content)) as film:
        return Received(opened.text, [each.to_image() for each in film.decode(video=0)]), {"pixels"}


async def restream(scene):
    """It cannot paint masks, so it refuses. Only an administrator makes an operator's token."""
    stores = scene.api.stores
    token = ok(await scene.admin.post("/v1/tokens", json={"name": "tv", "role": "viewer"}))["token"]
    access = RestreamAccess(
        stores.fleet, stores.audit_log, stores.statuses.figures, scene.api.installation.data.masks
    )
    assert await access.grant(
        token, StreamAddress(camera="yard", is_sub=False, tenant=None), "127.0.0.1"
    )
    with pytest.raises(Problem, match="masks") as refused:
        await access.grant(
            token, StreamAddress(camera="gate", is_sub=False, tenant=None), "127.0.0.1"
        )
    await access.close()
    return Received(str(refused.value)), set()


WAYS = {
    "`[llm]`": language_model,
    "a client of `/mcp` or `/mcp/compact`": mcp_client,
    "an output": outputs,
    "`[mail]`": mail,
    "push or a service in an alert": push_and_service,
    "a webhook in an alert": alert_webhook,
    "a link to a case": case_link,
    "`[rtsp]`": restream,
}
"""Each returns what was received, and the traces that the other person must have left there."""
WITHOUT_MASKS = {
    "`storage.cold`": "the recording",
    "`[edge]`": "the recording",
    "`[tracing]`": "no picture",
}
"""Ways that only the settings file can open, with the reason that the page must give."""


def listed_ways() -> dict[str, str]:
    """The first and the last cell of each row in the privacy page's first table."""
    section = PRIVACY_PAGE.read_text().split("\n## ")[1]
    rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line[:3] == "| ["]
    return {row[0][1 : row[0].index("](")]: row[-1] for row in rows}


async def test_person_behind_a_mask_leaves_by_no_way(scene, subtests):
    listed = listed_ways()
    assert listed.keys() == WAYS.keys() | WITHOUT_MASKS.keys()
    assert all(reason in listed[name] for name, reason in WITHOUT_MASKS.items())
    await _begin(scene)
    for name, way in WAYS.items():
        with subtests.test(name):
            async with asyncio.timeout(120):
                got, control = await way(scene)
            assert scene.tells_of(got, "hidden") == set(), got.text
            assert scene.tells_of(got, "shown") >= control, got.text
    lifted, control = await outputs(scene, unmasked=True)
    assert scene.tells_of(lifted, "hidden") == control
    await _check_viewer(scene)
    await _check_withdrawals(scene)


async def _check_viewer(scene):
    """`test_masked_events.py` has the other things that a viewer reads."""
    ben, beginning = await scene.api.user("Ben", role="viewer"), str(ChangeCursor.before(0))
    followed = await ben.get("/v1/events/poll", params={"after": beginning, "wait": 0})
    assert [scene.tells_of(Received(followed.text), e) for e in ("hidden", "shown")] == [
        set(),
        {"event", "colour"},
    ]
    people = {"camera": "gate", "class": "person", "day": format_time(T0)[:10]}
    for client, count in ((scene.admin, 2), (ben, 1)):
        hours = ok(await client.get("/v1/charts/hours", params=people))["hours"]
        assert sum(each["count"] or 0 for each in hours) == count
    for path in ("similar", "route"):
        answer = await ben.get(f"/v1/events/{scene.hidden}/{path}")
        assert (answer.status_code, "does not exist" in answer.text) == (404, True)


async def _check_withdrawals(scene):
    """Both people are dismissed, while an output runs and while it is stopped."""
    events = scene.api.stores.events
    running, restarted = (
        EventChangeSource(events, "default", ("person",), output="hook") for _ in range(2)
    )
    after = (await running.read(BEGINNING, 99)).after
    for event in (scene.hidden, scene.shown):
        ok(await scene.admin.put(f"/v1/cameras/gate/corrections/{event}", json={"dismissed": True}))
    async with asyncio.timeout(60):
        while len(await events.changes_and_withdrawals("default", ChangeCursor.parse(after))) < 2:
            await asyncio.sleep(0.01)

    async def sent(source):
        return {each.id: each.body["class"] for each in (await source.read(after, 99)).items}

    assert await sent(running) == await sent(restarted) == {scene.shown: "person"}
