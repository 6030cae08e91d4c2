"""The errors of operations."""

from kilocam.core import KilocamError


class OperationError(KilocamError):
    """Base of this package's errors."""


class OperationNotFound(OperationError):
    """The operation or its tenant does not exist."""


class OperationRefused(OperationError):
    """The key belongs to another request, or the input cannot be stored."""


class OperationConflict(OperationError):
    """The tenant has too many open operations, or it is too late to cancel one."""


class OperationsUnavailable(OperationError):
    """The tenant's database does not answer."""


class OperationFailed(OperationError):
    """A step raises it if another attempt would not help."""


class OperationInterrupted(OperationError):
    """The operation was cancelled, or another worker has it now; a step lets this pass."""
