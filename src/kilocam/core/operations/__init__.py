"""Operations: long tasks that survive a crash, as rows of the tenant's table `operation`.

Owns: their states, keys against doubled requests, leases, retries, delays, cancelling and undoing.
Never does: the work itself, or permissions; each kind stands with its subject.
Start reading at: docs/design/operations.md, then `worker.py`.
"""

from kilocam.core.operations.errors import (
    OperationConflict,
    OperationFailed,
    OperationInterrupted,
    OperationNotFound,
    OperationRefused,
    OperationsUnavailable,
)
from kilocam.core.operations.run import OperationRun
from kilocam.core.operations.store import OperationStore, insert_operation
from kilocam.core.operations.types import (
    Finished,
    NewOperation,
    NextStep,
    OperationRecord,
    OperationState,
)
from kilocam.core.operations.worker import OperationKind, OperationWorker

__all__ = [
    "Finished",
    "NewOperation",
    "NextStep",
    "OperationConflict",
    "OperationFailed",
    "OperationInterrupted",
    "OperationKind",
    "OperationNotFound",
    "OperationRecord",
    "OperationRefused",
    "OperationRun",
    "OperationState",
    "OperationStore",
    "OperationWorker",
    "OperationsUnavailable",
    "insert_operation",
]
