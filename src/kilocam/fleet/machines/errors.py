"""Errors of operations on machines.

MachineError
├── MachineNotFound        no machine has this name
├── MachineConflict        the machine's state does not allow the operation
└── MachinesUnavailable    the queue cannot be reached; try again later
"""

from kilocam.core import KilocamError


class MachineError(KilocamError):
    """Base class of all errors of this package."""


class MachineNotFound(MachineError):
    """No machine has this name."""


class MachineConflict(MachineError):
    """The state of the machine does not allow the operation."""


class MachinesUnavailable(MachineError):
    """The list of machines cannot be read or changed now."""
