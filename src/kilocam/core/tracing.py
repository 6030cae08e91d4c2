"""Spans for OpenTelemetry traces (docs/how-to/monitoring.md).

Every function does nothing until `supervisor/trace_export.py` sets a backend, and only that module
imports the SDK. Attributes hold names, ids and numbers: never an address, a token or a user's text.
"""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Protocol

Attributes = Mapping[str, str | int | float | bool | Sequence[str]]


class WindowName(Protocol):
    """The values from which all machines compute the same trace id; messages need no field."""

    @property
    def tenant(self) -> str:
        """Tenant of the camera."""

    @property
    def camera(self) -> str:
        """Id of the camera."""

    @property
    def start_us(self) -> int:
        """Start of the window."""


class TraceBackend(Protocol):
    """Creates and sends spans; see the functions of this module. No method blocks."""

    def request_span(self, traceparent: str, tracestate: str) -> AbstractContextManager[object]:
        """The first span of a request."""

    def child_span(
        self, name: str, attributes: Attributes, *, calls_out: bool
    ) -> AbstractContextManager[object]:
        """A span inside the current one."""

    def continued_span(
        self, name: str, traceparent: str, attributes: Attributes
    ) -> AbstractContextManager[object]:
        """A span below a stored one."""

    def traceparent(self) -> str:
        """The current span as text."""

    def window_span(self, name: str, window: WindowName) -> AbstractContextManager[object]:
        """A span in the trace of a window."""

    def begin_window(self, window: WindowName, attributes: Attributes) -> None:
        """Send the root span of a window, from its start until now."""

    def describe(self, attributes: Attributes, *, name: str, error: str) -> None:
        """Add to the current span."""

    def add_event(self, name: str, attributes: Attributes) -> None:
        """Add an event to the current span."""


class _Process:
    backend: TraceBackend | None = None


_NO_SPAN = nullcontext()


def set_backend(backend: TraceBackend | None) -> None:
    """Switch tracing on or off for this process."""
    _Process.backend = backend


def is_tracing() -> bool:
    """Whether it is worth to collect attributes."""
    return _Process.backend is not None


def request_span(traceparent: str, tracestate: str) -> AbstractContextManager[object]:
    """The span of a request, which continues the caller's trace (W3C Trace Context)."""
    backend = _Process.backend
    return backend.request_span(traceparent, tracestate) if backend else _NO_SPAN


def child_span(
    name: str, attributes: Attributes | None = None, *, calls_out: bool = False
) -> AbstractContextManager[object]:
    """A span inside the current one; nothing outside a trace. `calls_out`: to another server."""
    backend = _Process.backend
    return backend.child_span(name, attributes or {}, calls_out=calls_out) if backend else _NO_SPAN


def current_traceparent() -> str:
    """The current span as W3C `traceparent`; empty outside a trace."""
    return _Process.backend.traceparent() if _Process.backend else ""


def continued_span(
    name: str, traceparent: str, attributes: Attributes
) -> AbstractContextManager[object]:
    """A span below an earlier `current_traceparent` of any process."""
    backend = _Process.backend
    return backend.continued_span(name, traceparent, attributes) if backend else _NO_SPAN


def window_span(name: str, window: WindowName) -> AbstractContextManager[object]:
    """A span in the trace of a window, if that window is in the sample."""
    backend = _Process.backend
    return backend.window_span(name, window) if backend else _NO_SPAN


def begin_window_trace(window: WindowName, attributes: Attributes) -> None:
    """Send the root span of a window, from its start until now; only the first call counts."""
    if _Process.backend:
        _Process.backend.begin_window(window, attributes)


def describe_span(attributes: Attributes, *, name: str = "", error: str = "") -> None:
    """Add attributes to the current span; `name` renames it, `error` is the kind of a failure."""
    if _Process.backend:
        _Process.backend.describe(attributes, name=name, error=error)


def add_span_event(name: str, attributes: Attributes) -> None:
    """Note a moment in the current span."""
    if _Process.backend:
        _Process.backend.add_event(name, attributes)
