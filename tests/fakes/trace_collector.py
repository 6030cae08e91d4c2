"""A receiver of OTLP/HTTP on the loopback address, which decodes the spans."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest


@dataclass(frozen=True)
class ReceivedSpan:
    service: str
    name: str
    trace: str
    id: str
    parent: str
    attributes: dict[str, object]
    events: list[dict[str, object]]


def _value(value):
    found = getattr(value, value.WhichOneof("value"))
    return [_value(each) for each in found.values] if value.HasField("array_value") else found


def _attributes(owner) -> dict[str, object]:
    return {each.key: _value(each.value) for each in owner.attributes}


class TraceCollector(HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.status = 200
        self.spans: list[ReceivedSpan] = []
        self.received = b""
        self.headers: dict[str, str] = {}

    def named(self, name: str) -> list[ReceivedSpan]:
        return [span for span in self.spans if span.name == name]

    def take(self, body: bytes) -> None:
        self.received += body
        self.spans += [
            ReceivedSpan(
                _attributes(sender.resource)["service.name"],
                span.name,
                span.trace_id.hex(),
                span.span_id.hex(),
                span.parent_span_id.hex(),
                _attributes(span),
                [_attributes(event) for event in span.events],
            )
            for sender in ExportTraceServiceRequest.FromString(body).resource_spans
            for scope in sender.scope_spans
            for span in scope.spans
        ]


class _Handler(BaseHTTPRequestHandler):
    server: TraceCollector

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status if self.path == "/v1/traces" else 404
        if status == 200:
            self.server.headers = {name.lower(): value for name, value in self.headers.items()}
            self.server.take(body)
        self.send_response_only(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


@contextmanager
def trace_collector() -> Iterator[TraceCollector]:
    with TraceCollector() as collector:
        serving = threading.Thread(target=collector.serve_forever, args=(0.02,))
        serving.start()
        try:
            yield collector
        finally:
            collector.shutdown()
            serving.join()
