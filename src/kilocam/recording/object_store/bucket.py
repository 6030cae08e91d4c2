"""What Kilocam needs of a store: `s3_bucket.py` and `folder_bucket.py` provide it."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from kilocam.core.types.store_url import StoreUrl

TRIAL_FOLDER = "check"


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectInfo:
    """An object in a listing."""

    key: str
    size: int
    etag: str


class Bucket(ABC):
    """The objects in `storage.cold`. Calls block, up to a deadline; threads can share it.

    All methods raise `ObjectStoreError`; `ObjectMissing` only if the store itself is there.
    """

    url: StoreUrl | Path

    @abstractmethod
    def put(self, key: str, data: bytes | memoryview) -> str:
        """Store an object; afterwards the store has these bytes or none.

        Returns the id of its version; empty if the store names none.
        """

    def has_object(self, key: str, data: bytes | memoryview) -> bool:
        """Whether an object exists with exactly these bytes."""
        return self.size(key) == len(data) and self.get(key) == bytes(data)

    @abstractmethod
    def replace(self, key: str, data: bytes, etag: str | None) -> str:
        """Store an object if it still has `etag`, or with None if it is new; returns the new tag.

        A store without conditional requests stores it in any case.

        Raises:
            ObjectChanged: another process has written it.
        """

    def get(self, key: str) -> bytes:
        """A whole object."""
        return self.get_tagged(key)[0]

    @abstractmethod
    def get_tagged(self, key: str, version: str = "") -> tuple[bytes, str]:
        """A whole object, by default its newest version, and its tag for `replace`."""

    def get_range(self, key: str, start: int, end: int) -> bytes:
        """The bytes [start, end) of an object."""
        return self.get_ranges(key, [(start, end)])[0]

    @abstractmethod
    def get_ranges(self, key: str, ranges: Sequence[tuple[int, int]]) -> list[bytes]:
        """Several ranges of an object."""

    @abstractmethod
    def size(self, key: str) -> int | None:
        """The size of an object; None if there is none."""

    @abstractmethod
    def delete(self, keys: Sequence[str]) -> None:
        """Delete objects; those that do not exist are no error."""

    def free_bytes(self) -> int | None:
        """The room for further objects; None if the store does not tell."""
        return None

    @abstractmethod
    def folders(self, prefix: str) -> set[str]:
        """The names of the folders in a folder; some stores also name empty ones."""

    @abstractmethod
    def list(self, prefix: str, after: str | None = None) -> list[ObjectInfo]:
        """The objects in a folder and below it; with `after`, those with a later key."""
