"""The simulator process of `recorder_harness.simulated_cameras`; plays a fleet until terminated."""

import json
import pickle
import sys
from pathlib import Path

import uvloop

from kilocam.cameras.simulate import Simulator, run_simulator, run_until_signal


def announce(simulator: Simulator) -> None:
    print(json.dumps({"url": simulator.url(0), "cameras": len(simulator.cameras)}), flush=True)


def main() -> None:
    fleet, options = pickle.loads(Path(sys.argv[1]).read_bytes())
    uvloop.run(run_until_signal(run_simulator(fleet, announce=announce, **options)))


main()
