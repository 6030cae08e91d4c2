"""Measures how well the audit estimates the share of quiet windows with movement.

    python -m bench.audit_accuracy [--cameras 200] [--draws 200] [--json]

The shipped scheduler and analysis process the labelled scenes of `kilocam bench analyse --quality`.
Their noise differs from that used for tuning the activity threshold. The audit runs on every window
that was skipped as quiet.

For each scene, the output is the number of skipped windows with movement, and in how many of them
the audit finds it. For all scenes together, it is the true share, the audit's estimate for
`--cameras` cameras, and how often its 95 % bounds contain the true share. The cameras are copies of
these scenes with other names. Real cameras differ more, and so do their estimates.
"""

import json
from dataclasses import asdict

from bench.harness.report import parse_options

from kilocam.analysis import DETECTOR_MODEL, cache_directory, load_model, models_directory
from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.bench.quality.audit_accuracy import (
    SceneResult,
    audit_coverage,
    schedule_scene,
)
from kilocam.bench.quality.labels import read_labels
from kilocam.bench.quality.run import LABELS
from kilocam.bench.quality.scenes import PLACES, scenes


def main() -> None:
    options = parse_options(
        __doc__, cameras=(200, "copies of each scene in a sample"), draws=200, json=False
    )
    detector = SsdliteDetector(load_model(DETECTOR_MODEL, models_directory()))
    scheduled: dict[str, SceneResult] = {}
    for place in PLACES:
        for scene in scenes(place, read_labels(LABELS / f"{place.labels}.json"), cache_directory()):
            scheduled[f"{scene.place}, {scene.sensor}"] = schedule_scene(scene, detector)
    every = SchedulerOptions(workers=1).audit_every
    windows = [one for each in scheduled.values() for one in each.skipped]
    # Sampling depends on the start time, so each scene gets its own period.
    starts = [
        one.start_us + number * 10_000_000_000
        for number, each in enumerate(scheduled.values())
        for one in each.skipped
    ]
    audited = list(zip(starts, (one.seen for one in windows), strict=True))
    coverage = {
        source: audit_coverage(
            audited,
            moving / len(windows),
            cameras=options.cameras,
            draws=options.draws,
            every=every,
        )
        for source, moving in (
            ("detector", sum(one.seen for one in windows)),
            ("labels", sum(one.moving for one in windows)),
        )
    }
    if options.json:
        print(json.dumps({"scenes": {k: asdict(v) for k, v in scheduled.items()},
                          "coverage": {k: asdict(v) for k, v in coverage.items()}}))  # fmt: skip
        return
    print("| scene | windows | skipped | moving | moving, skipped | found | found, not moving |")
    print("|---|---|---|---|---|---|---|")
    for name, each in scheduled.items():
        found = sum(one.seen for one in each.skipped if one.moving)
        wrong = sum(one.seen for one in each.skipped if not one.moving)
        print(f"| {name} | {each.windows} | {len(each.skipped)} | {each.moving} | {each.missed} | "
              f"{found} | {wrong} |")  # fmt: skip
    print("\n| truth by | share | estimate | bounds | within bounds | sample |")
    print("|---|---|---|---|---|---|")
    for source, of in coverage.items():
        print(f"| {source} | {of.share:.3f} | {of.estimate:.3f} | {of.low:.3f} to {of.high:.3f} | "
              f"{of.within} of {of.draws} | {of.sample:.0f} |")  # fmt: skip


if __name__ == "__main__":
    main()
