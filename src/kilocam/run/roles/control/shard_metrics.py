"""Metrics of the database shards."""

import asyncio

from kilocam.core.database import ControlDatabase
from kilocam.core.tasks import supervise
from kilocam.run.supervisor.role_process import RoleProcess

_SURVEY_EVERY_S = 60.0
"""Postgres reads the size of each of its files for a survey."""


async def measure_shards(child: RoleProcess, control: ControlDatabase) -> None:
    """Survey the shards until cancelled. The figures of one that is away stay as they were."""
    metrics = child.metrics("shard")
    up = metrics.gauge("up", "1 if the shard answers and has the right tables.", ("shard",))
    size = metrics.gauge("size_bytes", "Size of the shard's database.", ("shard",))
    limit = metrics.gauge("max_bytes", "The shard's `max_bytes`, if it is set.", ("shard",))
    tenants = metrics.gauge("tenants", "Tenants on the shard.", ("shard",))

    async def measure() -> None:
        while True:
            for state in (states := await control.survey()):
                up.labels(state.name).set(not state.problem)
                if state.is_reachable:
                    size.labels(state.name).set(state.size_bytes)
                if state.max_bytes:
                    limit.labels(state.name).set(state.max_bytes)
                if not states[0].problem:
                    tenants.labels(state.name).set(state.tenant_count)
            await asyncio.sleep(_SURVEY_EVERY_S)

    await supervise("measuring the shards", measure)
