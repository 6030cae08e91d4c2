"""Sends the spans of `core/tracing.py` to a collector by OTLP/HTTP.

A thread sends them in batches from a bounded queue, which drops spans while the collector is away.
The provider is not the global one, so libraries add no spans with addresses or texts.
"""

import logging
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from typing import override
from urllib.parse import unquote

from blake3 import blake3
from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import ReadableSpan, SpanLimits, TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter, SpanExportResult
from opentelemetry.sdk.trace.id_generator import RandomIdGenerator
from opentelemetry.sdk.trace.sampling import ParentBased, TraceIdRatioBased
from opentelemetry.trace import SpanKind, StatusCode
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from kilocam import __version__
from kilocam.core import now_us
from kilocam.core.cache import Cache
from kilocam.core.failures import task_failure
from kilocam.core.tracing import Attributes, WindowName

_PATH = "/v1/traces"
_REMEMBERED_WINDOWS = 20_000
_ROOT_IDS: ContextVar[tuple[int, int] | None] = ContextVar("root_ids", default=None)
_SEND_S = 5.0
_BATCH_MS = 2000
_MAX_WAITING_SPANS = 8192
_MAX_VALUE_LENGTH = 256
_log = logging.getLogger(__name__)


class _WindowIdGenerator(RandomIdGenerator):
    """The SDK has no other way to choose the ids of a span."""

    @override
    def generate_trace_id(self) -> int:
        return ids[0] if (ids := _ROOT_IDS.get()) else super().generate_trace_id()

    @override
    def generate_span_id(self) -> int:
        return ids[1] if (ids := _ROOT_IDS.get()) else super().generate_span_id()


class _ReportingExporter(SpanExporter):
    """Logs one line when the collector fails, and one when it works again."""

    def __init__(self, endpoint: str, headers: str) -> None:
        self._url = endpoint.rstrip("/").removesuffix(_PATH) + _PATH
        pairs = (pair.partition("=") for pair in headers.split(",") if pair)
        # As in OTEL_EXPORTER_OTLP_HEADERS, from which people copy them. HTTP sends Latin-1.
        decoded = {name.strip(): unquote(value, "latin-1").strip() for name, _, value in pairs}
        self._exporter = OTLPSpanExporter(self._url, headers=decoded, timeout=_SEND_S)
        self._has_failed = False

    @override
    def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
        try:
            result = self._exporter.export(spans)
        except Exception:  # noqa: BLE001 - edge of the SDK's thread; reported as a failure
            result = SpanExportResult.FAILURE
        has_failed = result is not SpanExportResult.SUCCESS
        if has_failed and not self._has_failed:
            _log.warning(
                "collector %s does not take traces, so they are dropped: check tracing.endpoint "
                "and tracing.headers",
                self._url,
            )
        elif self._has_failed and not has_failed:
            _log.info("collector %s takes traces again", self._url)
        self._has_failed, failure = has_failed, task_failure("sending traces")
        if has_failed:
            remedy = "check tracing.endpoint and tracing.headers"
            failure.report(f"collector {self._url} takes no traces: {remedy}", valid_s=600)
        else:
            failure.clear()
        return result

    @override
    def shutdown(self) -> None:
        self._exporter.shutdown()  # type: ignore[no-untyped-call]  # the SDK has no type


