"""Makes the background tasks of a whole Kilocam raise, on orders that are files in a folder.

Each of its processes runs `install` at its start. A task is known as `PROCESS@NAME`.
"""

import asyncio
import json
import os
import sys
import zlib
from functools import partial
from pathlib import Path

_POLL_S = 0.5
_START = "import runpy; runpy.run_path({file!r})['install']({folder!r})\n"


class FailingTasks:
    """The side of the test; start Kilocam with `python_path` as PYTHONPATH."""

    def __init__(self, folder):
        self._folder = folder
        for name in ("running", "vital", "orders", "unowned"):
            (folder / name).mkdir()
        start = _START.format(file=__file__, folder=str(folder))
        (folder / "sitecustomize.py").write_text(start)
        self.python_path = os.pathsep.join([str(folder), os.environ["PYTHONPATH"]])

    def running(self):
        return {file.name for file in (self._folder / "running").iterdir()}

    def vital(self):
        return {file.name for file in (self._folder / "vital").iterdir()}

    def fail(self, task):
        (self._folder / "orders" / task).touch()

    def runs_again(self, task):
        return not (self._folder / "orders" / task).exists() and task in self.running()

    def unowned(self):
        """For each task of Kilocam's code that nothing awaits: its process, function and id."""
        files = (self._folder / "unowned").glob("*.json")
        return {(file.stem, *each) for file in files for each in json.loads(file.read_text())}


def install(folder):
    is_role = "kilocam.run.supervisor.role_process" in sys.orig_argv
    if not is_role and "up" not in sys.orig_argv:
        return
    from kilocam.core import failures, tasks

    folder, process = Path(folder), sys.orig_argv[-1] if is_role else "supervisor"
    supervise, run_vital = tasks.supervise, tasks.run_vital

    def supervise_failing(name, work, **options):
        return supervise(name, partial(_run, folder, process, name, work), **options)

    def run_vital_failing(name, work):
        (folder / "vital" / f"{process}@{name}").touch()
        return run_vital(name, partial(_run, folder, process, name, work))

    tasks.supervise, tasks.run_vital = supervise_failing, run_vital_failing
    failures.MAX_FAILURES = 100  # all tasks of a process fail at once


async def _run(folder, process, name, work):
    """Interrupt the work wherever it is. Work that is done waits for its order too."""
    order, running = (folder / kind / f"{process}@{name}" for kind in ("orders", "running"))
    working = asyncio.ensure_future(work())
    running.touch()
    try:
        while not order.exists():
            if name in ("sending heartbeats", "storing the time"):  # one in each process
                file = folder / "unowned" / f"{process}.json"
                asyncio.get_running_loop().call_soon(_list_unowned, file)
            if working.done():
                working.result()
                await asyncio.sleep(_POLL_S)
            else:
                await asyncio.wait([working], timeout=_POLL_S)
    finally:
        running.unlink(missing_ok=True)
        working.cancel()
        await asyncio.wait([working])
    order.unlink()
    # Health shows tasks with the same cause as one problem.
    raise type(f"Error{zlib.crc32(name.encode())}", (Exception,), {})


def _list_unowned(file):
    """Write down the tasks that run neither below an owner nor only to hold owners."""
    graphs = {task: asyncio.capture_call_graph(task) for task in asyncio.all_tasks()}

    def with_waiters(graph):
        return {graph.future}.union(*map(with_waiters, graph.awaited_by))

    def runs(graph, *names):
        return any(each.frame.f_code.co_name in names for each in graph.call_stack)

    owners = {task for task, graph in graphs.items() if runs(graph, "supervise", "run_vital")}
    owners |= {task for task, graph in graphs.items() if runs(graph, "run_with_heartbeat")}
    holders = set().union(*(with_waiters(graphs[task]) for task in owners))
    found = [
        (code.co_qualname, task.get_name())
        for task, graph in graphs.items()
        if not with_waiters(graph) & holders
        if (code := getattr(task.get_coro(), "cr_code", None)) and "/kilocam/" in code.co_filename
    ]
    found = [each for each in found if each[0] != "StreamServer._run"]  # it serves one client
    file.with_suffix(".new").write_text(json.dumps(found))
    file.with_suffix(".new").replace(file)
