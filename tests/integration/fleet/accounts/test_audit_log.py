"""The audit log in sentences, and its export."""

import csv
import io
import re

import pytest
from testlib.source_files import source_files
from tests.fakes.whole_api import PASSWORD, SPAN, ok
from tools.api_description import describe_api

from kilocam.core import format_time, now_us
from kilocam.fleet import AuditEntry, Role
from kilocam.fleet.access import BinaryAnswer
from kilocam.fleet.audit_text.sentences import SENTENCES


def test_every_action_has_a_sentence():
    actions = {
        each.name
        for each in describe_api()[1]
        if each.needs is not Role.SITE and (each.method != "GET" or each.gives is BinaryAnswer)
    }
    for file in source_files():
        actions.update(re.findall(r'audit\(\s*(?:\w+,\s+)*"(\w+)"', file.read_text()))
    assert {"watch_live", "open_share_link", "add_camera"} < actions
    assert actions - SENTENCES.keys() == set(), "add them to fleet/audit_text/sentences.py"


async def read(api, **wanted):
    items = ok(await api.admin().get("/v1/audit", params=wanted))["items"]
    return [(each["sentence"], *each["facts"]) for each in items]


@pytest.mark.asyncio
async def test_sentences_have_names_and_mention_only_a_password_that_exists(api):
    ann = await api.user("Ann", role="admin")
    ok(await ann.patch("/v1/cameras/gate", json={"name": "North gate"}))
    ok(await ann.post("/v1/users", json={"name": "Tom", "grants": [{"cameras": ["gate"]}]}))
    given = {"name": '{who} role="admin"', "cameras": ["gate"], **SPAN}
    case = ok(await ann.post("/v1/cases", json=given))
    for password in (PASSWORD, ""):
        link = {"name": "Police", "password": password}
        ok(await ann.post(f"/v1/cases/{case['id']}/links", json=link))
    without, protected, saved, invited, changed, *_ = await read(api)
    assert without == (f"Ann shared the case “{case['name']}” with Police.",)
    assert "password" not in (await api.audit())[0]["detail"]
    assert protected == (*without, "Password: yes")
    assert [each.partition(":")[0] for each in saved[1:]] == ["Cameras", "Start", "End"]
    assert invited == ("Ann invited Tom.", "Permissions: (Role: viewer; Cameras: North gate)")
    assert changed == ("Ann changed the camera North gate.",)
    assert (await read(api, language="de", text="eingeladen"))[0][0] == "Ann hat Tom eingeladen."


@pytest.mark.asyncio
async def test_wall_is_one_line_and_the_export_has_each_entry_without_formulas(api):
    at_us = now_us() - 3_600_000_000
    span = {"from": format_time(at_us - 1000), "to": format_time(at_us + 1_000_000)}

    def add(action, name="Ann", **more):
        who = {"tenant": "default", "actor": f"user/{name}", "actor_name": name}
        api.stores.audit_log.add(AuditEntry(**who, action=action, at_us=at_us, **more))

    for number in range(24):
        add("watch_live", camera=f"cam-{number}")
    add("get_snapshot", camera="yard")
    [(sentence, cameras, pictures)] = await read(api, merged=True, **span)
    assert (sentence, pictures) == ("Ann watched 24 cameras live.", "Also pictures of yard")
    assert cameras.count("cam-") == 24
    for action in [*SENTENCES, "of_a_newer_release"] * 6:
        add(action, "=1+1;@A1", detail='query="cut off')
    text = (await api.admin().get("/v1/audit.csv", params=span | {"language": "es"})).text
    for delimiter in ";,":
        rows = list(csv.reader(io.StringIO(text), delimiter=delimiter))
        assert not [cell for row in rows for cell in row if cell.startswith(("=", "@"))]
    assert len(rows) == 1 + 25 + 6 * (len(SENTENCES) + 1) > 500
