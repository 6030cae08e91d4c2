"""Errors of the outputs package.

KilocamError
└── OutputError
    ├── OutputUnavailable        not acknowledged: wait and deliver again
    │   └── RemoteDiskFull       the receiver's disk is full
    ├── OutputRefused            the receiver will never accept this
    ├── CursorConflict           another process delivers this output, too
    ├── OutputNotFound           the output or the tenant does not exist
    └── OutputStatusUnavailable  the database is unavailable

Texts never contain a receiver's answer or the path of its address, which may be secret.
"""

from kilocam.core import KilocamError


class OutputError(KilocamError):
    """Some events were not acknowledged."""


class OutputUnavailable(OutputError):
    """The receiver cannot be reached, is slow or busy, or has a problem to be fixed first."""

    def __init__(self, text: str, *, wait_us: int = 0) -> None:
        super().__init__(text)
        self.wait_us = wait_us
        """The receiver asks to wait this long; 0 if it does not say."""


class RemoteDiskFull(OutputUnavailable):
    """The receiver's disk is full."""


class OutputRefused(OutputError):
    """The receiver refuses something in the batch permanently."""


class CursorConflict(OutputError):
    """Another process has moved the cursor."""


class OutputNotFound(OutputError):
    """The output or the tenant does not exist."""


class OutputStatusUnavailable(OutputError):
    """The database is unavailable, or not prepared yet."""
