"""Traces of windows and requests, as a real receiver of OTLP/HTTP gets them."""

import asyncio
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from testlib.nats import Server
from testlib.recorder_harness import wait_until
from tests.fakes.llm_server import model_server, says
from tests.fakes.trace_collector import TraceCollector, trace_collector
from tests.fakes.whole_api import ok, whole_api
from tests.integration.cameras.recorders.test_window_publisher import RECORDER, Recording
from tests.unit.analysis.test_service import _running

from kilocam.core import ConfigError, Window
from kilocam.core.bus import Bus
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings, load_settings
from kilocam.core.tracing import begin_window_trace, is_tracing, set_backend, window_span
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.message_schemas import SCHEMAS
from kilocam.run.supervisor.trace_export import OtlpTraces
from kilocam.run.supervisor.trace_setup import exporting_traces

TRACE, CALLER = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
WINDOWS = [Window(tenant="a", camera="b", start_us=n, end_us=n + 1) for n in range(1, 201)]


@pytest.fixture
def collector() -> Iterator[TraceCollector]:
    with trace_collector() as it:
        yield it


@contextmanager
def process(collector: TraceCollector, role: str, sample: float = 1.0) -> Iterator[None]:
    """Trace as a process of its own would; at the end the collector has all spans."""
    traces = OtlpTraces(
        endpoint=collector.url, sample=sample, headers="", machine="m", role=role, process=role
    )
    set_backend(traces)
    try:
        yield
    finally:
        set_backend(None)
        traces.close()


@pytest.mark.asyncio
async def test_trace_leads_from_the_window_to_its_event(tmp_path: Path, collector) -> None:
    server = Server(tmp_path)
    try:
        await asyncio.to_thread(server.start)
        with process(collector, "recorder"):
            async with Bus(server.target, SCHEMAS, name=RECORDER) as bus, asyncio.timeout(60):
                recording = Recording(tmp_path, bus)
                recording.window()
                async with recording.fed():
                    while not recording.feed.announced or recording.feed.behind:
                        await asyncio.sleep(0.02)
                    recording.window()
                    while recording.feed.announced < 2:
                        await asyncio.sleep(0.02)
    finally:
        server.close()
    with process(collector, "analyst"):
        async with _running() as it:
            it.workers.walker = True
            it.grant()
            it.queue.start_us = recording.windows[1]
            it.queue.offer(second=0)
            await it.until(lambda: bool(it.storage.written))
    replayed, root = collector.named("record window")
    assert replayed.attributes["kilocam.replayed"] is True
    assert (root.service, root.parent) == ("kilocam-recorder", "")
    below = {span.name: span for span in collector.spans if span.parent == root.id}
    assert list(below) == ["receive window", "analyse window", "store result"]
    assert {(span.service, span.trace) for span in below.values()} == {
        ("kilocam-analyst", root.trace)
    }
    assert below["analyse window"].attributes["kilocam.cpu_us.decode"] == 2000
    assert below["store result"].attributes["kilocam.event.ids"] == [str(recording.windows[1])]


def test_processes_sample_the_same_windows_once(collector: TraceCollector) -> None:
    with process(collector, "recorder", sample=0.25):
        for window in WINDOWS * 2:
            begin_window_trace(window, {})
    with process(collector, "analyst", sample=0.25):
        for window in WINDOWS:
            with window_span("analyse window", window):
                pass
    roots = [span.id for span in collector.named("record window")]
    assert 30 < len(roots) < 70  # the ids are hashes, so this does not vary
    assert [span.parent for span in collector.named("analyse window")] == roots


@pytest.mark.asyncio
async def test_trace_of_a_question_has_steps_and_model_calls_but_no_secret(
    postgres, tmp_path, ten_seconds, collector
) -> None:
    async with model_server() as model:
        llm = {"base_url": model.base_url, "model": "small", "api_key": "key-of-the-model"}
        settings = {"tracing": {"endpoint": collector.url}, "llm": llm}
        async with whole_api(postgres, tmp_path / "data", ten_seconds, **settings) as api:
            model.will(says('{"sentence": "how many people today?"}', "stop", 12))
            client = api.admin()
            with process(collector, "api", sample=0):
                question = {"question": "tot up the people today for a neighbour"}
                sampled = {"traceparent": f"00-{TRACE}-{CALLER}-01"}
                ok(await client.post("/v1/ask", json=question, headers=sampled))
                await client.get("/v1/media/a-media-token/0.m4s?link=a-link", headers=sampled)
                await client.get("/an-unknown-path", headers=sampled)
                for other in (f"00-{TRACE}-{CALLER}-00", "nonsense"):
                    ok(await client.get("/v1/cameras", headers={"traceparent": other}))
    assert {span.trace for span in collector.spans} == {TRACE}
    requests = [span for span in collector.spans if span.parent == CALLER]
    assert len(requests) == 3
    assert requests[0].name == "POST /v1/ask"
    assert requests[0].attributes["http.response.status_code"] == 200
    [answer] = collector.named("answer question")
    assert answer.parent == requests[0].id
    assert {"kilocam.step": "model"} in answer.events
    below = {span.name for span in collector.spans if span.parent == answer.id}
    assert {"list_cameras", "list_events", "chat small"} <= below
    assert collector.named("chat small")[-1].attributes["gen_ai.usage.input_tokens"] == 12
    private = ["key-of-the-model", "neighbour", "a-media-token", "a-link", "an-unknown-path"]
    for text in (*private, *client.cookies.values()):
        assert text.encode() not in collector.received


def test_settings_reach_the_collector(tmp_path: Path, collector: TraceCollector) -> None:
    headers = "Authorization=A b=, x=1,y=Basic%20a+b%2C%3D"
    tracing = {"endpoint": f"{collector.url}/", "sample": 1, "headers": headers}
    config = Installation(DataDir(tmp_path), Settings(tracing=tracing)).to_json()
    with exporting_traces(config["tracing"], "recorder", "recorder-0"):
        wait_until(is_tracing, 60, "tracing")
        begin_window_trace(WINDOWS[0], {})
    wait_until(lambda: bool(collector.spans), 60, "a span")
    assert not is_tracing()
    assert (collector.headers["authorization"], collector.headers["x"]) == ("A b=", "1")
    assert collector.headers["y"] == "Basic a+b,="


def test_refusing_collector_costs_one_line(collector: TraceCollector, caplog) -> None:
    collector.status = 401
    with process(collector, "recorder"):
        for number in range(1, 1200):  # several batches
            begin_window_trace(Window(tenant="a", camera="b", start_us=number, end_us=0), {})
    [line] = [each.getMessage() for each in caplog.records if each.levelname == "WARNING"]
    assert "tracing.endpoint" in line


@pytest.mark.parametrize(
    "line", ['endpoint = "http://u:hidden@host"', 'endpoint = "host:4318"', 'headers = "hidden"']
)
def test_wrong_setting_is_refused_without_its_secret(tmp_path: Path, line: str) -> None:
    (tmp_path / "kilocam.toml").write_text(f"[tracing]\n{line}\n")
    with pytest.raises(ConfigError, match="write it as") as raised:
        load_settings(tmp_path / "kilocam.toml")
    assert "hidden" not in str(raised.value)


def test_recorder_without_an_endpoint_does_not_import_the_sdk(tmp_path: Path) -> None:
    assert "tracing" not in Installation(DataDir(tmp_path), Settings()).to_json()
    script = "import sys, kilocam.run.roles.recorder.main; sys.exit('opentelemetry' in sys.modules)"
    subprocess.run([sys.executable, "-c", script], timeout=120, check=True)
