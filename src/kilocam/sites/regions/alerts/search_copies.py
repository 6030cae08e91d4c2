"""Stores and drops a region's copies of the central server's saved searches."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from pydantic_core import to_json

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch
from kilocam.core import KilocamError
from kilocam.events import EventsNotFound
from kilocam.fleet.access import Caller


async def store_copies(
    copies: SavedSearchStore, caller: Caller, wanted: Sequence[SavedSearch]
) -> None:
    """Have exactly these. A changed one keeps its alerts: its group may have got a camera."""
    present = {(e.name, e.query): e for e in await copies.list_searches(caller.tenant)}
    for key in present.keys() - {(each.name, each.query) for each in wanted}:
        with suppress(EventsNotFound):  # a parallel call has removed it
            await copies.delete(caller.tenant, present[key].name)
            caller.audit("remove_search", detail=_audited(present[key]))
    for search in wanted:
        if (before := present.get((search.name, search.query))) != search:
            await (copies.change if before else copies.add)(caller.tenant, search)
            caller.audit("save_search", detail=_audited(search))


async def drop_copies(searches: SavedSearchStore, tenant: str, delay_s: float = 60) -> None:
    """At the start of a server that is no region: nobody else could remove copies of before."""
    await asyncio.sleep(delay_s)  # the database may still be starting
    with suppress(KilocamError):  # the next start tries again
        await searches.of_central.replace_all(tenant, ())


def _audited(search: SavedSearch) -> str:
    return f"name={to_json(search.name).decode()} query={to_json(search.query).decode()}"
