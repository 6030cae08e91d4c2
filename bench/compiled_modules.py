"""Measures how much CPU time each compiled module saves the process that uses it.

    python -m bench.compiled_modules [--processes worker,recorder] [--sizes 1920x1080]

Each process runs several times at once, on the same cameras: twice with all modules, and once
without each. The difference between the first two is the error of the measurement. The
cameras show the demo's street: 3 % with people, the others empty with sensor noise. Half of them
have a strictly constant bit rate. `testlib/compiled_workloads.py` describes the work of each
process.

The gain is the share of the CPU time without the module that the module saves. The table shows the
median of the rounds, with the lowest and the highest gain. The first run encodes the films.
"""

import statistics
import sys
from collections.abc import Mapping, Sequence

from testlib.compiled_workloads import (
    ALL_ON,
    CONTROL,
    SIZES,
    WORKLOADS,
    Rounds,
    unusable_modules,
)
from testlib.report import parse_options

MODULES = {
    "recorder": ("packet_loop", "piece_stamps", "piece_records"),
    "worker": ("luma", "grey", "key_frame", "pixel_loops"),
    "analyst": ("picture_measures",),
    "search": ("code_products",),
    "simulator": ("plain_sender",),
}


def format_cells(rounds: Rounds, module: str) -> str:
    """CPU usage with and without a module, and its gain."""
    both = [statistics.mean(pair) for pair in zip(rounds[ALL_ON], rounds[CONTROL], strict=True)]
    with_module = rounds[ALL_ON] if module == CONTROL else both
    gains = [100 * (1 - on / off) for on, off in zip(with_module, rounds[module], strict=True)]
    on, off = statistics.median(with_module), statistics.median(rounds[module])
    spread = f"{min(gains):.1f} to {max(gains):.1f}"
    return f"{on:.3g} / {off:.3g} | {statistics.median(gains):.1f} % ({spread})"


def format_table(sizes: Sequence[str], results: Mapping[str, Sequence[Rounds]]) -> str:
    """The Markdown table; `results` has the rounds of each size for each kind of work."""
    lines = [
        "| process | module |" + "".join(f" {size}: on / off | gain |" for size in sizes),
        "|---|---|" + "---|---|" * len(sizes),
    ]
    for work, by_size in results.items():
        for module in (each for each in by_size[0] if each != ALL_ON):
            name = CONTROL if module == CONTROL else f"`{module}`"
            cells = " | ".join(format_cells(rounds, module) for rounds in by_size)
            lines.append(f"| {work} | {name} | {cells} |")
    return "\n".join(lines)


def main() -> int:
    options = parse_options(
        __doc__,
        processes=",".join(MODULES),
        sizes=",".join(SIZES),
        modules=("", "only these modules"),
        rounds=5,
        cameras=(0, "in place of the usual number of each measurement"),
    )
    sizes = options.sizes.split(",")
    unusable = unusable_modules()
    for module, reason in unusable.items():
        print(f"{module} cannot be measured here: the work is done by {reason}")
    results: dict[str, list[Rounds]] = {}
    for process in options.processes.split(","):
        wanted = options.modules.split(",") if options.modules else MODULES[process]
        modules = [each for each in MODULES[process] if each in wanted and each not in unusable]
        for size in sizes if modules else ():
            variants = [ALL_ON, *modules, CONTROL]
            measured = WORKLOADS[process](SIZES[size], variants, options.rounds, options.cameras)
            for work, rounds in measured.items():
                results.setdefault(work, []).append(rounds)
                for variant, values in rounds.items():
                    print(f"{work}, {size}, {variant}:", *(f"{v:.4g}" for v in values), flush=True)
    print("\nCPU usage in % of a core for each camera:\n")
    print(format_table(sizes, results))
    return 1 if unusable else 0


if __name__ == "__main__":
    sys.exit(main())
