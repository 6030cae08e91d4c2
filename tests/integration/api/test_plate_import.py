"""Imports of plates over HTTP: the dry run, and plates with a period."""

import pytest
from testlib.clock import FakeClock
from tests.fakes.whole_api import ok, refused_field

from kilocam.core import parse_time
from kilocam.fleet.plates.lists import PlateDirectory

pytestmark = pytest.mark.asyncio
LIST = "/v1/plate-lists/gate"


async def test_dry_run_shows_the_columns_and_saves_nothing(api):
    admin, text = api.admin(), "Plate,Group,Owner\nXX12ABC,1,Al\nXX34DEF,0,Bo\n"

    async def send(**params):
        return await admin.post(f"{LIST}/import", params={"name": "Gate", **params}, content=text)

    asked = ok(await send(dry_run=True))
    assert asked["columns"][1] == {"title": "Group", "role": "unclear", "examples": ["1", "0"]}
    assert "Group" in asked["problem"]
    assert refused_field(await send()) == "file"
    assert refused_field(await send(columns="owner")) == "columns"
    tried = ok(await send(dry_run=True, columns=",allowed"))
    assert [(each["plate"], each["name"]) for each in tried["entries"]] == [("XX12ABC", "Al")]
    assert tried["left_out"] == [{"line": 3, "plate": "XX34DEF", "reason": "blocked"}]
    assert (await admin.get(LIST)).status_code == 404
    assert ok(await send(columns=",allowed")) == tried
    assert ok(await send(dry_run=True, columns=",blocked"))["entries"][0]["name"] == "Bo"
    assert ok(await admin.get(LIST))["entries"] == tried["entries"]


async def test_plate_is_on_its_list_only_in_its_period(api):
    admin = api.admin()
    ok(await admin.put("/v1/timezone", json={"timezone": "Asia/Tokyo"}))
    text = "Plate;From;Until\nXX12ABC;;31.12.2090\nXX34DEF;2091-01-01;\nXX12ABD;;\n"
    saved = ok(await admin.post(f"{LIST}/import?name=Gate", content=text))
    assert [each["valid_until"] for each in saved["entries"]] == ["2090-12-31", ""]
    assert [each["plate"] for each in saved["inactive_entries"]] == ["XX34DEF"]
    entries = saved["entries"] + saved["inactive_entries"]
    again = ok(await admin.put(LIST, json={"name": "Gate", "entries": entries}))
    assert again["entries"] + again["inactive_entries"] == entries

    clock = FakeClock()
    clock.advance(parse_time("2090-12-31T14:59:58Z") - clock.wall_us())
    directory = PlateDirectory(api.stores.fleet.documents, clock)
    for valid, other in (("XX12ABC", "XX34DEF"), ("XX34DEF", "XX12ABC")):
        known = await directory.load("default")
        assert [each.plate for each in known.find(valid)] == [valid]
        assert not known.find(other)  # XX12ABC is no misreading of XX12ABD either
        clock.advance(3_000_000)

    for entry in ({"plate": "XX-GB 6*"}, {"plate": "XX12ABC", "valid_until": "soon"}):
        refused = await admin.put(LIST, json={"name": "Gate", "entries": [entry]})
        assert refused_field(refused) == "entries"
