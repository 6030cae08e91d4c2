"""The endpoints on the settings and the log; tests/acceptance/page has the restarts."""

import json

import pytest
from tests.fakes.llm_server import model_server
from tests.fakes.whole_api import ok, refused_field

from kilocam.core.settings import Settings
from kilocam.run.supervisor.log_files import LogFile

pytestmark = pytest.mark.asyncio
PATH, LOG = "/v1/installation/settings", "/v1/installation/log"
KEY = "sk-of-the-file"


@pytest.fixture
def api_settings():
    return {"oidc": {"client_secret": KEY}}


async def test_secret_is_written_and_used_but_never_read(api):
    owner = api.owner()
    async with model_server() as server:
        llm = {"base_url": server.base_url, "api_key": "sk-hidden"}
        listed = await owner.post(f"{PATH}/language-models", json={"llm": llm})
        assert ok(listed)["items"] == ["large", "small"]
    assert refused_field(await owner.post(f"{PATH}/language-models", json={"llm": llm}))
    changed = await owner.patch(PATH, json={"llm": llm | {"model": "small"}})
    assert ok(changed)["llm"]["model"] == "small"
    assert changed.json()["storage"]["copy_every"] == "1h"
    forms = await owner.get(f"{PATH}/forms")
    values = {each["key"]: each["value"] for each in ok(forms)["items"]}
    assert (values["llm.api_key"], values["mail.secret"]) == (True, False)
    assert forms.json()["is_applying"]
    entries = await api.audit()
    assert "llm.api_key" in str(entries)
    assert "hidden" not in f"{changed.text}{forms.text}{(await owner.get(PATH)).text}{entries}"


@pytest.mark.parametrize(
    ("section", "key", "value"),
    [
        ("storage", "path", ["relative"]),
        ("analysis", "classes", ["persn"]),
        ("analysis", "detector", "not-installed"),
    ],
)
async def test_change_that_cannot_work_is_refused(api, section, key, value):
    answer = await api.owner().patch(PATH, json={section: {key: value}})
    assert refused_field(answer) == f"{section}.{key}"
    assert not api.installation.data.settings.exists()


async def test_several_machines_are_told_where_to_set_it(api, monkeypatch):
    monkeypatch.setattr(Settings, "is_shared", True)
    answer = await api.owner().patch(PATH, json={"llm": {"model": "local"}})
    assert (answer.status_code, "settings file" in answer.text) == (409, True)
    assert ok(await api.owner().get(f"{PATH}/forms"))["is_shared"]


async def test_log_is_filtered_after_its_secrets_are_hidden(api):
    lines = [
        ("INFO", "recorder-0", "rtsp://me:hidden@door/ is recorded"),
        ("ERROR", "api-0", f"the provider refuses {KEY}"),
        ("WARNING", "api-0", "Slow"),
    ]
    for second, (level, process, message) in enumerate(lines):
        line = {"time": f"2027-01-01T00:00:0{second}Z", "level": level, "process": process}
        file = LogFile(api.installation.data.run, process)
        file.write(json.dumps(line | {"message": message}) + "\n")
    file.write('{"time": "half a li')

    async def find(**wanted):
        return [each["message"] for each in ok(await api.owner().get(LOG, params=wanted))["items"]]

    assert await find(level="WARNING") == ["Slow", "the provider refuses ***"]
    assert await find(limit=1) == await find(text="slow") == ["Slow"]
    assert len(await find(text="recorder")) == 1
    assert "hidden" not in str(await find())
    assert await find(text=KEY[:8]) == await find(text="hidden") == []
