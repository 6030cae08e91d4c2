"""Lets a task read some tables through views, whichever statement it runs.

The views are common table expressions with the names of the tables. Unlike a policy of row
security, they can change columns, and they leave the plans of all other readers as they are.
"""

from collections.abc import Iterator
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


_views = ContextVar[TableViews | None]("table views", default=None)


@contextmanager
def reading_through(views: TableViews | None) -> Iterator[None]:
    """Use these views during the block, and in the tasks that it starts. None: the tables."""
    with _views.set(views):
        yield


def current_views() -> TableViews | None:
    """The views of the surrounding `reading_through`."""
    return _views.get()
