"""Runs processes at another date, with a small preloaded library.

Only their wall clock is shifted, and it goes on running. Monotonic clocks and the times of files
stay, and so does the clock of NATS, which uses no C library.

libfaketime 0.9.10 cannot do this: if it spares the monotonic clock, `time.sleep` fails with EINVAL.
It would also miss Postgres, which does not inherit the environment.
"""

import subprocess
import time
from pathlib import Path

from testlib.requirements import require


def shifted_clock(now_s: float, folder: Path) -> dict[str, str]:
    """The variables that give a process and its descendants this Unix time as the present.

    The library is built in `folder`, which the user of Postgres must be able to enter.
    """
    require("compiler")
    library, source = folder / "wall_clock.so", Path(__file__).with_suffix(".c")
    values = f"-DSHIFT_S={round(now_s - time.time())}L", f'-DLIBRARY="{library}"'
    subprocess.run(["gcc", "-shared", "-fPIC", "-O2", *values, "-o", library, source], check=True)
    return {"LD_PRELOAD": str(library)}
