"""Compares the detector with 8 bits with its 32-bit original: accuracy, agreement and cost.

    python -m bench.quantisation                # compares both
    python -m bench.quantisation --calibrate    # updates quantisation_ranges.json

Both models come from the models directory. `--calibrate` needs `onnx`, which is a build dependency.

The ranges are the lowest and highest activations on every eighth picture of each film. On the
campus these are the pictures between the labelled spans. The same pictures are also used dark and
noisy, grey and noisy, or bright. Scores below .02 count as .02, because nobody needs them, and the
remaining range gets a finer resolution. After a change of the ranges, `kilocam setup` reports the
new digest.
"""

import json
import time
from collections.abc import Iterator, Sequence
from itertools import cycle

import numpy as np
import onnx
import onnxruntime
from testlib.report import parse_options

from kilocam.analysis import (
    DETECTOR_MODEL,
    FLOAT_DETECTOR_MODEL,
    cache_directory,
    load_model,
    models_directory,
)
from kilocam.analysis.canary.verdict import DetectorAgreement, compare_detections
from kilocam.analysis.detection.detector import Pixels, SsdliteDetector
from kilocam.analysis.model_catalogue.conversion.quantisation import (
    RANGES,
    activations,
    simplify_model,
)
from kilocam.cli.bench.quality.detector_accuracy import (
    detect_labelled_pictures,
    detector_section,
    tracker_section,
)
from kilocam.cli.bench.quality.labelled_clips import clip_pictures
from kilocam.cli.bench.quality.labels import read_labels
from kilocam.cli.bench.quality.result_table import table
from kilocam.cli.bench.quality.run import FILMS, LABELS

SHOWN = {
    "vtest.avi": range(129, 530, 8),
    "bikes.mp4": range(1, 250, 8),
    "carphone.mp4": range(1, 120, 8),
    "bigbuckbunny.mp4": range(1, 132, 8),
}
"""Pictures by film; none of them has labels."""
COMPARED_OFFSET = 4
"""Offset from these pictures to those for the comparison."""
MIN_SCORE = -4.0
"""Score before the sigmoid; equals .02."""


def shown(offset: int) -> Iterator[tuple[Pixels, float]]:
    """Pictures with aspect ratio, each also in a changed version; `offset` shifts their numbers."""
    random = np.random.default_rng(0)
    kinds = cycle((_dark, _infrared, _bright))
    for film, numbers in SHOWN.items():
        wanted = {number + offset for number in numbers}
        for number, picture in enumerate(clip_pictures(film, cache_directory())):
            if number in wanted:
                width, height = picture.display_size
                plain = picture.rgb(300, 300)
                yield plain, width / height
                yield next(kinds)(plain.astype(np.float32), random), width / height


def _dark(pixels: np.ndarray, random: np.random.Generator) -> Pixels:
    return _as_pixels(pixels * 0.35 + random.normal(0, 3, pixels.shape))


def _infrared(pixels: np.ndarray, random: np.random.Generator) -> Pixels:
    grey = pixels.mean(axis=2, keepdims=True) * 0.6
    return _as_pixels((grey + random.normal(0, 6, grey.shape)).repeat(3, axis=2))


def _bright(pixels: np.ndarray, random: np.random.Generator) -> Pixels:
    del random
    return _as_pixels(pixels * 1.3 + 25)


def _as_pixels(pixels: np.ndarray) -> Pixels:
    return pixels.clip(0, 255).astype(np.uint8)


def calibrate() -> None:
    """Write the ranges, rounded to four digits."""
    model = simplify_model(
        onnx.load_model_from_string(load_model(FLOAT_DETECTOR_MODEL, models_directory()).network)
    )
    names = activations(model)
    model.graph.output.extend(
        onnx.helper.make_tensor_value_info(name, onnx.TensorProto.FLOAT, None) for name in names
    )
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model.SerializeToString(), options)
    low, high = np.zeros(len(names)), np.zeros(len(names))
    for pixels, _ in shown(0):
        values = session.run(names, {"pixels": pixels[np.newaxis]})
        low = np.minimum(low, [each.min() for each in values])
        high = np.maximum(high, [each.max() for each in values])
    ranges = {
        name: (max(low[at], MIN_SCORE) if "/ClassPredictor/" in name else low[at], high[at])
        for at, name in enumerate(names)
    }
    lines = (f"{json.dumps(name)}: [{low:.4g}, {high:.4g}]" for name, (low, high) in ranges.items())
    RANGES.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def compare() -> None:
    models = [
        load_model(name, models_directory()) for name in (FLOAT_DETECTOR_MODEL, DETECTOR_MODEL)
    ]
    detectors = [SsdliteDetector(each) for each in models]
    labels = [read_labels(LABELS / f"{name}.json") for name in FILMS]
    for model, detector in zip(models, detectors, strict=True):
        watched = [
            one
            for film in labels
            for one in detect_labelled_pictures(
                film, clip_pictures(film.film, cache_directory()), detector
            )
        ]
        print(table([detector_section(model, watched), tracker_section(watched)]), end="\n\n")
    agreement, cost_ms = compare_detectors(detectors)
    for model, cost in zip(models, cost_ms, strict=True):
        size = len(model.network) / 1e6
        print(f"{model.manifest.reference}: {cost:.1f} ms of CPU time per picture, {size:.1f} MB")
    print(f"cost of 32 bits, divided by that of 8: {cost_ms[0] / cost_ms[1]:.2f}")
    for kind, of in sorted(agreement.items()):
        print(f"{kind}: 8 bits miss {of.missed} of {of.known}, and find {of.extra} alone")


def compare_detectors(
    detectors: Sequence[SsdliteDetector],
) -> tuple[dict[str, DetectorAgreement], list[float]]:
    """Agreement of two detectors by kind, counted as for a canary, and their cost per picture."""
    agreed: dict[str, DetectorAgreement] = {}
    cost_ns, pictures = [0, 0], 0
    for pixels, aspect in shown(COMPARED_OFFSET):
        seen = []
        for at, detector in enumerate(detectors):
            begun = time.process_time_ns()
            seen.append(detector.detect(pixels, aspect, 0))
            cost_ns[at] += time.process_time_ns() - begun
        for kind, more in compare_detections(seen[0], seen[1], ()).items():
            agreed[kind] = agreed.get(kind, DetectorAgreement()) + more
        pictures += 1
    return agreed, [each / pictures / 1e6 for each in cost_ns]


def main() -> None:
    if parse_options(__doc__, calibrate=(False, "update the ranges")).calibrate:
        calibrate()
    else:
        compare()


if __name__ == "__main__":
    main()
