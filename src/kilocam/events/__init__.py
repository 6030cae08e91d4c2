"""Events: stored in Postgres and searched.

Owns: windows with their outcome and counts, events and contributions, checkpoints of partitions,
rules and their hits, search, the order of changes, daily partitions.
Never does: HTTP, decoding footage, object detection.
Start reading at: `store/window_writer.py` and `contributions.py` (writing), then
`search/event_queries.py` (reading).

On top of that, `visibility` decides what a caller may see, and `reports` makes Review and charts.
`visual_search` compares pictures, `cases` keeps evidence, and `retention` deletes and erases.
`kinds` has the types that analysis shares with this package.

The public names are listed in `exports.py` and loaded on first use, so that a worker process can
import a part of this package without the database.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kilocam.events.exports import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        return getattr(import_module("kilocam.events.exports"), name)
