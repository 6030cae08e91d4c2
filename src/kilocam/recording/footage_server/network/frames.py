"""The protocol between machines. Requests and answers are frames.

A frame has the lengths of head and body (4 bytes each, little-endian), a head of JSON, and a body.
Every version keeps this form, and the fields `version`, `ok` and `error`. So a machine can tell
another one why it does not answer. docs/design/machines.md lists the requests.
"""

import asyncio
import io
import struct
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from kilocam.recording.footage_server.errors import InvalidResponseError, RequestRefusedError
from kilocam.recording.footage_server.protocol import Json, decode_line, encode_line
from kilocam.recording.log import IndexEntry

VERSION = 1
PREFIX = struct.Struct("<II")
MAX_REQUEST_BYTES = 1 << 20
MAX_ANSWER_BYTES = 256 << 20
_ENTRY = struct.Struct("<QQqQqQIHB")


@dataclass(frozen=True, slots=True)
class Frame:
    """A request or an answer."""

    head: Json
    body: bytes = b""

    def encode(self) -> bytes:
        """The bytes on the wire."""
        head = encode_line(self.head)
        return b"".join((PREFIX.pack(len(head), len(self.body)), head, self.body))

    def checked(self) -> Frame:
        """Return an answer that is no refusal.

        Raises:
            RequestRefusedError: the text has the server's reason.
        """
        if self.head.get("ok") is not True:
            raise RequestRefusedError(str(self.head.get("error"))[:300])
        return self


@dataclass(frozen=True, slots=True, kw_only=True)
class ListedFile:
    """A file in the answer to `entries`."""

    path: Path
    epoch: int
    entries: list[IndexEntry]
    records: Mapping[int, bytes]
    """Records that came along, by offset."""


def frame_lengths(prefix: bytes, limit: int) -> tuple[int, int]:
    """Lengths of head and body.

    Raises:
        InvalidResponseError: the frame is longer than `limit`.
    """
    head, body = PREFIX.unpack(prefix)
    if head + body > limit:
        raise InvalidResponseError(f"a message of {head + body} bytes is over the limit")
    return head, body


async def read_frame(reader: asyncio.StreamReader, limit: int) -> Frame:
    """Read a frame.

    Raises:
        InvalidResponseError: it is not valid.
        EOFError: the connection has ended.
    """
    head, body = frame_lengths(await reader.readexactly(PREFIX.size), limit)
    return Frame(decode_line(await reader.readexactly(head)), await reader.readexactly(body))


def pack_entries(entries: Iterable[IndexEntry]) -> bytes:
    """Encode index entries."""
    return b"".join(_ENTRY.pack(*entry) for entry in entries)


def entries_of(data: bytes) -> list[IndexEntry]:
    """Decode index entries.

    Raises:
        InvalidResponseError: the last one is incomplete.
    """
    if len(data) % _ENTRY.size:
        raise InvalidResponseError("an index entry is incomplete")
    return [IndexEntry._make(fields) for fields in _ENTRY.iter_unpack(data)]


def files_to_frame(files: Sequence[ListedFile], now_us: int) -> Frame:
    """Encode the answer to `entries`."""
    listed = [[str(file.path), file.epoch, list(file.records)] for file in files]
    parts = [
        part for file in files for part in (pack_entries(file.entries), *file.records.values())
    ]
    return parts_to_frame(parts, files=listed, now_us=now_us)


def files_of(answer: Frame) -> tuple[list[ListedFile], int]:
    """Decode the answer to `entries`: the files, and the time of the server.

    Raises:
        InvalidResponseError: the answer is not valid.
    """
    parts = iter(parts_of(answer))
    files = []
    try:
        for path, epoch, offsets in answer.head["files"]:
            entries = entries_of(next(parts) or b"")
            records = {int(offset): next(parts) or b"" for offset in offsets}
            files.append(
                ListedFile(path=Path(path), epoch=int(epoch), entries=entries, records=records)
            )
        return files, int(answer.head["now_us"])
    except (KeyError, TypeError, ValueError, OverflowError, StopIteration) as error:
        raise InvalidResponseError(f"its list of files cannot be read: {error!r}") from None


def parts_to_frame(parts: Sequence[bytes | None], **head: object) -> Frame:
    """An answer whose body has several parts, of which some may be missing."""
    lengths = [None if part is None else len(part) for part in parts]
    return Frame({"ok": True, "lengths": lengths, **head}, b"".join(filter(None, parts)))


def parts_of(answer: Frame) -> list[bytes | None]:
    """The parts of `parts_to_frame`.

    Raises:
        InvalidResponseError: their lengths do not match the body.
    """
    lengths = answer.head.get("lengths")
    if (
        not isinstance(lengths, list)
        or not all(each is None or (isinstance(each, int) and each >= 0) for each in lengths)
        or sum(filter(None, lengths)) != len(answer.body)
    ):
        raise InvalidResponseError("the parts of its answer do not add up")
    body = io.BytesIO(answer.body)
    return [None if length is None else body.read(length) for length in lengths]
