"""The examples of docs/how-to/python-client.md, and `kilocam api`, against a server on a port."""

import asyncio
import json
import re
import zipfile
from pathlib import Path

import pytest
import pytest_asyncio
from click.testing import CliRunner
from tests.integration.api.test_events import served

from kilocam.cli.main import cli
from kilocam.client import ApiError, AsyncClient
from kilocam.core.background import in_background
from kilocam.fleet import SYSTEM, Role

pytestmark = pytest.mark.asyncio
PAGE = Path(__file__).parents[3] / "docs/how-to/python-client.md"


@pytest_asyncio.fixture
async def server(api, monkeypatch, tmp_path):
    token = await api.stores.fleet.tokens.create(SYSTEM, Role.ADMIN, actor="test")
    async with served(api.application.app) as url:
        monkeypatch.setenv("KILOCAM_SERVER", url)
        monkeypatch.setenv("KILOCAM_TOKEN", token.secret)
        monkeypatch.chdir(tmp_path)
        yield api


async def test_examples_run(server, capsys):
    await server.see()
    for example in re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL):
        await asyncio.to_thread(exec, example, {})
    invitation, refusal, link, answer = capsys.readouterr().out.splitlines()
    assert "/#/invitation/" in invitation
    assert refusal.startswith("422")
    assert link.startswith("/#/shared/")
    assert "yesterday" in answer
    assert zipfile.is_zipfile("visitor.zip")


async def test_command_calls_operations_with_typed_fields(server, api):
    async def run(*words, given=None):
        return await asyncio.to_thread(CliRunner().invoke, cli, ["api", *words], given)

    changed = await run(
        "change_camera", "id=vault", "name=12", 'groups=["A"]', "keep=null", "--tenant=other"
    )
    assert json.loads(changed.output).items() >= {"name": "12", "keep": None}.items()
    listed = await run("list_cameras", "limit=1", "--tenant=other")
    assert json.loads(listed.output)["items"][0]["groups"] == ["A"]
    imported = await run("import_cameras", "body=@-", "dry_run=true", given="id,keep\ngate,3")
    assert json.loads(imported.output)["rows"][0]["result"] == "changed"
    async with in_background(api.stores.operations.worker.run()):
        imported = await run("import_cameras", "body=@-", "--progress", given="id,keep\ngate,3")
    assert json.loads(imported.stdout)["rows"][0]["result"] == "changed"
    assert (await run("list_cameras", "--progress")).exit_code == 2
    assert "invite_user" in (await run()).output
    for wrong in (["nothing"], ["get_camera"], ["list_cameras", "limit=many"]):
        assert (await run(*wrong)).exit_code == 2


async def test_absent_server_is_an_api_error():
    async with AsyncClient("http://127.0.0.1:9", "token") as client:
        with pytest.raises(ApiError, match="reached"):
            await client.list_cameras()
