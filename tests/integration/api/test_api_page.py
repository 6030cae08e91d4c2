"""The examples of docs/reference/api.md, run as documented."""

import asyncio
import json
import re
from collections.abc import Mapping
from pathlib import Path

import pytest
from testlib.postgres import Installation
from testlib.requirements import require
from tests.integration.api.conftest import SPEC, Stored, open_gateway
from tests.integration.api.test_events import GatewayFixture, gateway, served

from kilocam.core import SystemClock, format_time
from kilocam.fleet import Role
from kilocam.fleet.tokens import TokenStore

__all__ = ["gateway"]
pytestmark = pytest.mark.asyncio
PAGE = Path(__file__).parents[3] / "docs/reference/api.md"


def examples(heading: str) -> list[str]:
    """The commands below a heading."""
    section = PAGE.read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    found = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    assert found, heading
    return found


async def said(command: str, folder: Path, variables: Mapping[str, str]) -> str:
    require("curl", "jq")
    running = await asyncio.create_subprocess_exec(
        "bash",
        "-euo",
        "pipefail",
        "-c",
        command,
        cwd=folder,
        env={"PATH": "/usr/bin:/bin", **variables},
        stdout=asyncio.subprocess.PIPE,
    )
    out, _ = await running.communicate()
    assert running.returncode == 0, command
    return out.decode()


async def test_examples_of_events(gateway: GatewayFixture, tmp_path: Path) -> None:
    await gateway.fill()
    async with gateway.installation.database() as database:
        made = await TokenStore(database, SystemClock()).create(
            "default", Role.VIEWER, actor="test"
        )
        variables = {"SERVER": gateway.url, "TOKEN": made.secret}
        commands = [*examples("Events"), *examples("Streams")]
        answers = [await said(command, tmp_path, variables) for command in commands]
    listed, found, stream, polled = answers
    assert [each["class"] for each in json.loads(listed)["items"]] == ["person"]
    assert "id: " in stream
    assert json.loads(polled)["items"] == []
    assert json.loads(found)["items"][0]["camera"] == "gate"


async def test_examples_of_footage(
    stored: Stored, tmp_path: Path, installation: Installation
) -> None:
    async with (
        installation.database() as database,
        open_gateway(stored, tmp_path, database) as made,
    ):
        await made.fleet.ensure_tenant("default", actor="test")
        token = await made.fleet.tokens.create("default", Role.VIEWER, actor="test")
        async with served(made.app) as url:
            variables = {
                "SERVER": url,
                "TOKEN": token.secret,
                "FROM": format_time(SPEC.start_us),
                "TO": format_time(SPEC.start_us + 5_000_000),
            }
            for heading in ("Lists and pages", "Footage"):
                for command in examples(heading):
                    await said(command, tmp_path, variables)
            player = "ffprobe -v error -protocol_whitelist file,http,tcp -allowed_extensions ALL "
            shown = "-show_entries stream=codec_type -of csv=p=0 "
            assert "video" in await said(player + shown + "gate.m3u8", tmp_path, variables)
    assert (tmp_path / "gate.jpg").read_bytes()[:2] == b"\xff\xd8"
    assert (tmp_path / "gate.mp4").read_bytes()[4:8] == b"ftyp"
