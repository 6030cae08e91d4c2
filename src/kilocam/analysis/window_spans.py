"""Adds the steps of analysis to a window's OpenTelemetry trace, which the recorder begins."""

from collections.abc import Awaitable, Iterable, Iterator
from contextlib import ExitStack, contextmanager

from kilocam.analysis.detection.pipeline import AnalysisOutcome
from kilocam.analysis.scheduling.types import ScheduledWindow
from kilocam.core import GopRef
from kilocam.core.bus import StreamPosition
from kilocam.core.tracing import describe_span, is_tracing, window_span
from kilocam.events.kinds.analysis_results import SkippedWindow, WindowResult


def trace_received(refs: Iterable[GopRef], partition: int, position: StreamPosition) -> None:
    """Add a span to the trace of each window that has arrived from the queue."""
    for ref in refs if is_tracing() else ():
        with window_span("receive window", ref):
            describe_span({"kilocam.partition": partition, "kilocam.position": str(position)})


def trace_skipped(windows: Iterable[SkippedWindow]) -> None:
    """Add a span with the reason to the trace of each skipped window."""
    for each in windows if is_tracing() else ():
        with window_span("skip window", each.window):
            describe_span({"kilocam.reason": each.reason.value})


async def traced_analysis(
    job: ScheduledWindow, analysis: Awaitable[AnalysisOutcome]
) -> AnalysisOutcome:
    """Await an analysis inside its span, which gets the CPU time of each stage."""
    if not is_tracing():
        return await analysis
    with window_span("analyse window", job.window):
        describe_span({"kilocam.queue": job.queue.name.lower()})
        outcome = await analysis
        costs = {f"kilocam.cpu_us.{name}": each.cost_us for name, each in outcome.stages.items()}
        describe_span({"kilocam.objects": len(outcome.findings.objects), **costs})
        return outcome


@contextmanager
def storing_spans(results: Iterable[WindowResult]) -> Iterator[None]:
    """Time the block that stores results: a span in each window's trace, with its event ids."""
    with ExitStack() as spans:
        for result in results if is_tracing() else ():
            spans.enter_context(window_span("store result", result.window))
            if events := [each.event_id for each in result.objects]:
                describe_span({"kilocam.event.ids": events})
        yield
