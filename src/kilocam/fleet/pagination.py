"""Pages of lists. Queries read one row more than the limit, to see whether more follow."""

from collections.abc import Awaitable, Callable, Sequence

from kilocam.fleet.errors import InvalidFleetRequest
from kilocam.fleet.types import ListPage

_MAX_LIMIT = 500


def check_limit(limit: int) -> int:
    """Return `limit` if it is valid.

    Raises:
        InvalidFleetRequest: it is not 1 to 500.
    """
    if not 1 <= limit <= _MAX_LIMIT:
        raise InvalidFleetRequest(f"limit {limit} is not valid: ask for 1 to {_MAX_LIMIT}")
    return limit


def make_page[Item](
    items: Sequence[Item], limit: int, cursor_of: Callable[[Item], str]
) -> ListPage[Item]:
    """The page of `items`, which has one item more than `limit` if another page follows."""
    more = len(items) > limit
    shown = tuple(items[:limit])
    return ListPage(items=shown, next_cursor=cursor_of(shown[-1]) if more else None)


async def read_all_pages[Item](read: Callable[..., Awaitable[ListPage[Item]]]) -> list[Item]:
    """The items of all pages; `read` takes `cursor` and `limit`."""
    page = await read(cursor=None, limit=500)
    items = list(page.items)
    while page.next_cursor is not None:
        page = await read(cursor=page.next_cursor, limit=500)
        items += page.items
    return items
