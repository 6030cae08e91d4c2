"""Deletes many rows in short transactions.

Readers of event changes wait for the oldest write transaction of the whole server. So one long
delete would hold up the live events of all tenants.
"""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from kilocam.core.database.transaction import Transaction

BATCH_ROWS = 2000
BATCH_BLOBS = 16
"""For rows of about a megabyte."""


async def delete_in_batches(
    begin: Callable[[], AbstractAsyncContextManager[Transaction]],
    sql: str,
    *args: object,
    rows: int = BATCH_ROWS,
) -> None:
    """Repeat `sql` until it finds no more rows; it gets `rows` as its last parameter, the limit."""
    while True:
        async with begin() as transaction:
            if await transaction.execute(sql, *args, rows) < rows:
                return
