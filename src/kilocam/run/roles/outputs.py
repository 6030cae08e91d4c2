"""The role `streams`: sends events to the outputs of the settings file and of the database.

Events have the same format as in the API. The role needs the database, and footage for pictures.
"""

import asyncio
from functools import partial

from kilocam.alerts.outputs import Delivery
from kilocam.alerts.sending.runner import OutputMachine, OutputRunner
from kilocam.core import Clock, SystemClock
from kilocam.core.database import ControlDatabase, PoolLimits, TenantDatabase
from kilocam.core.database.exclusive_work import run_exclusively
from kilocam.core.languages import use_language
from kilocam.core.settings import StreamSettings
from kilocam.recording.log import Archive
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.supervisor.role_process import RoleProcess

_REPORT_EVERY_S = 1.0


async def main(child: RoleProcess) -> None:
    """Send events until the process must stop."""
    installation = Installation.from_json(child.config)
    clock, shards, secrets = SystemClock(), installation.shards, installation.database_secrets
    limits = PoolLimits(connections=1)
    async with (
        TenantDatabase(shards, secrets) as database,
        ControlDatabase(shards, secrets, MIGRATION_PACKAGES, limits=limits) as control,
    ):
        runner = OutputRunner(output_machine(installation), database, clock)
        _register_metrics(child, runner.outputs, clock)
        with use_language(installation.settings.site.language):  # of titles
            await child.until_stopped(
                {"reporting the state of outputs": partial(_report, child, runner.outputs, clock)},
                vital={"sending events to outputs": partial(runner.run, control)},
            )


def output_machine(installation: Installation) -> OutputMachine:
    """What outputs need of the installation."""

    def open_footage() -> Archive:  # only an output with pictures needs this code in memory
        from kilocam.run.installation.archives import open_archive

        return open_archive(installation)

    return OutputMachine(
        name=installation.machine_name,
        data=installation.data,
        settings=installation.settings,
        keyring=installation.keyring,
        open_archive=open_footage,
        run_output=partial(run_output, installation),
    )


async def run_output(installation: Installation, stream: StreamSettings, output: Delivery) -> None:
    """Of the machines that share a database and an output, one sends; another can take over."""
    if not installation.settings.database.url:
        await output.run()
        return
    url, name = installation.database_url, f"output {stream.tenant}/{stream.name}"
    await output.run(partial(run_exclusively, url, installation.database_secrets, name))


def _register_metrics(child: RoleProcess, outputs: list[Delivery], clock: Clock) -> None:
    metrics = child.metrics("streams")
    metrics.watch_counters(
        "delivered",
        "Messages that the receiver acknowledged.",
        ("stream",),
        lambda: [((each.name,), each.delivered) for each in outputs],
    )
    metrics.watch_gauges(
        "dead_letters",
        "Messages that the receiver refused, since the output exists.",
        ("stream",),
        lambda: [((each.name,), each.letters) for each in outputs],
    )
    metrics.watch_counters(
        "failures",
        "Failed deliveries, by cause.",
        ("stream", "failed"),
        lambda: [
            ((each.name, kind), many)
            for each in outputs
            for kind, many in sorted(each.failures.items())
        ],
    )
    metrics.watch_gauges(
        "behind_seconds",
        "How long messages have been waiting for the receiver; 0: none waits.",
        ("stream",),
        lambda: [((each.name,), _behind_s(each, clock)) for each in outputs],
    )


def _behind_s(stream: Delivery, clock: Clock) -> float:
    since_us = stream.behind_since_us
    return 0.0 if since_us is None else max(0.0, (clock.wall_us() - since_us) / 1e6)


async def _report(child: RoleProcess, outputs: list[Delivery], clock: Clock) -> None:
    """Report the state; the role stays ready while an output waits for its receiver."""
    while True:
        waiting = [f"{each.name} waits: {each.problem}" for each in outputs if each.problem]
        letters = sum(each.letters for each in outputs)
        state = [f"{len(outputs)} outputs", *waiting]
        if letters:
            state.append(f"{letters} dead letters")
        child.report(
            "; ".join(state),
            ready=True,
            behind_s=round(max((_behind_s(each, clock) for each in outputs), default=0.0), 1),
            dead_letters=letters,
        )
        await asyncio.sleep(_REPORT_EVERY_S)
