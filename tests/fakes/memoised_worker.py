"""Like `ordinary_worker`, but each real network runs once for exactly the same input.

For tests that analyse the same footage several times, and do not check its cost.
"""

import runpy
from collections.abc import Sequence
from pathlib import Path

from blake3 import blake3

_MAX_BYTES = 100_000_000
"""Of the outputs that one network keeps; a pool replaces a worker that grows too much."""


def memoised_command(command: Sequence[str]) -> tuple[str, ...]:
    """For a command of the form `python -m MODULE ARGUMENT...`."""
    assert command[1] == "-m", command
    return command[0], "-P", __file__, *command[2:]


def _memoise_networks() -> None:
    from onnxruntime import InferenceSession

    run = InferenceSession.run

    def run_once(session, names, inputs):
        known = vars(session).setdefault("known_outputs", {})
        key = repr(
            [names, *((n, e.shape, blake3(e.tobytes()).digest()) for n, e in inputs.items())]
        )
        outputs = known.get(key) or run(session, names, inputs)
        if sum(each.nbytes for some in known.values() for each in some) < _MAX_BYTES:
            known[key] = outputs
        return [each.copy() for each in outputs]

    InferenceSession.run = run_once


if __name__ == "__main__":
    import kilocam  # noqa: F401 - as in a worker, it comes before the libraries

    _memoise_networks()
    runpy.run_path(str(Path(__file__).with_name("ordinary_worker.py")), run_name="__main__")
