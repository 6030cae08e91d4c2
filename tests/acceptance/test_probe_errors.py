"""Cameras that do not work, as `kilocam probe` tells it: what, which and how to mend it."""

import asyncio
import dataclasses
import socket
import subprocess
import sys

import pytest
from tests.integration.cameras.ingest.test_bad_cameras import (
    VIDEO,
    Handler,
    answers,
    good,
    plays,
    server,
)
from tests.unit.cameras.ingest.rtp_frames import P

from kilocam.media.rtsp import Credentials


async def probed(url: str, *options: str) -> tuple[int, str, str]:
    """Status, output and errors of `kilocam probe`, which gets the address where nobody sees it."""
    probing = await asyncio.create_subprocess_exec(
        sys.executable,
        "-m",
        "kilocam",
        "probe",
        "-",
        *options,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )
    out, errors = await probing.communicate(url.encode())
    assert probing.returncode is not None
    assert "secret" not in out.decode() + errors.decode()
    return probing.returncode, out.decode(), errors.decode()


async def check_refused(url: str, *facts: str) -> None:
    """A camera that cannot be probed gets one line, which names these facts."""
    status, out, errors = await probed(url)
    assert (status, out) == (1, "")
    assert errors.count("\n") == 1
    assert errors.startswith("kilocam: ")
    for fact in facts:
        assert fact in errors


@pytest.mark.asyncio
async def test_probe_names_an_unknown_host() -> None:
    url = "rtsp://user:secret@no-such-host.invalid/cam"
    await check_refused(url, "'no-such-host.invalid'", "DNS")


@pytest.mark.asyncio
async def test_probe_names_a_refused_connection() -> None:
    with socket.socket() as bound:  # nobody listens
        bound.bind(("127.0.0.1", 0))
        port = bound.getsockname()[1]
        url = f"rtsp://user:secret@127.0.0.1:{port}/cam"
        await check_refused(url, f"127.0.0.1:{port} refuses connections")


@pytest.mark.asyncio
async def test_probe_names_a_wrong_and_a_missing_password() -> None:
    async with server(plays(good, Credentials(user="user", password="right"))) as port:
        url = f"rtsp://127.0.0.1:{port}/cam"
        await check_refused(f"rtsp://user:secret@127.0.0.1:{port}/cam", url, "password", "401")
        await check_refused(url, url, "wants a user and a password")


@pytest.mark.asyncio
async def test_probe_names_a_wrong_path() -> None:
    async with server(plays(good)) as port:
        url = f"rtsp://user:secret@127.0.0.1:{port}/no"
        await check_refused(url, f"rtsp://127.0.0.1:{port}/no", "404 Not Found", "path")


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("handler", "what"),
    [
        (answers(b"\x00\xff" * 50_000), "'" + 12 * r"\x00\xff" + "'"),  # and no more of it
        (answers(b"RTSP/1.0 200 OK\r\nX: " + b"a" * 500_000), "16384 bytes"),
    ],
    ids=["garbage", "endless-header"],
)
async def test_probe_names_an_invalid_answer(handler: Handler, what: str) -> None:
    async with server(handler) as port:
        url = f"rtsp://user:secret@127.0.0.1:{port}/cam"
        await check_refused(url, f"rtsp://127.0.0.1:{port}/cam", what, "RTSP server")


@pytest.mark.asyncio
async def test_probe_warns_about_streams_that_cannot_be_analysed_well() -> None:
    async def report(codec: str) -> str:
        media = dataclasses.replace(VIDEO, codec=codec)
        async with server(plays(lambda camera, _: camera.frame(P), media=media)) as port:
            status, out, _ = await probed(f"rtsp://u:secret@127.0.0.1:{port}/cam", "--seconds", "2")
        assert status == 0
        return out

    keyless, unknown, costly = await asyncio.gather(*map(report, ("H264", "X-STRANGE", "H265")))
    assert "GOP" in keyless
    assert "H.264" not in keyless
    assert "x-strange" in unknown
    assert "H.264" in unknown
    assert "H.264" in costly
    assert "GOP" in costly
