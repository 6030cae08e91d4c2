"""The built-in language model in its real worker, with the CPU time and memory that it takes."""

import re
import statistics
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import psutil
from testlib.large_models import large_models_directory
from testlib.report import Check, at_most
from testlib.requirements import require

from kilocam.core.llm import TextPrompt
from kilocam.core.llm.rewording import KNOWN_QUESTION, REWORDING
from kilocam.core.machine.resources import machine_memory
from kilocam.events.kinds.model_states import LANGUAGE_MODEL
from kilocam.run.roles.api.question_answering import LocalLanguageModel

MAX_CPU_S, MAX_GB = 5.0, 2.5


class MeasuredModel(LocalLanguageModel):
    """Notes the worker's CPU time after each sentence."""

    def __init__(self) -> None:
        super().__init__(large_models_directory(), machine_memory())
        self._cpu_s: list[float] = []

    async def complete(self, prompt: TextPrompt, text: str) -> str:
        answer = await super().complete(prompt, text)
        self._cpu_s.append(sum(_worker().cpu_times()[:2]) - sum(self._cpu_s))
        print(f"model, {self._cpu_s[-1]:.1f} s: {text} -> {answer}", file=sys.stderr)
        return answer

    def checks(self) -> list[Check]:
        first_s, *others = self._cpu_s
        status = Path(f"/proc/{_worker().pid}/status").read_text()
        peak_gb = int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) * 1024 / 1e9
        return [
            Check("model: sentences", len(others)),
            Check("model: CPU s to load it, with a first sentence", round(first_s, 1)),
            Check("model: CPU s, median", round(statistics.median(others or [0]), 1)),
            at_most("model: CPU s, most", round(max(others, default=0), 1), MAX_CPU_S),
            at_most("model: peak memory, GB", round(peak_gb, 2), MAX_GB),
        ]


@asynccontextmanager
async def measured_model() -> AsyncIterator[MeasuredModel]:
    """The model, loaded."""
    require(LANGUAGE_MODEL)
    model = MeasuredModel()
    async with model.worker.serving():
        await model.complete(REWORDING, KNOWN_QUESTION)
        yield model


def _worker() -> psutil.Process:
    return next(each for each in psutil.Process().children() if "language" in each.cmdline())
