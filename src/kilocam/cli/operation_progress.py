"""Waits for an operation in a command, and shows its progress on standard error."""

import time
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from kilocam.cli.api_client import ApiClient, ServerError, call_patiently, one_line
from kilocam.cli.progress_line import ProgressLine
from kilocam.core import KilocamError

if TYPE_CHECKING:  # commands that only call the API start faster without the database's driver
    from kilocam.core.operations import OperationRecord, OperationStore

_POLL_S = 0.3
_Json = Mapping[str, Any]


def wait_for_operation(
    client: ApiClient, subject: str, status: _Json, in_tenant: str | None
) -> _Json:
    """Return the result of an operation of the API; Ctrl-C cancels it.

    Raises:
        KilocamError: it has failed, or was cancelled.
    """
    place, tenant = f"/v1/operations/{status['id']}", {"tenant": in_tenant}
    try:
        with ProgressLine() as line:
            while status["state"] in ("queued", "running"):
                line.show_share(
                    subject, _step(status["state"], status["problem"]), status["progress"]
                )
                time.sleep(_POLL_S)
                status = call_patiently(lambda: client.call("GET", place, query=tenant))
    except KeyboardInterrupt:
        with suppress(ServerError):
            client.call("DELETE", place, query=tenant)
        raise
    _check_end(subject, status["state"], status["problem"])
    return dict(status["result"])


async def watch_operation(
    store: OperationStore, record: OperationRecord, subject: str
) -> OperationRecord:
    """The same for a command that uses the database; the operation goes on after Ctrl-C."""
    last = record
    with ProgressLine() as line:
        async for last in store.follow(record.tenant, record.id):
            line.show_share(subject, _step(last.state, last.error), last.progress)
    _check_end(subject, last.state, last.error)
    return last


def _step(state: str, problem: _Json | None) -> str:
    return f"waiting ({one_line(problem['detail'])})" if problem else state


def _check_end(subject: str, state: str, problem: _Json | None) -> None:
    if state != "succeeded":
        raise KilocamError(one_line(problem["detail"]) if problem else f"{subject}: {state}")
