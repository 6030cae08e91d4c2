"""Lets a task read some tables through views, whichever statement it runs.

The views are common table expressions with the names of the tables. Unlike a policy of row
security, they can change columns, and they leave the plans of all other readers as they are.
"""

from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from kilocam.core.database.transaction import Transaction


class TableViews(Protocol):
    """Views that take the place of some tables."""

    async def rewrite(
        self, transaction: Transaction, sql: str, args: tuple[object, ...]
    ) -> tuple[str, tuple[object, ...]]:
        """The statement and the arguments to run in place of these."""

    async def cache_key(self, transaction: Transaction) -> Hashable:
        """Equal for views that show the same; empty if they hide nothing."""


_views = ContextVar[TableViews | None]("table views", default=None)


@contextmanager
def reading_through(views: TableViews | None) -> Iterator[None]:
    """Use these views during the block, and in the tasks that it starts. None: the tables."""
    with _views.set(views):
        yield


async def views_key(transaction: Transaction) -> Hashable:
    """Belongs in the key of each cache of what was read through the present views."""
    views = _views.get()
    return () if views is None else await views.cache_key(transaction)


def current_views() -> TableViews | None:
    """The views of the surrounding `reading_through`."""
    return _views.get()
