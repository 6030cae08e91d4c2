"""The columns of an event, as fragments for all queries that read or write whole events.

`columns.sql` has the fragments. One with `@name` or `@parameter` is repeated for each of the
`EventAttributes`, with commas between. An attribute is stored as text, with its words joined by
spaces.
"""

import re
from collections.abc import Mapping

from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS, VEHICLE, kind_of_label
from kilocam.events.kinds.event_attributes import ATTRIBUTES, UNSEARCHED_ATTRIBUTES, EventAttributes

_PLACEHOLDER = re.compile("@name|@parameter")
_FIRST_PARAMETER = 17
"""Number of the first attribute's SQL parameter; the attributes follow a contribution's other
columns."""


def load_event_queries(
    package: str = "kilocam.events", file: str = "queries.sql"
) -> Mapping[str, str]:
    """Like `load_queries`, with the fragments of `columns.sql`."""
    return load_queries(package, file, event_fragments)


def event_fragments() -> dict[str, str]:
    """The fragments of `columns.sql` by name."""
    fragments = load_queries("kilocam.events", "columns.sql")
    repeated = {
        name: _for_each_attribute(name, sql) if _PLACEHOLDER.search(sql) else sql
        for name, sql in fragments.items()
    }
    things = sorted(each for each in {*KIND_OF, VEHICLE} if kind_of_label(each) in THING_KINDS)
    return {
        **repeated,
        "parameter_after_attributes": f"${_FIRST_PARAMETER + len(ATTRIBUTES)}",
        "thing_classes": ", ".join(f"'{each}'" for each in things),
    }


def _for_each_attribute(fragment: str, sql: str) -> str:
    return ", ".join(
        sql.replace("@name", name).replace("@parameter", str(number))
        for number, name in enumerate(ATTRIBUTES, _FIRST_PARAMETER)
        if not (fragment.endswith("_words") and name in UNSEARCHED_ATTRIBUTES)
    )


def encode_attributes(source: EventAttributes) -> list[str]:
    """The attributes of an event or contribution as the texts that their columns store."""
    return [
        getattr(source, name) if kind is str else " ".join(getattr(source, name))
        for name, kind in ATTRIBUTES.items()
    ]
