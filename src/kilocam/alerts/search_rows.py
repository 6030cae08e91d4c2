"""How a saved search is stored in the table `saved_search`."""

from dataclasses import dataclass, replace
from typing import Literal

from pydantic import TypeAdapter

from kilocam.alerts.condition import CONDITION_VERSION
from kilocam.alerts.match import Watch
from kilocam.alerts.released_searches import (
    ReleasedSearch,
    from_released,
    released_part,
    to_released,
)
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.watch_cache import Json, parse_condition
from kilocam.events.errors import InvalidEventRequest

Origin = Literal["local", "central", "rule"]
"""A user of this server; the central server of this region; a rule with a description."""
_PREFIXES: dict[Origin, str] = {"local": "", "central": "\x1e", "rule": "\x1frule/"}
"""They keep equal names of several origins apart. The database derives `origin` from them."""
_NO_TEXT = r"\m\M"
_RELEASED = TypeAdapter(ReleasedSearch)


@dataclass(frozen=True, eq=False, kw_only=True)
class SearchWatch(Watch):
    """A stored search; `name` is its key in the tables."""

    origin: Origin
    search: SavedSearch


def search_key(origin: Origin, name: str) -> str:
    """The name in the tables; raises `InvalidEventRequest`."""
    if name.startswith((_PREFIXES["central"], _PREFIXES["rule"])):
        raise InvalidEventRequest("the name begins with a control character: leave it out")
    return _PREFIXES[origin] + name


def search_columns(search: SavedSearch) -> list[object]:
    """The values for the query `save`, after tenant and key.

    A server of an earlier release reads only its own columns. If they cannot hold the condition,
    they get a phrase that no text has, so that the server does not fire on half of it.
    """
    old = to_released(search) or replace(released_part(search), patterns=(_NO_TEXT,), plate_keys=())
    condition = search.condition.model_dump(mode="json", exclude_defaults=True)
    return [
        search.query,
        list(old.cameras),
        list(old.labels),
        old.words,
        list(old.patterns),
        list(old.zones),
        list(old.plate_keys),
        old.hours and old.hours.model_dump(mode="json"),
        old.timezone,
        old.min_seconds,
        old.description,
        {"version": CONDITION_VERSION, **condition},
    ]


def parse_search(row: Json) -> SearchWatch:
    """Read a row of the query `saved`."""
    name = row["name"].removeprefix(_PREFIXES[row["origin"]])
    if stored := row["condition"]:
        condition = parse_condition(stored)
    else:
        condition = from_released(_RELEASED.validate_python({**row, **row["released"]})).condition
    search = SavedSearch(
        name=name, query=row["query"], condition=condition, created_us=row["created_us"]
    )
    return SearchWatch(
        name=row["name"],
        title=name,
        condition=condition,
        since_us=search.created_us,
        since_change=row["since"],
        origin=row["origin"],
        search=search,
    )
