"""Messages between the service and its worker processes: length-prefixed pickles over two pipes.

Pickle is safe here: both ends run the same version of this code, and no other process can write to
the pipes. A message to a worker is a list of tasks, and one message answers all of them.
"""

import io
import pickle
import pkgutil
import struct
from asyncio import StreamReader, StreamWriter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from enum import Enum
from functools import cache, partial
from operator import attrgetter
from typing import Any, BinaryIO, Protocol, override

from kilocam.analysis.errors import FootageAwayError, FootageError

LENGTH = struct.Struct(">I")
MAX_MESSAGE = 256 * 1024 * 1024
"""The largest message in bytes: a minute of footage at 30 Mbit/s. A window has at most 2 s."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerReady:
    """The worker has loaded its models."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerFailed:
    """The worker cannot start or continue; `text` is one line."""

    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskDone[Outcome]:
    """The task succeeded."""

    outcome: Outcome


@dataclass(frozen=True, slots=True, kw_only=True)
class FootageUnreadable:
    """No picture or sound in the footage can be decoded; `text` is one line."""

    text: str
    is_away: bool = False
    """The footage may be readable later."""


Answer = TaskDone[Any] | FootageUnreadable
"""A worker's answer to one task. The outcome is `Any`, because it depends on the kind of worker."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BatchDone:
    """The answers to the tasks of one message, in their order."""

    answers: Sequence[Answer]
    rss_bytes: int


def unpack_answer[Outcome](answer: TaskDone[Outcome] | FootageUnreadable) -> Outcome:
    """The outcome of a task; raises `FootageError` if its footage was unreadable."""
    if isinstance(answer, FootageUnreadable):
        raise (FootageAwayError if answer.is_away else FootageError)(answer.text)
    return answer.outcome


class WorkerTask(Protocol):
    """One unit of work for a worker. It is pickled, so it contains all the data it needs."""

    @property
    def what(self) -> str:
        """Camera and time, for error messages."""


class _ValuePickler(pickle.Pickler):
    """Pickles frozen dataclasses with slots, named tuples and enums faster than the default.

    The default would import each class again for each message, and set one field at a time.
    """

    @override
    def reducer_override(self, obj: object) -> Any:  # `Any`: as in `pickle`
        kind: type = type(obj)
        if (found := _name_and_getter(kind)) is None:
            return NotImplemented
        name, get_values = found
        return _rebuild, (name, get_values(obj))


@cache
def _name_and_getter(kind: type) -> tuple[str, Callable[[Any], object]] | None:
    """A class's import name, and a function that extracts the values of an instance (`Any`).

    Returns None for a class that is pickled in the default way.
    """
    name = f"{kind.__module__}:{kind.__qualname__}"
    if issubclass(kind, Enum):
        return name, attrgetter("_value_")
    if "_make" in vars(kind) and issubclass(kind, tuple):
        return name, tuple
    is_value = "__slots__" in vars(kind) and "__setstate__" in vars(kind)
    names = [each.name for each in fields(kind)] if is_value and is_dataclass(kind) else []
    if len(names) == 1:  # `attrgetter` would not return a tuple
        return name, lambda value: (getattr(value, names[0]),)
    return (name, attrgetter(*names)) if names else None


def _rebuild(name: str, values: object) -> object:
    return _builder(name)(values)


@cache
def _builder(name: str) -> Callable[[Any], object]:
    """The function that rebuilds an instance of the named class from its values (`Any`)."""
    kind: type = pkgutil.resolve_name(name)
    if issubclass(kind, Enum):
        return kind
    if issubclass(kind, tuple):
        return partial(tuple.__new__, kind)
    assert is_dataclass(kind)
    # A subclass that is not frozen fills its slots several times as fast.
    plain = make_dataclass(kind.__name__, [each.name for each in fields(kind)])
    methods = {"__setattr__": object.__setattr__, "__delattr__": object.__delattr__}
    unfrozen = type(
        kind.__name__, (kind,), {"__slots__": (), "__init__": vars(plain)["__init__"], **methods}
    )

    def build(values: Sequence[object]) -> object:
        built = unfrozen(*values)
        built.__class__ = kind
        return built

    return build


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
