"""Errors between a recorder's socket and its clients.

KilocamError
└── FootageServerError
    ├── RecorderUnreachableError   no process listens, or the answer took too long
    ├── RequestRefusedError        the recorder refused the request
    └── InvalidResponseError       the answer is not valid
"""

from kilocam.core import KilocamError


class FootageServerError(KilocamError):
    """A recorder could not answer."""


class RecorderUnreachableError(FootageServerError):
    """No process listens on the socket, or the answer took too long."""


class RequestRefusedError(FootageServerError):
    """The recorder refused the request."""


class InvalidResponseError(FootageServerError):
    """The answer is not valid."""