class OtlpTraces:
    """A `TraceBackend`; the arguments are the settings of `[tracing]`, and who sends."""

    def __init__(
        self, *, endpoint: str, sample: float, headers: str, machine: str, role: str, process: str
    ) -> None:
        # The SDK logs every attempt, and every invalid header of a caller.
        logging.getLogger("opentelemetry").setLevel(logging.CRITICAL)
        ratio = TraceIdRatioBased(sample)
        self._bound = ratio.bound
        service = {
            "service.namespace": "kilocam",
            "service.name": f"kilocam-{role}",
            "service.version": __version__,
            "service.instance.id": f"{machine}/{process}",
        }
        self._provider = TracerProvider(
            sampler=ParentBased(ratio),
            resource=Resource(service),
            shutdown_on_exit=False,
            id_generator=_WindowIdGenerator(),
            span_limits=SpanLimits(max_attribute_length=_MAX_VALUE_LENGTH),
        )
        self._provider.add_span_processor(
            BatchSpanProcessor(
                _ReportingExporter(endpoint, headers),
                max_queue_size=_MAX_WAITING_SPANS,
                schedule_delay_millis=_BATCH_MS,
            )
        )
        self._tracer = self._provider.get_tracer("kilocam", __version__)
        self._begun = Cache[int, None](_REMEMBERED_WINDOWS)

    def close(self) -> None:
        """Send the waiting spans; blocks while the collector is slow."""
        self._provider.shutdown()

    def request_span(self, traceparent: str, tracestate: str) -> AbstractContextManager[object]:
        """The first span of a request. An invalid `traceparent` begins a new trace."""
        headers = {"traceparent": traceparent, "tracestate": tracestate}
        parent = TraceContextTextMapPropagator().extract(headers, Context())
        return self._span("request", {}, SpanKind.SERVER, parent)

    def child_span(
        self, name: str, attributes: Attributes, *, calls_out: bool
    ) -> AbstractContextManager[object]:
        """A span inside the current one."""
        if not trace.get_current_span().is_recording():
            return nullcontext()
        return self._span(name, attributes, SpanKind.CLIENT if calls_out else SpanKind.INTERNAL)

    def continued_span(
        self, name: str, traceparent: str, attributes: Attributes
    ) -> AbstractContextManager[object]:
        """A span below a stored one; without one, it begins a trace."""
        parent = TraceContextTextMapPropagator().extract({"traceparent": traceparent}, Context())
        return self._span(name, attributes, SpanKind.CONSUMER, parent)

    def traceparent(self) -> str:
        """The current span as text."""
        headers: dict[str, str] = {}
        TraceContextTextMapPropagator().inject(headers)
        return headers.get("traceparent", "")

    def window_span(self, name: str, window: WindowName) -> AbstractContextManager[object]:
        """A span below the root span of a window, which the recorder sends."""
        ids = self._sampled_ids(window)
        if ids is None:
            return nullcontext()
        sampled = trace.TraceFlags(trace.TraceFlags.SAMPLED)
        root = trace.NonRecordingSpan(trace.SpanContext(*ids, is_remote=True, trace_flags=sampled))
        parent = trace.set_span_in_context(root, Context())
        return self._span(name, _window_attributes(window), SpanKind.INTERNAL, parent)

    def begin_window(self, window: WindowName, attributes: Attributes) -> None:
        """Send the root span of a window once, although the window may be published twice."""
        ids = self._sampled_ids(window)
        if ids is None or ids[0] in self._begun:
            return
        self._begun.put(ids[0], None)
        token = _ROOT_IDS.set(ids)
        try:
            span = self._tracer.start_span(
                "record window",
                Context(),
                SpanKind.PRODUCER,
                {**_window_attributes(window), **attributes},
                # The time of footage may be ahead of this machine's clock.
                start_time=min(window.start_us, now_us()) * 1000,
            )
        finally:
            _ROOT_IDS.reset(token)
        span.end()

    def describe(self, attributes: Attributes, *, name: str, error: str) -> None:
        """Add to the current span."""
        span = trace.get_current_span()
        span.set_attributes(attributes)
        if name:
            span.update_name(name)
        if error:
            span.set_attribute("error.type", error)
            span.set_status(StatusCode.ERROR)

    def add_event(self, name: str, attributes: Attributes) -> None:
        """Add an event to the current span."""
        trace.get_current_span().add_event(name, attributes)

    @contextmanager
    def _span(
        self, name: str, attributes: Attributes, kind: SpanKind, parent: Context | None = None
    ) -> Iterator[None]:
        # The text of an error may quote a user, so only its class is sent.
        with self._tracer.start_as_current_span(
            name, parent, kind, attributes, record_exception=False, set_status_on_exception=False
        ):
            try:
                yield
            except Exception as error:
                self.describe({}, name="", error=type(error).__name__)
                raise

    def _sampled_ids(self, window: WindowName) -> tuple[int, int] | None:
        """Trace id and root span id of a window; None if it is not in the sample."""
        digest = blake3(f"{window.tenant}/{window.camera}/{window.start_us}".encode()).digest(24)
        trace_id = int.from_bytes(digest[:16], "big")
        if trace_id & TraceIdRatioBased.TRACE_ID_LIMIT >= self._bound:
            return None
        return trace_id, int.from_bytes(digest[16:], "big")


def _window_attributes(window: WindowName) -> Attributes:
    return {
        "kilocam.tenant": window.tenant,
        "kilocam.camera": window.camera,
        "kilocam.window.start_us": window.start_us,
    }
