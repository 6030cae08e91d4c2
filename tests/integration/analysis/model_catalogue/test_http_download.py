"""Downloads from a server that interrupts, redirects, stalls or sends another file."""

import logging
import random
import ssl
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from tests.fakes.file_server import CLOSED_PORT, FileServer

from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.download import download_retries, http_transfer
from kilocam.analysis.model_catalogue.download.download_retries import DownloadRetries
from kilocam.analysis.model_catalogue.download.http_download import DownloadOptions, download_file

CONTENT = random.Random(1).randbytes(100_000)


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[FileServer]:
    monkeypatch.setattr(download_retries, "backoff", lambda *_: 0)
    with FileServer(CONTENT) as server:
        yield server


@pytest.fixture
def target(tmp_path: Path) -> Path:
    return tmp_path / "file"


def ignore(_length: int) -> None:
    pass


def test_broken_connections_are_resumed_through_a_redirect(server, target):
    server.cut_after, lengths = [30_000, 0, 50_000], []
    download_file(server.remote("/moved/file"), target, lengths.append)

    ranges = [each.headers["Range"] for each in server.requests if each.path == "/file"]
    assert ranges == [None, "bytes=30000-", "bytes=30000-", "bytes=80000-"]
    assert target.read_bytes() == CONTENT
    assert lengths == sorted(lengths)
    assert lengths[-1] == len(CONTENT)


def test_failed_download_keeps_its_bytes_for_the_next_one(server, target):
    server.cut_after = [40_000] + [0] * download_retries.MAX_FAILURES
    with pytest.raises(SetupError, match="ended early"):
        download_file(server.remote(), target, ignore)
    download_file(server.remote(), target, ignore)

    assert server.requests[-1].headers["Range"] == "bytes=40000-"
    assert target.read_bytes() == CONTENT


@pytest.mark.parametrize(
    ("present", "has_ranges"),
    [(CONTENT[:500], False), (bytes(500), True), (CONTENT + b"x", True)],
    ids=["no ranges", "damaged", "too long"],
)
def test_unusable_beginning_is_downloaded_again(server, target, present, has_ranges):
    target.write_bytes(present)
    server.has_ranges = has_ranges
    download_file(server.remote(), target, ignore)
    assert target.read_bytes() == CONTENT


@pytest.mark.parametrize("sent", [b"<html>Sign in to the Wi-Fi", CONTENT[::-1]], ids=len)
def test_another_file_is_refused(server, target, sent):
    remote, server.content = server.remote(), sent
    with pytest.raises(SetupError, match="SHA-256"):
        download_file(remote, target, ignore)
    assert not target.exists()


def test_first_refusal_is_final(server, target):
    server.status = 404
    with pytest.raises(SetupError, match="404"):
        download_file(server.remote(), target, ignore)
    assert len(server.requests) == 1


def test_silent_server_is_given_up(server, target):
    server.may_answer.clear()
    with pytest.raises(SetupError, match="no answer"):
        download_file(server.remote(), target, ignore, DownloadOptions(patience_s=0.05))


@pytest.mark.parametrize("is_same", [True, False])
def test_login_of_a_mirror_reaches_neither_other_servers_nor_messages(
    server, target, is_same, caplog
):
    caplog.set_level(logging.INFO)
    remote = server.remote("/moved/file")
    remote = replace(remote, url=remote.url.replace("//", "//ann:s3cret@"))
    with FileServer(CONTENT) as other:
        server.status = other.status = 403
        server.moved_to = "" if is_same else other.url
        with pytest.raises(SetupError) as caught:
            download_file(remote, target, ignore)

    logins = [each.headers["Authorization"] for each in server.requests + other.requests]
    assert logins == ["Basic YW5uOnMzY3JldA==", logins[0] if is_same else None]
    assert "s3cret" not in str(caught.value) + caplog.text


@pytest.mark.parametrize("fault", [0, 408, 429, 500, 502, 503, 504])
def test_passing_faults_are_outlasted_from_the_first_request_on(server, target, fault):
    server.faults = [fault] * 12
    download_file(server.remote(), target, ignore)
    assert target.read_bytes() == CONTENT


def test_retry_after_is_awaited_unless_it_is_too_long(server, target):
    waits = []
    server.faults, server.retry_after = [429], "3600"
    with pytest.raises(SetupError, match="3600 s"):
        download_file(server.remote(), target, ignore)
    server.faults, server.retry_after = [429], "1"
    retries = DownloadRetries(is_optional=True, on_wait=waits.append)
    download_file(server.remote(), target, ignore, retries=retries)
    assert "429" in waits[0]


@pytest.mark.parametrize(
    ("is_optional", "has_begun", "attempts"),
    [(True, False, 1), (False, False, 10), (True, True, download_retries.MAX_FAILURES + 1)],
)
def test_unreachable_server_gets_attempts_by_need(server, target, is_optional, has_begun, attempts):
    retries, lengths = DownloadRetries(is_optional=is_optional), []
    if has_begun:
        download_file(server.remote(), target.with_name("first"), ignore, retries=retries)
    remote = replace(server.remote(), url=f"{CLOSED_PORT}/file")
    with pytest.raises(SetupError, match="refused"):
        download_file(remote, target, lengths.append, retries=retries)
    assert len(lengths) == attempts


def test_optional_download_leaves_a_failing_server_soon(server, target):
    server.status = 502
    with pytest.raises(SetupError, match="502"):
        download_file(server.remote(), target, ignore, retries=DownloadRetries(is_optional=True))
    assert len(server.requests) == 5


def test_authorities_are_checked_but_not_strictly(monkeypatch):
    context = ssl.create_default_context()
    context.verify_flags |= ssl.VERIFY_X509_STRICT  # the default since Python 3.13
    monkeypatch.setattr(ssl, "create_default_context", lambda: context)
    http_transfer.load_authorities()
    assert not context.verify_flags & ssl.VERIFY_X509_STRICT
    assert context.verify_mode == ssl.CERT_REQUIRED


def test_proxy_of_the_environment_is_used(server, target, monkeypatch):
    monkeypatch.setenv("http_proxy", server.url)
    monkeypatch.setenv("all_proxy", server.url.replace("http", "socks"))  # as GNOME sets it
    monkeypatch.setenv("no_proxy", "")
    download_file(replace(server.remote(), url=f"{CLOSED_PORT}/file"), target, ignore)
    assert [each.path for each in server.requests] == [f"{CLOSED_PORT}/file"]


def test_no_proxy_also_holds_for_the_proxy_of_the_options(server, target, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    download_file(server.remote(), target, ignore, DownloadOptions(proxy=CLOSED_PORT))
    assert target.read_bytes() == CONTENT


def test_address_without_a_scheme_is_named_as_the_cause(server, target):
    with pytest.raises(SetupError, match="https://"):
        download_file(replace(server.remote(), url="127.0.0.1/file"), target, ignore)
