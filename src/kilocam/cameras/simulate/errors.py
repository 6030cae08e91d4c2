"""Errors of the simulator.

KilocamError
└── SimulateError           the simulator cannot execute the request
    ├── LedgerError         a ledger file is damaged or does not match its content files
    └── ListenError         the simulator cannot listen on the port
"""

from kilocam.core import KilocamError


class SimulateError(KilocamError):
    """The simulator cannot execute the request."""


class LedgerError(SimulateError):
    """A ledger file is damaged, or does not match the content files next to it."""


class ListenError(SimulateError):
    """The simulator cannot listen on the address."""
