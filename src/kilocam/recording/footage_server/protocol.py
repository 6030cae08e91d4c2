r"""The protocol of the footage server: a line of JSON each way, then records as in the log.

    → {"op": "range", "tenant": "t", "camera": "c", "from_us": 1, "to_us": 2, "exact": false}\n
    ← {"ok": true}\n  SESSION  PIECE  PIECE ...  END
    ← {"ok": false, "error": "..."}\n

A connection can send several `where`, `where_many` and `status` requests. `range` and `follow` are
its last request, and an error ends it. HTTP would add a second framing to records that already have
their length, kind and checksum.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict
from functools import lru_cache
from pathlib import Path
from typing import Any

from kilocam.core import CameraKey, CameraSession, ConfigError, Piece, check_id
from kilocam.recording.footage_server.errors import InvalidResponseError, RequestRefusedError
from kilocam.recording.log import DiskStatus, IndexEntry, LogStatus, UnsealedFile, UnsealedFileList
from kilocam.recording.log.format import (
    HeaderTemplate,
    PackedSession,
    RecordKind,
    pack_piece,
    pack_record,
)
from kilocam.recording.log.read.batch_reader import CameraRange, UnsealedEntries
from kilocam.recording.types.sub_streams import SUB_STREAM_SUFFIX

LINE_LIMIT = 64 << 10
PAYLOAD_LIMIT = 64 << 20
MAX_RANGES = 128
"""Maximum number of ranges in one `where_many`; they fit a line even with the longest names."""
Json = dict[str, Any]  # Any: decoded JSON, checked field by field below
_ENCODER = json.JSONEncoder(separators=(",", ":"), check_circular=False)
_path_of = lru_cache(maxsize=64)(Path)
"""Answers name the same few files again and again, and making a `Path` is slow."""


def encode_line(values: Json) -> bytes:
    """Encode a line of JSON."""
    return _ENCODER.encode(values).encode() + b"\n"


def decode_line(line: bytes | bytearray) -> Json:
    """Decode a line of JSON.

    Raises:
        InvalidResponseError: the line is not a JSON object.
    """
    try:
        values = json.loads(line.decode())
    except ValueError, RecursionError:
        values = None
    if not isinstance(values, dict):
        raise InvalidResponseError(f"not a JSON object: {line[:80]!r}")
    return values


def key_of(request: Json) -> CameraKey:
    """Read the camera of a request, or its sub stream.

    Raises:
        RequestRefusedError: the camera is missing or not valid.
    """
    camera = str(request.get("camera"))
    try:
        tenant = check_id("tenant", str(request.get("tenant")))
        check_id("camera", camera.removesuffix(SUB_STREAM_SUFFIX))
    except ConfigError as error:
        raise RequestRefusedError(str(error)) from None
    return CameraKey(tenant, camera)


def time_of(request: Json, name: str) -> int:
    """Read a time of a request.

    Raises:
        RequestRefusedError: it is missing or not an integer.
    """
    value = request.get(name)
    if not isinstance(value, int):
        raise RequestRefusedError(f"{name} is {value!r}; give microseconds since 1970 UTC")
    return value


def range_of(request: Json) -> CameraRange:
    """Read the camera and both times of a request."""
    return key_of(request), time_of(request, "from_us"), time_of(request, "to_us")


def ranges_of(request: Json) -> list[CameraRange]:
    """Read the ranges of `where_many`.

    Raises:
        RequestRefusedError: they are missing, too many or not valid.
    """
    ranges = request.get("ranges")
    if not isinstance(ranges, list) or len(ranges) > MAX_RANGES:
        raise RequestRefusedError(f"ranges must be a list of at most {MAX_RANGES} items")
    if not all(isinstance(each, dict) for each in ranges):
        raise RequestRefusedError("each range needs tenant, camera, from_us and to_us")
    return [range_of(each) for each in ranges]


def end_record() -> bytes:
    """The record after the last one of a time range."""
    return pack_record(HeaderTemplate(None, 0, 0), RecordKind.END, 0, b"")


class LivePacker:
    """Packs the live pieces of one connection as records, each session before its pieces."""

    def __init__(self) -> None:
        self._packed: PackedSession | None = None
        self._number = 0

    def pack(self, pieces: Iterable[tuple[CameraSession, Piece]]) -> bytes:
        """The records of the next pieces."""
        parts: list[bytes] = []
        for session, piece in pieces:
            if self._packed is None or self._packed.session != session:
                self._packed = PackedSession(session)
                parts += (self._packed.header(0), self._packed.payload)
            self._number += 1
            parts += (pack_piece(self._packed.header_template, self._number, piece), piece.payload)
        return b"".join(parts)


def answer_to_json(answer: UnsealedFileList) -> Json:
    """Encode the answer to `where`."""
    files = [
        {"path": str(file.path), "epoch": file.epoch, "entries": file.entries}
        for file in answer.files
    ]
    return {"ok": True, "files": files}


def answer_from_json(values: Json) -> UnsealedFileList:
    """Decode the answer to `where`.

    Raises:
        InvalidResponseError: the answer is not valid.
    """
    try:
        return UnsealedFileList(
            files=tuple(
                UnsealedFile(
                    path=_path_of(file["path"]),
                    epoch=int(file["epoch"]),
                    entries=tuple(IndexEntry._make(map(int, entry)) for entry in file["entries"]),
                )
                for file in values["files"]
            )
        )
    except (KeyError, TypeError, ValueError) as error:
        raise InvalidResponseError(f"the recorder's answer cannot be read: {error!r}") from None


def answers_to_json(answers: Sequence[UnsealedFileList]) -> Json:
    """Encode the answer to `where_many`, without files that were opened or sealed meanwhile."""
    files: dict[str, Json] = {}
    for answer in answers:
        for file in answer.files:
            listed = files.setdefault(file.path.name, {"epoch": file.epoch, "entries": []})
            listed["entries"].append(file.entries)
    whole = {name: file for name, file in files.items() if len(file["entries"]) == len(answers)}
    return {"ok": True, "files": whole}


def answers_from_json(values: Json, count: int) -> dict[str, UnsealedEntries]:
    """Decode the answer to `where_many` for `count` ranges.

    Raises:
        InvalidResponseError: the answer is not valid.
    """
    try:
        return {
            name: UnsealedEntries(
                int(file["epoch"]),
                [
                    [IndexEntry._make(map(int, entry)) for entry in file["entries"][number]]
                    for number in range(count)
                ],
            )
            for name, file in values["files"].items()
        }
    except (LookupError, AttributeError, OverflowError, TypeError, ValueError) as error:
        raise InvalidResponseError(f"the recorder's answer cannot be read: {error!r}") from None


def status_to_json(status: LogStatus) -> Json:
    """Encode the answer to `status`."""
    return {"ok": True, **asdict(status)}


def status_from_json(values: Json) -> LogStatus:
    """Decode the answer to `status`.

    Raises:
        InvalidResponseError: the answer is not valid.
    """
    try:
        return LogStatus(
            recorder=values["recorder"],
            epoch=values["epoch"],
            cameras=values["cameras"],
            accepted=values["accepted"],
            durable=values["durable"],
            disks=tuple(DiskStatus(**disk) for disk in values["disks"]),
        )
    except (KeyError, TypeError) as error:
        raise InvalidResponseError(f"the recorder's answer cannot be read: {error!r}") from None


def check_response(values: Json) -> Json:
    """Return the first line of an answer.

    Raises:
        RequestRefusedError: the recorder refused the request.
    """
    if values.get("ok") is not True:
        raise RequestRefusedError(f"the recorder refused: {values.get('error')}")
    return values
