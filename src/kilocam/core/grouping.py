"""Lists of values by their key."""

from collections import defaultdict
from collections.abc import Iterable


def group_values[Key, Value](pairs: Iterable[tuple[Key, Value]]) -> defaultdict[Key, list[Value]]:
    """The values of each key, in their order. Unlike `itertools.groupby`, it needs no sorting."""
    groups = defaultdict[Key, list[Value]](list)
    for key, value in pairs:
        groups[key].append(value)
    return groups
