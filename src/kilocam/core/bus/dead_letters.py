"""Dead letters: messages that could not be read, stored with the reason."""

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass

from nats.js.api import RawStreamMsg
from nats.js.errors import NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core.bus.connection import BusConnection, map_nats_errors
from kilocam.core.bus.jetstream_config import DEAD_LETTERS_STREAM
from kilocam.core.bus.publisher import ID_HEADER, Publisher
from kilocam.core.bus.pull_consumer import to_microseconds

_REASON = "Kilocam-Dead-Reason"
_SUBJECT = "Kilocam-Dead-Subject"
_HEADERS = "Kilocam-Dead-Headers"
_REASON_LIMIT = 500
_HEADERS_LIMIT = 2000


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetter:
    """A message that could not be read, with the reason."""

    sequence: int
    reason: str
    subject: str
    """The subject to which the message was first sent."""
    headers: Mapping[str, str]
    body: bytes
    buried_us: int


class DeadLetterQueue:
    """The stream of dead letters."""

    def __init__(self, connection: BusConnection, publisher: Publisher) -> None:
        self._connection = connection
        self._publisher = publisher
        self.added_count = 0

    async def add(
        self, *, origin: str, subject: str, headers: Mapping[str, str], body: bytes, reason: str
    ) -> None:
        """Store a dead letter; the same `origin` is stored once.

        Raises:
            BusUnavailable: the server cannot be reached.
        """
        short = {k: v for k, v in headers.items() if len(k) + len(v) < _HEADERS_LIMIT}
        await self._publisher.publish(
            f"dead.{subject}",
            {
                ID_HEADER: f"dead:{origin}",
                _REASON: reason[:_REASON_LIMIT],
                _SUBJECT: subject,
                _HEADERS: json.dumps(short),
            },
            body,
        )
        self.added_count += 1

    async def list(self, *, after: int = 0, limit: int = 100) -> list[DeadLetter]:
        """Dead letters after a sequence, the oldest first.

        Raises:
            BusUnavailable: the server cannot be reached.
        """
        found: list[DeadLetter] = []
        manager = JetStreamManager(self._connection.session().client)
        with map_nats_errors(self._connection.target.redacted_url), suppress(NotFoundError):
            while len(found) < limit:
                raw = await manager.get_msg(
                    DEAD_LETTERS_STREAM, after + 1, subject="dead.>", direct=True, next=True
                )
                found.append(_letter(raw))
                after = found[-1].sequence
        return found


def _letter(raw: RawStreamMsg) -> DeadLetter:
    headers = raw.headers or {}
    return DeadLetter(
        sequence=raw.seq or 0,
        reason=headers.get(_REASON, ""),
        subject=headers.get(_SUBJECT, ""),
        headers=json.loads(headers.get(_HEADERS, "{}")),
        body=raw.data or b"",
        buried_us=to_microseconds(raw.time) if raw.time else 0,
    )
