"""Measures how well packet headers separate quiet scenes from scenes with movement.

    python -m bench.activity_threshold [--pictures 2000] [--json]

There are three scenes, each encoded and measured as in a recorder:

- quiet: the median picture of the street with sensor noise.
- busy: the street itself.
- far walker: the quiet scene with a small moving part (20 by 25 percent of the picture, people
  about 25 pixels high).

The output is the share of 2 s windows that pass the activity threshold, for quiet scenes after its
learning phase.
"""

import json
from collections.abc import Iterator, Sequence
from fractions import Fraction

import numpy as np
from bench.harness.report import parse_options
from numpy.typing import NDArray

from kilocam.analysis import cache_directory
from kilocam.bench.looped_windows import WindowActivity, window_activities
from kilocam.bench.quality.activity_accuracy import QuietCameraThresholds
from kilocam.media import VideoEncoding, decode_pictures, encode_media

Grey = NDArray[np.uint8]
FPS = 10
LEARNING = 60
"""Number of windows in the learning phase."""
ENCODINGS = {
    "variable": VideoEncoding(width=640, height=480, fps=Fraction(FPS)),
    "constant": VideoEncoding(
        width=640, height=480, fps=Fraction(FPS), bitrate_kbps=256, strict_cbr=True
    ),
}


def activities(pictures: Iterator[Grey], encoding: VideoEncoding) -> list[WindowActivity]:
    """Activity of each window that has P-frames."""
    video = encode_media("bench", pictures, encoding=encoding).video
    assert video is not None
    return [each for each in window_activities(video) if each.complexity]


def add_noise(pictures: Sequence[Grey], sigma: float, seed: int) -> Iterator[Grey]:
    random = np.random.default_rng(seed)
    for picture in pictures:
        noisy = picture + random.normal(0, sigma, picture.shape)
        yield np.clip(noisy, 0, 255).astype(np.uint8)


def main() -> None:
    options = parse_options(__doc__, pictures=(2000, "length of the quiet scene"), json=False)
    footage = cache_directory() / "footage"
    name = json.loads((footage / "index.json").read_text())["street"][0]
    street = [p.mean(axis=2).astype(np.uint8) for p in decode_pictures(footage / name)]
    quiet = np.median(np.stack(street[::8]), axis=0).astype(np.uint8)
    height, width = quiet.shape
    part = np.s_[height // 20 : height * 5 // 16, width // 2 : width * 3 // 4]
    walker = [quiet.copy() for _ in street]
    for still, picture in zip(walker, street, strict=True):
        still[part] = picture[part]
    results = []
    for sigma in (1, 3, 6):
        for kind, encoding in ENCODINGS.items():
            thresholds = QuietCameraThresholds()
            quiet_windows = activities(add_noise([quiet] * options.pictures, sigma, 1), encoding)
            passed = [thresholds.learn(each) for each in quiet_windows]
            shares = {"sigma": sigma, "bit rate": kind, "quiet": passed[LEARNING:]}
            for scene, pictures in (("busy", street), ("far walker", walker)):
                values = activities(add_noise(pictures, sigma, 2), encoding)
                shares[scene] = [thresholds.stands_out(each) for each in values]
            results.append(
                {k: round(float(np.mean(v)), 2) if isinstance(v, list) else v
                 for k, v in shares.items()}
            )  # fmt: skip
            if not options.json:
                print("  ".join(f"{k} {v}" for k, v in results[-1].items()), flush=True)
    if options.json:
        print(json.dumps(results))


if __name__ == "__main__":
    main()
