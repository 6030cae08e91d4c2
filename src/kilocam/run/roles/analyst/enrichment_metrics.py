"""The metrics of enrichments: one family for all, and the released names of the first ones."""

from functools import partial

from kilocam.analysis.enrichments.audio.service import AudioService
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.core.metrics import counts_by_label
from kilocam.run.supervisor.role_process import RoleProcess


def show_enrichment_metrics(child: RoleProcess, runner: EnrichmentRunner) -> None:
    """Register the metrics; their values are read when they are asked for."""
    metrics = child.metrics("analyse")
    services = {name: loop.service for name, loop in runner.loops.items()}

    def counts(name: str) -> list[tuple[tuple[str], float]]:
        return counts_by_label(services[name].counts if name in services else {})

    def audio_counts() -> list[tuple[tuple[str], float]]:
        of_sounds = [each for each in counts("sounds") if each[0][0].startswith("sounds")]
        return [e for e in counts("audio") if e[0][0] not in ("cost_us", "sounds")] + of_sounds

    metrics.watch_counters(
        "enrichments",
        "Requests of each enrichment by result, those made up after a crash, and CPU time.",
        ("enrichment", "what"),
        lambda: (((name, what), many) for name in services for (what,), many in counts(name)),
    )
    metrics.watch_counters(
        "reading",
        "OCR: pictures by result, lines of text, and CPU time.",
        ("what",),
        partial(counts, "ocr"),
    )
    metrics.watch_counters(
        "plates",
        "Number plates: vehicles and pictures by result, and CPU time.",
        ("what",),
        partial(counts, "plates"),
    )
    metrics.watch_counters(
        "listening",
        "Audio analysis: runs by result, audio for each stage, and CPU time.",
        ("what",),
        audio_counts,
    )
    metrics.watch_counters(
        "likeness",
        "Embeddings: pictures of objects by result, and CPU time.",
        ("what",),
        partial(counts, "embeddings"),
    )
    metrics.watch_counters(
        "description_embeddings",
        "Embeddings for search by description: pictures by result, and CPU time.",
        ("what",),
        partial(counts, "description_embeddings"),
    )
    metrics.watch_counters(
        "strong_look",
        "Strong look: pictures by result, objects found, unknown things named, and CPU time.",
        ("what",),
        partial(counts, "strong_look"),
    )
    audio = services["audio"]
    assert isinstance(audio, AudioService)
    metrics.watch_gauge("listening_lag_seconds", "Longest delay of audio analysis.", audio.lag_s)
    metrics.watch_counter(
        "listening_unheard_seconds",
        "Audio that was not analysed, because it was too old or unreadable.",
        audio.skipped_s,
    )
