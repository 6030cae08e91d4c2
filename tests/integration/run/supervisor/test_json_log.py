"""With `log.format = "json"` every line of every process is one object."""

import json
import logging
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from testlib.ports import free_port
from testlib.postgres import open_directory
from tests.fakes.trace_collector import trace_collector
from tests.integration.run.roles.test_tracing import CALLER, TRACE, process

from kilocam.core.tracing import request_span
from kilocam.run.supervisor.logging_setup import FORMAT_VARIABLE, JsonFormatter


@contextmanager
def running(*arguments, **env):
    """Yields a function that returns all lines up to one with some words."""
    lines = []

    def read_until(words):
        while not any(words in each["message"] for each in lines):
            line = program.stdout.readline()
            assert line, lines
            lines.append(json.loads(line))
        return lines

    with subprocess.Popen(
        [sys.executable, *arguments],
        env=os.environ | env,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as program:
        try:
            yield read_until
        finally:
            program.terminate()
            lines.extend(map(json.loads, program.stdout))


def up(folder, *options, settings=""):
    (file := folder / "kilocam.toml").write_text(f'[log]\nformat = "json"\n{settings}')
    return running("-m", "kilocam", "up", "--config", file, "--data", folder / "data", *options)


def test_plain_text_of_children_becomes_json_without_secrets(tmp_path):
    program = Path(__file__).with_name("supervisor_program.py")
    with running(program, tmp_path, "", "writes_plain_text", **{FORMAT_VARIABLE: "json"}) as read:
        read("starting it again")
        lines = read("writes_plain_text-0 failed")
    own = [each for each in lines if each["process"] == "writes_plain_text-0"]
    plain = {each["message"] for each in own if each["logger"] == "stderr"}
    assert {"libav: rtsp://***@cam/ \ufffd", '{"time": "cut off', "MemoryError"} <= plain
    assert any(each["logger"] == "py.warnings" for each in own)
    assert any(each.get("exception", "").endswith("\nValueError: password=***") for each in own)
    assert "hunter2" not in str(lines)


def test_line_has_the_ids_of_its_trace():
    def line():
        return json.loads(JsonFormatter("api-0").format(logging.makeLogRecord({"msg": "a"})))

    with trace_collector() as collector, process(collector, "api"):
        with request_span(f"00-{TRACE}-{CALLER}-01", ""):
            inside = line()
        assert "trace_id" not in line()
    assert (inside["trace_id"], len(inside["span_id"])) == (TRACE, 16)
    assert inside["span_id"] != CALLER


@pytest.mark.full
def test_refusal_to_start_is_json(tmp_path):
    with up(tmp_path, "--roles", "cook") as read:
        (line,) = read("cook")
    assert line["level"] == "ERROR"


@pytest.mark.full
def test_whole_kilocam_writes_only_json():
    address = f"127.0.0.1:{free_port()}"
    with (
        trace_collector() as collector,
        open_directory() as folder,
        up(folder, "--http", address, settings=f'[tracing]\nendpoint="{collector.url}"') as read,
    ):
        read("ready http")
        httpx.get(
            f"http://{address}/v1/cameras", headers={"traceparent": f"00-{TRACE}-{CALLER}-01"}
        )
        lines = read("GET /v1/cameras")
    assert [each["trace_id"] for each in lines if "GET /v1/cam" in each["message"]] == [TRACE]
    assert {"up", "api-0", "control-0"} <= {each["process"] for each in lines}
