"""How a saved search is stored in the table `saved_search`."""

from dataclasses import dataclass
from typing import Literal

from pydantic import TypeAdapter

from kilocam.alerts.condition import CONDITION_VERSION, Condition
from kilocam.alerts.match import Watch
from kilocam.alerts.search_columns import SearchColumns, condition_of_columns
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.watch_cache import Json, parse_condition
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import labels_of_class

Origin = Literal["local", "central", "rule"]
"""Who made a saved search: a user of this server, this region's central server, or a notification
rule with a description."""
_PREFIXES: dict[Origin, str] = {"local": "", "central": "\x1e", "rule": "\x1frule/"}
"""Prefixes of stored names, which keep equal names of different origins apart. The database derives
`origin` from them."""
_COLUMNS = TypeAdapter(SearchColumns)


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


def search_values(search: SavedSearch) -> list[object]:
    """The values for the query `save`, after tenant and key.

    Labels and description also have columns of their own, because other queries read them.
    """
    given = search.condition
    stored = {"version": CONDITION_VERSION, **given.model_dump(mode="json", exclude_defaults=True)}
    return [search.query, wanted_labels(given), given.description, stored]


def wanted_labels(condition: Condition) -> list[str]:
    """The classes of a condition, with single labels in place of groups."""
    groups = ((e,) if e == CYCLIST else labels_of_class(e) for e in condition.wanted_classes)
    return list(dict.fromkeys(label for group in groups for label in group))


def parse_search(row: Json) -> SearchWatch:
    """Read a row of the query `saved`."""
    name = row["name"].removeprefix(_PREFIXES[row["origin"]])
    if stored := row["condition"]:
        condition = parse_condition(stored)
    else:
        condition = condition_of_columns(_COLUMNS.validate_python(row["columns"]))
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
