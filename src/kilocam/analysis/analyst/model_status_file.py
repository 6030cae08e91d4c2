"""The list of models and their state, for a file in `DATA/run`.

The analyst process writes it, and `GET /v1/models` returns its content. So the API need not import
the models.
"""

from collections.abc import Iterable
from dataclasses import asdict

from kilocam.analysis import OCR_MODEL, SPEECH_MODEL, CanaryTrial, CanaryVerdict, ModelManifest
from kilocam.core import format_time


def model_list(
    manifests: Iterable[ModelManifest],
    *,
    configured: ModelManifest | None,
    looking: ModelManifest | None,
    candidate: ModelManifest | None,
    trial: CanaryTrial | None,
    likeness: ModelManifest | None,
    problem: str,
    likeness_problem: str = "",
    speech_model: str = SPEECH_MODEL,
) -> dict[str, object]:
    """The answer of `GET /v1/models`; see `kilocam.fleet.model_report`."""
    items = []
    for manifest in manifests:
        on_trial = _same(manifest, candidate)
        if looking is not None and _same(manifest, configured):
            role = "current" if _same(manifest, looking) else "replaced"
        elif on_trial:
            verdict = trial.verdict if trial is not None else CanaryVerdict.UNDECIDED
            role = "canary" if verdict is CanaryVerdict.UNDECIDED else str(verdict)
        elif _same(manifest, likeness):
            role = "likeness"
        else:
            role = {OCR_MODEL: "reader", speech_model: "listener"}.get(manifest.name, "idle")
        items.append(_shown(manifest, role, trial if on_trial else None))
    return {
        "items": items,
        "next_cursor": None,
        "problem": problem,
        "likeness_problem": likeness_problem,
    }


def _same(one: ModelManifest, other: ModelManifest | None) -> bool:
    return other is not None and one.reference == other.reference


def _shown(manifest: ModelManifest, role: str, trial: CanaryTrial | None) -> dict[str, object]:
    return {
        "name": manifest.name,
        "version": manifest.version,
        "sha256": manifest.sha256,
        "licence": manifest.licence,
        "source": manifest.source,
        "runtime": manifest.runtime,
        "input": list(manifest.input),
        "classes": sorted(set(manifest.classes.values())),
        "role": role,
        "trial": None if trial is None else _trial(trial),
    }


def _trial(trial: CanaryTrial) -> dict[str, object]:
    tally = trial.tally
    return {
        "beside": trial.current,
        "verdict": str(trial.verdict),
        "why": trial.why,
        "begun": format_time(trial.begun_us),
        "decided": format_time(trial.decided_us) if trial.decided_us else None,
        "looks": tally.looks,
        "failed": tally.failed,
        "kinds": {kind: asdict(of) for kind, of in tally.kinds.items()},
        "cost_us": tally.cost_us,
        "candidate_cost_us": tally.candidate_cost_us,
    }
