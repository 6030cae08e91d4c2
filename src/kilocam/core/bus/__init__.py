"""The message queue on NATS JetStream: streams, key-value buckets, leases.

Owns: the connection and its renewal, message encoding, dead letters, the streams on the server.
Never does: carry media (messages refer to it), interpret the content of messages.
Start reading at: `bus.py`, then `connection.py`.
"""

from kilocam.core.imports import deferred_import

# The client library needs aiohttp only for ws:// addresses; it would cost every process 0.1 s.
with deferred_import("aiohttp"):
    from kilocam.core.bus.bus import Bus

from kilocam.core import StreamPosition
from kilocam.core.bus.connection import BusTarget
from kilocam.core.bus.dead_letters import DeadLetter
from kilocam.core.bus.errors import BusBusy, BusConflict, BusError, BusUnavailable, RevisionConflict
from kilocam.core.bus.jetstream_config import DEAD_LETTERS_STREAM, EVENTS_STREAM, WINDOWS_STREAM
from kilocam.core.bus.key_value import KeyValueChange, KeyValueEntry, KeyValueStore, KeyValueSynced
from kilocam.core.bus.leases import (
    LeaseChange,
    LeaseGranted,
    LeaseReturnRequested,
    LeaseRevoked,
    LeaseSet,
)
from kilocam.core.bus.message_codec import Schema
from kilocam.core.bus.ordered_consumer import StreamBacklog
from kilocam.core.bus.partition_division import DIVIDE_ABOVE
from kilocam.core.bus.peers import PeerGroup

__all__ = [
    "DEAD_LETTERS_STREAM",
    "DIVIDE_ABOVE",
    "EVENTS_STREAM",
    "WINDOWS_STREAM",
    "Bus",
    "BusBusy",
    "BusConflict",
    "BusError",
    "BusTarget",
    "BusUnavailable",
    "DeadLetter",
    "KeyValueChange",
    "KeyValueEntry",
    "KeyValueStore",
    "KeyValueSynced",
    "LeaseChange",
    "LeaseGranted",
    "LeaseReturnRequested",
    "LeaseRevoked",
    "LeaseSet",
    "PeerGroup",
    "RevisionConflict",
    "Schema",
    "StreamBacklog",
    "StreamPosition",
]
