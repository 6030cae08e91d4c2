"""Switches tracing on for the time of a role, if the settings name a collector."""

import logging
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from kilocam.core.tracing import set_backend

_TRACED_ROLES = frozenset({"recorder", "analyst", "api"})
_STOP_S = 2.0
_log = logging.getLogger(__name__)


@contextmanager
def exporting_traces(settings: object, role: str, process: str) -> Iterator[None]:
    """Trace with `settings`, which are arguments of `OtlpTraces`, or None for no tracing.

    A thread imports the SDK and sends the last spans, so that start and stop wait for neither.
    """
    if not isinstance(settings, Mapping) or role not in _TRACED_ROLES:
        yield
        return
    stopping = threading.Event()
    arguments = {**settings, "role": role, "process": process}
    thread = threading.Thread(target=_trace, args=(arguments, stopping), name="traces", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join(_STOP_S)


def _trace(arguments: Mapping[str, Any], stopping: threading.Event) -> None:
    try:
        from kilocam.run.supervisor.trace_export import OtlpTraces

        traces = OtlpTraces(**arguments)
        set_backend(traces)
        stopping.wait()
        set_backend(None)
        traces.close()
    except Exception:  # noqa: BLE001 - edge of the thread; the role works without traces
        _log.exception("tracing failed, and is off until the next start")
