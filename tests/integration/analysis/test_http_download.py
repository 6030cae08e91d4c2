"""Downloads from a server that interrupts, redirects, stalls or sends another file."""

import random
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from tests.fakes.file_server import FileServer

from kilocam.analysis.errors import SetupError
from kilocam.analysis.models.setup import http_download
from kilocam.analysis.models.setup.http_download import DownloadOptions, download_file

CONTENT = random.Random(1).randbytes(100_000)


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[FileServer]:
    monkeypatch.setattr(http_download, "backoff", lambda *_: 0)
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
    server.cut_after = [40_000] + [0] * http_download.MAX_FAILURES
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


def test_login_of_a_mirror_reaches_neither_redirects_nor_messages(server, target):
    remote = server.remote("/moved/file")
    remote = replace(remote, url=remote.url.replace("//", "//ann:s3cret@"))
    server.status = 500
    with pytest.raises(SetupError) as caught:
        download_file(remote, target, ignore)

    logins = [each.headers["Authorization"] for each in server.requests]
    assert logins == ["Basic YW5uOnMzY3JldA==", None]
    assert "s3cret" not in str(caught.value)


def test_proxy_of_the_environment_is_used(server, target, monkeypatch):
    monkeypatch.setenv("http_proxy", server.url)
    monkeypatch.setenv("no_proxy", "")
    download_file(replace(server.remote(), url="http://127.0.0.1:9/file"), target, ignore)
    assert [each.path for each in server.requests] == ["http://127.0.0.1:9/file"]


def test_address_without_a_scheme_is_named_as_the_cause(server, target):
    with pytest.raises(SetupError, match="https://"):
        download_file(replace(server.remote(), url="127.0.0.1/file"), target, ignore)
