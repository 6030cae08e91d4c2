"""Counts the events of people that one round of the campus film becomes in a running Kilocam.

    python -m bench.walks [--kill]

The film has 19 walks by its public labels (PETS 2009 S2.L1). One camera plays it at 1280x960 with a
key frame every 2 s. A second one sends these key frames alone. Between two rounds the campus is
empty, so that no event continues into the next round. `--kill` ends the analyst with `kill -9`
twice during the round. The limits are those of the default detector, `yolox-nano`.
"""

import sys
import time
from collections import Counter
from fractions import Fraction
from itertools import chain, islice, repeat

import numpy as np
from testlib.measurements import recording_kilocam
from testlib.recorder_harness import wait_until
from testlib.report import Check, load_average, parse_options, print_result

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us, parse_time
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media

FILM_S, EMPTY_S, FPS = 80, 14, 10
ROUND_S = FILM_S + EMPTY_S
SETTLING_S = 10
LIMITS = {"whole": (17, 22), "keys": (17, 28)}


def campus(every: int) -> MediaFile:
    """Each `every`-th picture of the film, and then the empty campus."""
    folder = cache_directory() / "footage"
    film = folder / "vtest.avi"
    empty = np.median(list(islice(decode_pictures(film), 0, None, 40)), axis=0).astype(np.uint8)
    pictures = islice(chain(decode_pictures(film), repeat(empty)), 0, ROUND_S * FPS, every)
    encoding = VideoEncoding(width=1280, height=960, fps=Fraction(FPS, every), bitrate_kbps=2000)
    return encode_media(
        "campus", pictures, encoding=encoding, cache=folder, cache_key=f"walks {ROUND_S} {every}"
    )


def main() -> int:
    options = parse_options(__doc__, kill=False)
    groups = [CameraGroup(source=campus(every)) for every in (1, 2 * FPS)]
    with recording_kilocam(groups=groups, names=list(LIMITS)) as it:
        wait_until(lambda: it.figure("analyst-0", "looked") > 0, 120, "the first analysis")
        time.sleep(SETTLING_S)
        from_us = now_us()
        to_us = from_us + ROUND_S * 1_000_000
        for _ in range(2 * options.kill):
            time.sleep(ROUND_S / 4)
            it.wait_replaced("analyst-0", it.kill("analyst-0"))
        time.sleep(max(0.0, (to_us - now_us()) / 1e6) + SETTLING_S)
        events = it.get_json("/v1/events?class=person&limit=500")["items"]
        models = it.get_json("/v1/models")["items"]
    counts = Counter(e["camera"] for e in events if from_us <= parse_time(e["start"]) < to_us)
    checks = [
        Check(f"events, {name}", counts[name], f"{least} to {most}", least <= counts[name] <= most)
        for name, (least, most) in LIMITS.items()
    ]
    detector = [each["name"] for each in models if each["role"] == "current"]
    return print_result(dict(counts), checks, detector=detector, load=load_average())


if __name__ == "__main__":
    sys.exit(main())
