"""The metrics of live analysis, enrichments, the canary and back-fill."""

from collections.abc import Iterable

from kilocam.analysis import AnalysisPool, AnalysisService, BackfillService, StageCount
from kilocam.analysis.analyst.detector_selection import DetectorSelection
from kilocam.core import wilson_interval
from kilocam.core.metrics import Metrics, counts_by_label
from kilocam.events import WindowWriter
from kilocam.run.supervisor.role_process import RoleProcess


def show_analysis_metrics(
    child: RoleProcess, analyst: AnalysisService, pool: AnalysisPool, windows: WindowWriter
) -> None:
    """Register the metrics; their values are read when they are asked for."""
    metrics = child.metrics("analyse")
    _show_windows(metrics, analyst)
    _show_misses(metrics, analyst)
    _show_load(metrics, analyst)
    _show_failures(metrics, pool, windows)


def _show_windows(metrics: Metrics, analyst: AnalysisService) -> None:
    def stages() -> Iterable[tuple[tuple[str, str], float]]:
        for stage, count in sorted(analyst.status().stages.items()):
            yield (stage, "seen"), count.seen
            yield (stage, "passed"), count.passed
            yield (stage, "cost_us"), count.cost_us

    metrics.watch_gauges(
        "windows",
        "Windows of the cameras of this process, by outcome.",
        ("outcome",),
        lambda: counts_by_label(analyst.status().windows),
    )
    metrics.watch_counters(
        "stages",
        "Windows seen and passed on by each stage, and its CPU time.",
        ("stage", "what"),
        stages,
    )
    metrics.watch_counters(
        "troubles",
        "Repeated attempts, by kind.",
        ("what",),
        lambda: counts_by_label(analyst.status().retries),
    )
    metrics.watch_counter(
        "deepened",
        "Windows analysed with all of their pictures.",
        lambda: analyst.status().whole_windows,
    )


def _show_misses(metrics: Metrics, analyst: AnalysisService) -> None:
    def missed() -> Iterable[tuple[tuple[str], float]]:
        audit = analyst.status().stages.get("audit", StageCount())
        low, high = wilson_interval(audit.seen, audit.passed)
        return [(("low",), low), (("high",), high)]

    metrics.watch_gauges(
        "missed_share",
        "Share of the windows skipped as quiet in which the detector finds a moving object; "
        "bounds of the 95 % confidence interval.",
        ("bound",),
        missed,
    )
    metrics.watch_gauges(
        "lost_share",
        "Share of the windows with a moving object that were skipped as quiet, since the last "
        "change of the gate level; bounds of the 95 % confidence interval.",
        ("bound",),
        lambda: zip([("low",), ("high",)], analyst.status().miss_rate, strict=True),
    )


def _show_load(metrics: Metrics, analyst: AnalysisService) -> None:
    metrics.watch_gauge(
        "effort",
        "How closely cameras are watched: 4 full, 3 high, 2 medium, 1 low, 0 minimal.",
        lambda: analyst.status().effort.rank,
    )
    metrics.watch_gauge(
        "gate_level",
        "Share of the quiet windows that are skipped undecoded; it rises with the load.",
        lambda: analyst.status().threshold_level,
    )
    metrics.watch_gauge(
        "backlog_windows",
        "Windows with activity that wait behind newer ones of their camera.",
        lambda: analyst.backlog()[0],
    )
    metrics.watch_gauge(
        "lag_seconds", "Age of the oldest of those windows.", lambda: analyst.backlog()[1] / 1e6
    )
    metrics.watch_gauge(
        "pressed",
        "1 while the load allows only key frames.",
        lambda: analyst.status().key_frames_only,
    )


def _show_failures(metrics: Metrics, pool: AnalysisPool, windows: WindowWriter) -> None:
    metrics.watch_counter(
        "homeless", "Windows of tenants that no longer exist.", lambda: windows.missing_tenant_count
    )
    metrics.watch_counter(
        "refused", "Windows whose results the database refused.", lambda: windows.refused_count
    )
    metrics.watch_counter(
        "workers_started", "Worker processes started.", lambda: pool.counts.started
    )
    metrics.watch_counter(
        "workers_crashed", "Worker processes that crashed.", lambda: pool.counts.crashed
    )
    metrics.watch_counter(
        "workers_overdue", "Worker processes ended by a timeout.", lambda: pool.counts.overdue
    )


def show_model_metrics(
    child: RoleProcess, models: DetectorSelection, backfill: BackfillService
) -> None:
    """Register the counters of the canary, its trial, and back-fill."""
    metrics = child.metrics("analyse")
    _show_canary(metrics, models)
    metrics.watch_counters(
        "seeking",
        "Back-fill: ranges by result, their windows, and CPU time.",
        ("what",),
        lambda: counts_by_label(backfill.counts),
    )


def _show_canary(metrics: Metrics, models: DetectorSelection) -> None:
    def tally() -> Iterable[tuple[tuple[str, str], float]]:
        trial = models.trial
        if trial is None:
            return
        yield ("", "looks"), trial.tally.looks
        yield ("", "failed"), trial.tally.failed
        yield ("", "cost_us"), trial.tally.cost_us
        yield ("", "candidate_cost_us"), trial.tally.candidate_cost_us
        for kind, count in trial.tally.kinds.items():
            yield (kind, "known"), count.known
            yield (kind, "missed"), count.missed
            yield (kind, "found"), count.found
            yield (kind, "extra"), count.extra

    def verdict() -> Iterable[tuple[tuple[str, str], float]]:
        trial = models.trial
        return [((trial.candidate, str(trial.verdict)), 1)] if trial is not None else []

    metrics.watch_counters(
        "canary",
        "Pictures to compare with the canary, by result.",
        ("what",),
        lambda: counts_by_label(models.canary.counts if models.canary is not None else {}),
    )
    metrics.watch_gauges(
        "trial", "Counts of the canary's trial, of all analysis processes.", ("kind", "what"), tally
    )
    metrics.watch_gauges(
        "trial_verdict",
        "1 for the present verdict on the canary.",
        ("candidate", "verdict"),
        verdict,
    )
