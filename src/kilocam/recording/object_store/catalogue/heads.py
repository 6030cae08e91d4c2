"""Fetches and caches the heads of pages."""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from kilocam.core.background import start_in_thread
from kilocam.core.cache import Cache
from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.catalogue.format import (
    Identity,
    PageHead,
    PageRef,
    StoredFile,
    unpack_head,
)
from kilocam.recording.object_store.errors import CatalogueError, ObjectMissing, ObjectStoreError

_CACHE_BYTES = 96 << 20
_PARALLEL = 16


class PageHeads:
    """The heads of pages; for several threads. Methods raise `ObjectStoreError`."""

    def __init__(self, bucket: Bucket) -> None:
        self._bucket = bucket
        self._cache = Cache[str, PageHead](_CACHE_BYTES)

    def cached(self, page: PageRef) -> PageHead | None:
        """A head, if that takes no request."""
        return self._cache.get(page.key)

    def remember(self, page: PageRef, head: PageHead) -> PageHead:
        """Cache a head."""
        per_file = 1000 + len(head.cameras)
        size = sum(map(len, head.outlines)) + 250 * len(head.cameras) + per_file * len(head.files)
        return self._cache.put(page.key, head, size=size)

    def get(self, page: PageRef) -> PageHead:
        """The head of a page."""
        head = self.cached(page)
        if head is None:
            data = self._bucket.get_range(page.key, 0, page.head_length)
            head = self.remember(page, unpack_head(data, page.key))
        return head

    def each(self, pages: Sequence[PageRef]) -> Iterator[PageHead | ObjectStoreError]:
        """The heads of pages in order, fetched in parallel; an error for a lost or damaged one."""
        for start in range(0, len(pages), _PARALLEL):
            batch = [
                self.cached(page) or start_in_thread(partial(self.get, page), "store-page")
                for page in pages[start : start + _PARALLEL]
            ]
            for item in batch:
                try:
                    yield item if isinstance(item, PageHead) else item.result()
                except (ObjectMissing, CatalogueError) as error:
                    yield error

    def find(self, pages: Iterable[PageRef], identity: Identity) -> list[StoredFile]:
        """The versions and tails of a file."""
        heads = (self.get(page) for page in pages if page.may_have(identity))
        return [file for head in heads for file in head.files if file.identity == identity]
