"""Pictures and files as a caller gets them, from this server or from a site."""

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True, kw_only=True)
class SizedBody:
    """A body of known length.

    Attributes:
        size: Of the whole, in bytes.
        etag: Strong, with its quotes.
        read: The bytes of [start, end).
    """

    size: int
    etag: str
    read: Callable[[int, int], AsyncGenerator[bytes]]


@dataclass(frozen=True, slots=True, kw_only=True)
class BinaryAnswer:
    """An answer that is not JSON, such as a picture or a clip."""

    content_type: str
    body: bytes | AsyncIterator[bytes]
    headers: dict[str, str] = field(default_factory=dict)
    sized: Callable[[], Awaitable[SizedBody | None]] | None = None
    """The same file with a known length, for byte ranges; None if it is too long."""
    name: str = ""
    """Of the object that it belongs to, for the audit log."""
