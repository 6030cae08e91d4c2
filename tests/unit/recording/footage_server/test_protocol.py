import json
from pathlib import Path

import pytest

from kilocam.core import CameraKey
from kilocam.recording.footage_server.errors import InvalidResponseError, RequestRefusedError
from kilocam.recording.footage_server.protocol import (
    answer_from_json,
    answer_to_json,
    check_response,
    decode_line,
    encode_line,
    key_of,
    status_from_json,
    status_to_json,
    time_of,
)
from kilocam.recording.log import DiskStatus, IndexEntry, LogStatus, UnsealedFile, UnsealedFileList

ANSWER = UnsealedFileList(
    files=(
        UnsealedFile(
            path=Path("/data/x.kcw.open"),
            epoch=7,
            entries=(IndexEntry(1, 2, 3, 4, 5, 6, 7, 8, 1), IndexEntry(9, 8, 7, 6, 5, 4, 3, 2, 2)),
        ),
        UnsealedFile(path=Path("/data/y.kcw.open"), epoch=7, entries=()),
    )
)
STATUS = LogStatus(
    recorder="r0",
    epoch=7,
    cameras=2,
    accepted=9,
    durable=8,
    disks=(DiskStatus(path="/data", error="", ring_bytes=0, dropped=0, stored_bytes=5),),
)


def test_answers_survive_encoding() -> None:
    assert answer_from_json(decode_line(encode_line(answer_to_json(ANSWER)))) == ANSWER
    assert status_from_json(decode_line(encode_line(status_to_json(STATUS)))) == STATUS


@pytest.mark.parametrize("line", [b"", b"GET / HTTP/1.1\r\n", b"[]\n", b"\xff\n", b"3\n"])
def test_line_without_json_object_is_refused(line: bytes) -> None:
    with pytest.raises(InvalidResponseError):
        decode_line(line)


@pytest.mark.parametrize("answer", [{}, {"files": 3}, {"files": [{}]}, {"files": [{"path": 1}]}])
def test_invalid_answers_are_refused(answer: dict[str, object]) -> None:
    with pytest.raises(InvalidResponseError):
        answer_from_json(answer)
    with pytest.raises(InvalidResponseError):
        status_from_json(answer)


def test_request_needs_camera_and_times() -> None:
    request = json.loads('{"tenant": "t", "camera": "c", "from_us": 5, "to_us": "6"}')
    assert key_of(request) == CameraKey("t", "c")
    assert time_of(request, "from_us") == 5
    with pytest.raises(RequestRefusedError, match="to_us"):
        time_of(request, "to_us")
    with pytest.raises(RequestRefusedError, match=r"\.\./c"):
        key_of({"tenant": "t", "camera": "../c"})


def test_refusal_has_a_reason() -> None:
    assert check_response({"ok": True, "x": 1})["x"] == 1
    with pytest.raises(RequestRefusedError, match="busy"):
        check_response({"ok": False, "error": "busy"})
