"""A simple question on one machine runs none of the code for regions."""

import asyncio
import re
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from testlib.sample_windows import T0, S
from tests.fakes.whole_api import ok

import kilocam
from kilocam.core import now_us

SOURCE = f"{Path(kilocam.__file__).parent}/"
KNOWS_OF_SITES = "fleet/linked_sites.py"
"""It tells that there is none."""


@pytest.fixture
def called_files(monkeypatch):
    """The files of all functions that are called, in this thread and in new ones."""
    files = set()
    monkeypatch.setitem(sys.modules, "sniffio", None)  # else the client looks for it each time

    def note(frame, event, _):
        if event == "call":
            files.add(frame.f_code.co_filename)

    threading.setprofile(note)
    yield files, note
    threading.setprofile(None)
    sys.setprofile(None)


@pytest.mark.asyncio
async def test_question_without_regions_runs_no_code_about_regions(api, called_files):
    files, note = called_files
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor())
    for ago in (3, 2, 1):
        await api.see(window=(now_us() - T0) // (2 * S) - ago)
    question = {"question": "how many people were at gate today?"}
    ok(await api.admin().post("/v1/ask", json=question))  # imports and first readings
    files.clear()
    sys.setprofile(note)
    answer = ok(await api.admin().post("/v1/ask", json=question))
    sys.setprofile(None)
    run = {each.removeprefix(SOURCE) for each in files.copy() if each.startswith(SOURCE)}
    assert answer["plan"]["intent"] == "count"
    assert {"ask/grammar/clauses.py", "recording/log/read/archive.py"} <= run  # also in threads
    assert {each for each in run if re.search("region|site", each)} == {KNOWS_OF_SITES}
