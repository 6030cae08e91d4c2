"""Parquet output: `PATH/tenant=T/date=YYYY-MM-DD/STREAM-POSITION.parquet`.

The date is the UTC day on which an event starts. A file is named by the cursor before its batch. It
is written under a temporary name, synced and renamed, so visible files are complete. A batch that
is written again after a crash replaces its own files. A row is one version of an event or its
withdrawal; the version with the greatest `changed` is valid.
"""

import asyncio
import os
import tempfile
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Self

import pyarrow as pa
from blake3 import blake3
from pyarrow import parquet

from kilocam.alerts.outputs.errors import OutputUnavailable
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core import group_values
from kilocam.core.files import sync_directory
from kilocam.core.settings import StreamSettings
from kilocam.events.kinds.event_attributes import SHOWN_ATTRIBUTES
from kilocam.events.partitions import day_of

EVERY_S = 60.0
_MOMENT = pa.timestamp("us", tz="UTC")
_STRINGS = pa.list_(pa.string())
_TYPES: dict[type, pa.DataType] = {str: pa.string(), tuple: _STRINGS}
COLUMNS = pa.schema(
    [
        pa.field("id", pa.string(), nullable=False),
        pa.field("changed", pa.int64(), nullable=False),
        pa.field("withdrawn", pa.bool_(), nullable=False),
        pa.field("camera", pa.string(), nullable=False),
        pa.field("class", pa.string(), nullable=False),
        pa.field("start_time", _MOMENT, nullable=False),
        pa.field("end_time", _MOMENT, nullable=False),
        pa.field("best_time", _MOMENT, nullable=False),
        pa.field("title", pa.string()),
        pa.field("score", pa.float64()),
        pa.field("box", pa.list_(pa.float64())),
        *(pa.field(name, _TYPES[kind]) for name, kind in SHOWN_ATTRIBUTES.items()),
        pa.field("name", pa.string()),
        pa.field("zones", _STRINGS),
        pa.field("text", _STRINGS),
        pa.field("description", pa.string()),
        pa.field("described_by", pa.string()),
        pa.field("still", pa.bool_()),
        pa.field("snapshot_url", pa.string()),
        pa.field("clip_url", pa.string()),
    ]
)
"""The columns of a Parquet file. The tenant is only in the path, as usual for Hive partitioning."""


class ParquetOutput:
    """Writes events as Parquet files into a directory."""

    max_batch = 10_000

    def __init__(self, stream: StreamSettings) -> None:
        self.poll_s = (stream.every or EVERY_S * 1e6) / 1e6
        self._root = Path(stream.path) / f"tenant={stream.tenant}"
        self._name = stream.name
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=f"parquet-{stream.name}")

    async def __aenter__(self) -> Self:
        """Do nothing yet: directories are created with their first file."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Stop without waiting. A file in progress is completed, and replaced at the next start."""
        self._thread.shutdown(wait=False)

    async def probe(self) -> str:
        """Write a file without a name into the folder, or into its nearest existing parent."""
        try:
            await asyncio.get_running_loop().run_in_executor(self._thread, self._probe)
        except OSError as error:
            raise OutputUnavailable(f"{self._root} cannot be written: {error.strerror}") from None
        return f"{self._root} can be written"

    def _probe(self) -> None:
        folder = next(each for each in (self._root, *self._root.parents) if each.exists())
        with tempfile.TemporaryFile(dir=folder, prefix=".", buffering=0) as file:
            file.write(b"kilocam")

    async def idle(self) -> None:
        """Do nothing, because files need no keep-alive."""

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once all events are synced to disk."""
        loop = asyncio.get_running_loop()
        try:
            await loop.run_in_executor(self._thread, self._write, items, after)
        except OSError as error:
            raise OutputUnavailable(f"{error.filename or self._root}: {error.strerror}") from None

    def _write(self, items: Sequence[OutgoingEvent], after: str) -> None:
        by_day = group_values((day_of(item.start_us).date(), item) for item in items)
        for day, of_day in by_day.items():
            folder = self._root / f"date={day}"
            folder.mkdir(parents=True, exist_ok=True)
            table = pa.Table.from_pylist([_row(item) for item in of_day], schema=COLUMNS)
            _write_whole(table, folder / f"{self._name}-{_name_position(after)}.parquet")


def _write_whole(table: pa.Table, file: Path) -> None:
    """Write a file atomically."""
    # The leading dot hides it from programs that read *.parquet.
    temporary = file.with_name(f".{file.name}.new")
    with temporary.open("wb") as out:
        parquet.write_table(table, out, compression="zstd")
        out.flush()
        os.fsync(out.fileno())
    temporary.replace(file)
    sync_directory(file.parent)


def _name_position(cursor: str) -> str:
    """A cursor as part of a file name. Its event id is hashed, as the event may be hidden."""
    if not cursor:
        return "first"
    return f"{cursor.partition('-')[0]}-{blake3(cursor.encode()).hexdigest(16)}"


def _row(item: OutgoingEvent) -> dict[str, Any]:
    """A row by column; fields that a withdrawal lacks are null. `Any`: column values."""
    return {
        **{name: item.body.get(name) for name in COLUMNS.names},
        "id": item.id,
        "changed": item.changed,
        "withdrawn": item.withdrawn,
        "camera": item.camera,
        "class": item.label,
        "start_time": item.start_us,
        "end_time": item.end_us,
        "best_time": item.best_us,
    }
