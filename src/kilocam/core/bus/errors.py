"""Errors of the message queue.

BusError
├── BusUnavailable        the server cannot be reached or refuses; try again later
│   └── BusBusy           too many messages are not acknowledged yet; try again soon
├── BusConflict           a stream on the server has a wrong configuration
├── RevisionConflict      another process has changed the key
├── UnencodableMessage    a value has no schema, or contains what JSON cannot express
└── UnreadableMessage     a message's schema is unknown, or its content does not match it
"""

from kilocam.core import KilocamError


class BusError(KilocamError):
    """Base class of all errors of the message queue."""


class BusUnavailable(BusError):
    """The server cannot be reached; the bus reconnects by itself, so try again later."""


class BusBusy(BusUnavailable):
    """Too many messages are not acknowledged yet."""


class BusConflict(BusError):
    """A stream exists with a configuration that could lose messages."""


class RevisionConflict(BusError):
    """The key's revision is not the expected one."""


class UnencodableMessage(BusError):
    """A value cannot be sent."""


class UnreadableMessage(BusError):
    """A received message cannot be decoded."""
