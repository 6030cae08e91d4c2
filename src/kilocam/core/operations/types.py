"""An operation as it is ordered and stored, and the outcomes of its steps."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

Values = Mapping[str, Any]
"""A JSON object. `Any`: each kind has its own members."""
LEASE_S = 15.0


class OperationState(StrEnum):
    """An operation is `failed` or `cancelled` only after its work has been undone."""

    QUEUED = "queued"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    CANCELLED = "cancelled"


@dataclass(frozen=True, slots=True)
class NewOperation:
    """The request to start an operation.

    Attributes:
        kind: the name of an `OperationKind`.
        input: what its steps need; it is deleted at the end.
        title: the name of its object, such as the case; lists show it beside the kind.
        cameras, role: the permission that it needs; no cameras mean all.
        delay_s: the wait before its first step.
        max_failures: the number of failures in a row after which it is undone.
        is_final: as in `NextStep`, from the beginning.
        actor: who ordered it.
        key, fingerprint: an order with the same key gets this operation if the hashes are equal.
    """

    kind: str
    input: Values = field(default_factory=dict)
    title: str = ""
    cameras: Sequence[str] = ()
    role: str = "admin"
    delay_s: float = 0
    max_failures: int = 10
    is_final: bool = False
    actor: Mapping[str, str] = field(default_factory=dict)
    key: str | None = None
    fingerprint: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class OperationRecord:
    """The state of an operation; the table describes its columns.

    Attributes:
        error: the last failure as problem details (RFC 9457), at least `status` and `detail`.
    """

    tenant: str
    id: str
    kind: str
    title: str
    actor: Mapping[str, str]
    role: str
    cameras: Sequence[str]
    state: OperationState
    ending: str | None
    is_final: bool
    progress: float
    result: Values
    error: Values | None
    failures: int
    created_us: int
    updated_us: int

    @property
    def is_open(self) -> bool:
        """Whether it has not ended yet."""
        return self.state in (OperationState.QUEUED, OperationState.RUNNING)


@dataclass(frozen=True, slots=True)
class NextStep:
    """There is more to do; the next step or the undo gets `checkpoint`.

    Attributes:
        progress: from 0 to 1; None: unchanged.
        delay_s: the wait before the next step, during which the operation needs no worker.
        is_final: from now on it cannot be undone, so it is neither cancelled nor given up.
    """

    checkpoint: Values
    progress: float | None = None
    delay_s: float = 0
    is_final: bool = False


@dataclass(frozen=True, slots=True)
class Finished:
    """The operation has succeeded; with `undo_after_s`, its result is removed after that time."""

    result: Values = field(default_factory=dict)
    undo_after_s: float | None = None
