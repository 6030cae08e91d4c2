"""The manual's page about outputs: its example works, and it lists every field and column."""

import json
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from tests.fakes.memory_output import outgoing

from kilocam.alerts.outputs import OutputUnavailable
from kilocam.alerts.outputs.parquet import COLUMNS
from kilocam.alerts.outputs.webhook import WebhookOutput
from kilocam.core import SystemClock
from kilocam.core.settings import StreamSettings
from kilocam.events.public_event import EventOut

PAGE = (Path(__file__).parents[4] / "docs/how-to/outputs.md").read_text()


def block(language: str) -> str:
    found = re.search(rf"^```{language}\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
    assert found is not None
    return found[1]


@contextmanager
def example(port: int) -> Iterator[subprocess.Popen[str]]:
    program = block("python").replace("9000", str(port))
    with subprocess.Popen(
        [sys.executable, "-c", program],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.asyncio
async def test_example_receiver_accepts_only_signed_requests() -> None:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    def hook(secret: str) -> WebhookOutput:
        url = f"http://127.0.0.1:{port}/kilocam"
        stream = StreamSettings(name="hook", kind="webhook", url=url, secret=secret)
        return WebhookOutput(stream, SystemClock())

    event = outgoing(1)
    event.body.update(camera="gate", start="now", **{"class": "person"})  # type: ignore[attr-defined]
    with example(port) as process:
        async with hook("somebody-else's-secret") as other, hook("at-least-16-characters") as ours:
            while True:
                with pytest.raises(OutputUnavailable) as caught:
                    await other.deliver([event], "")
                if "cannot be connected" not in str(caught.value):
                    break
            assert "403" in str(caught.value)
            await ours.deliver([event], "")
        assert process.stdout is not None
        assert process.stdout.readline() == "gate person now\n"


def test_the_page_names_every_field_and_column() -> None:
    fields = {field.alias or name for name, field in EventOut.model_fields.items()}
    assert set(json.loads(block("json"))) == fields | {"tenant", "changed", "withdrawn"}
    columns = PAGE.partition("| column | type |")[2]
    assert set(re.findall(r"`(\w+)`", columns)) == set(COLUMNS.names)
