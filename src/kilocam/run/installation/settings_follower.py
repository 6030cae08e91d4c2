"""Applies the changes that the web UI makes to the settings, and undoes those that fail."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import replace

from kilocam.core import RetryDelay
from kilocam.core.background import poll_in_thread
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.settings import Settings
from kilocam.fleet.settings.stored_settings import SealedValues
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.child_spec import ChildSpec
from kilocam.run.supervisor.status import without_secrets
from kilocam.run.supervisor.supervisor import Supervisor

_EVERY_S = 1.0
_TASK = "applying the settings of the web UI"
_log = logging.getLogger(__name__)


async def follow_settings(
    installation: Installation,
    stages_of: Callable[[Installation], Sequence[Sequence[ChildSpec]]],
    supervisor: Supervisor,
) -> None:
    """Work until cancelled."""
    stored, checked = installation.stored_settings, SealedValues()
    left_out = LastingFailure(TASK_FAILING, "machines", "reading the settings", after_s=0)
    retry = RetryDelay(_log, _TASK, first_s=_EVERY_S, longest_s=10)

    async def run_with(settings: Settings) -> str | None:
        stages = await asyncio.to_thread(stages_of, replace(installation, settings=settings))
        return await supervisor.replace(stages)

    async def follow() -> None:
        nonlocal checked
        state = await asyncio.to_thread(stored.read)
        if state.accepted != checked:
            checked = state.accepted
            _, problems = await asyncio.to_thread(stored.usable, checked)
            text = f"{'; '.join(problems)}; enter these settings again in the web UI"
            left_out.update(text if problems else "")
        if state.on_trial is None:
            retry.succeeded()
            await poll_in_thread(lambda: stored.read() != state, _EVERY_S)
            return
        settings, problems = await asyncio.to_thread(stored.usable, state.on_trial)
        failure = problems[0] if problems else await run_with(settings)
        if failure is None:  # Kilocam stops; its next start repeats the trial
            await asyncio.sleep(_EVERY_S)
            return
        if failure := without_secrets(failure):
            _log.warning("a change of the settings is undone: %s", failure)
            settings, _ = await asyncio.to_thread(stored.usable, state.accepted)
            await run_with(settings)
        await asyncio.to_thread(stored.end_trial, state.on_trial, failure)

    await retry.repeat(follow, every_s=0)
