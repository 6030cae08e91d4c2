"""Keeps change numbers increasing when the database moves to another server.

Outputs, saved searches, sites and API clients continue from a change number. The numbers come from
the server's transaction ids, which start again on another server.
"""

import logging

from kilocam.core import RetryDelay
from kilocam.core.database import ControlDatabase
from kilocam.events.columns import load_event_queries

_SQL = load_event_queries()

_log = logging.getLogger(__name__)


async def follow_failovers(control: ControlDatabase) -> None:
    """Keep change numbers increasing after a database failover; checks each second until cancelled.

    A promoted standby reuses the numbers of the transactions that it had not received.
    """
    retry = RetryDelay(_log, "watching for a database failover", first_s=1, longest_s=1)
    await retry.repeat(lambda: continue_change_numbers(control), every_s=1)


async def continue_change_numbers(control: ControlDatabase, *, restored: bool = False) -> None:
    """Make new changes come after all earlier ones, in every schema.

    A move to another server is detected automatically. Set `restored` after restoring a copy of
    this server's files.

    """
    for place in await control.schema_locations():
        async with control.all_tenants(place) as transaction:
            moved = await transaction.fetchval(_SQL["follow_server"], restored)
        if moved:
            _log.warning(
                "the database was restored or moved to another server: outputs, alerts and site "
                "reports continue with new events only"
            )
