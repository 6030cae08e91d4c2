"""Measures the cost of analysis for another picture size, frame rate or bit rate.

    python -m bench.analysis_cost [--size 1920x1080] [--fps 15] [--bitrate 2000] [--seconds 30]

`kilocam bench analyse` does the same for 640x360 pixels, 15 fps and 256 kbit/s.
"""

import json

from testlib.report import parse_options

from kilocam.analysis import cache_directory, models_directory
from kilocam.cli.bench.analyse import measure_analyse, scenes


def main() -> None:
    options = parse_options(
        __doc__, size="1920x1080", fps=15, bitrate=(2000, "kbit/s"), seconds=30.0
    )
    width, height = (int(part) for part in options.size.split("x"))
    films = scenes(
        cache_directory(), width=width, height=height, fps=options.fps, bitrate_kbps=options.bitrate
    )
    print(json.dumps(measure_analyse(films, options.seconds, models_directory()), indent=1))


if __name__ == "__main__":
    main()
