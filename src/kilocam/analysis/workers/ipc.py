"""Messages between the service and its worker processes: length-prefixed pickles over two pipes.

Pickle is safe here: both ends run the same version of this code, and no other process can write to
the pipes. A message to a worker is a list of tasks, and one message answers all of them.
"""

import io
import pickle
import struct
from asyncio import StreamReader, StreamWriter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields, is_dataclass
from functools import cache
from operator import attrgetter
from typing import Any, BinaryIO, Generic, Protocol, TypeVar

from typing_extensions import override

from kilocam.analysis.errors import FootageAwayError, FootageError

Outcome = TypeVar("Outcome")

LENGTH = struct.Struct(">I")
MAX_MESSAGE = 256 * 1024 * 1024
"""Bytes: a minute of footage at 30 Mbit/s. A window takes at most 2 s."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerReady:
    """The worker has loaded its models."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerFailed:
    """The worker cannot start or continue; `text` is one line."""

    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskDone(Generic[Outcome]):
    """The task succeeded."""

    outcome: Outcome


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageUnreadable:
    """No picture or sound in the footage can be decoded; `text` is one line."""

    text: str
    is_away: bool = False
    """The footage may be readable later."""


Answer = TaskDone[Any] | FootageUnreadable
"""`Any`: the pool and the worker are started for the same kind of task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BatchDone:
    """The answers to the tasks of one message, in their order."""

    answers: Sequence[Answer]
    rss_bytes: int


def unpack_answer(answer: TaskDone[Outcome] | FootageUnreadable) -> Outcome:
    """The outcome of a task; raises `FootageError` if its footage was unreadable."""
    if isinstance(answer, FootageUnreadable):
        raise (FootageAwayError if answer.is_away else FootageError)(answer.text)
    return answer.outcome


class WorkerTask(Protocol):
    """One unit of work for a worker. It is pickled, so it contains all the data it needs."""

    @property
    def what(self) -> str:
        """Camera and time, for error messages."""
        ...


class _ValuePickler(pickle.Pickler):
    """Pickles frozen dataclasses with slots faster than Python, which looks up fields each time."""

    @override
    def reducer_override(self, obj: object) -> Any:  # `Any`: as in `pickle`
        kind: type = type(obj)
        get_values = _values_getter(kind)
        return (_rebuild, (kind, get_values(obj))) if get_values else NotImplemented


@cache
def _field_names(kind: type) -> tuple[str, ...]:
    """Empty unless the class is a frozen dataclass with slots."""
    is_value = "__slots__" in vars(kind) and "__setstate__" in vars(kind)
    return tuple(each.name for each in fields(kind)) if is_value and is_dataclass(kind) else ()


@cache
def _values_getter(kind: type) -> Callable[[object], Sequence[object]] | None:
    names = _field_names(kind)
    if len(names) == 1:  # `attrgetter` would not return a tuple
        return lambda value: (getattr(value, names[0]),)
    return attrgetter(*names) if names else None


@cache
def _field_setters(kind: type) -> tuple[Callable[[object, object], None], ...]:
    return tuple(getattr(kind, name).__set__ for name in _field_names(kind))


def _rebuild(kind: type, values: Sequence[object]) -> object:
    rebuilt: object = object.__new__(kind)
    for set_field, value in zip(_field_setters(kind), values):  # noqa: B905 - `strict` is slow
        set_field(rebuilt, value)
    return rebuilt


def encode(message: object) -> bytes:
    """Encode one message."""
    buffer = io.BytesIO()
    buffer.seek(LENGTH.size)
    _ValuePickler(buffer, pickle.HIGHEST_PROTOCOL).dump(message)
    length = buffer.tell() - LENGTH.size
    if length > MAX_MESSAGE:
        raise ValueError(
            f"a message of {length} bytes is too long; at most {MAX_MESSAGE} are allowed"
        )
    buffer.seek(0)
    buffer.write(LENGTH.pack(length))
    return buffer.getvalue()


def read_tasks(stream: BinaryIO) -> list[object] | None:
    """Read the worker's next tasks; None if the parent process has exited."""
    header = stream.read(LENGTH.size)
    if len(header) < LENGTH.size:
        return None
    (length,) = LENGTH.unpack(header)
    content = stream.read(length)
    if len(content) < length:
        return None
    tasks: list[object] = pickle.loads(content)  # noqa: S301 - see the module's docstring
    return tasks


async def read_answer(stream: StreamReader) -> object:
    """Read a worker's next answer; raises `IncompleteReadError` if the worker has exited."""
    (length,) = LENGTH.unpack(await stream.readexactly(LENGTH.size))
    answer: object = pickle.loads(await stream.readexactly(length))  # noqa: S301 - as above
    return answer


def write_tasks(stream: StreamWriter, tasks: Sequence[WorkerTask]) -> None:
    """Send tasks to a worker; raises `ConnectionResetError` if the worker has exited."""
    if stream.is_closing():  # uvloop would raise RuntimeError instead
        raise ConnectionResetError("the worker has closed its pipe")
    stream.write(encode(list(tasks)))
