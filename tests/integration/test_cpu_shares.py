"""Parallel workers have sessions of their own, and Ctrl-C still ends what they started."""

import os
import select
import signal
import sys

from kilocam.cli.bench.recorder_process import process, wait_until
from kilocam.core.machine.system_calls import open_process

WAITING_TEST = """
import pathlib, subprocess

def test_waits():
    sleeper = subprocess.Popen(["sleep", "200"])
    pathlib.Path(__file__).with_name(f"{sleeper.pid}.pid").touch()
    sleeper.wait()
"""


def test_interrupt_reaches_the_process_of_a_worker_in_another_session(tmp_path, pytestconfig):
    file = tmp_path / "test_waiting.py"
    file.write_text(WAITING_TEST)
    command = ["env", "--default-signal=INT", "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", sys.executable]
    command += ["-m", "pytest", "-p", "xdist.plugin", "-p", "tests.cpu_shares", "-n", "1", file]
    with process(command, cwd=pytestconfig.rootpath) as run:
        [mark] = wait_until(lambda: [*tmp_path.glob("*.pid")], 120, "the waiting test")
        sleeper = int(mark.stem)
        assert os.getsid(sleeper) != os.getsid(run.pid)
        with os.fdopen(open_process(sleeper), "rb", buffering=0) as end:
            run.send_signal(signal.SIGINT)
            assert select.select([end], [], [], 60)[0] == [end]
