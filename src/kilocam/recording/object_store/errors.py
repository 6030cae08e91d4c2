"""Errors of the object store.

KilocamError
└── ObjectStoreError        a request failed; the text has the store, the cause and the remedy
    ├── ObjectMissing       the store answers, but has no such object
    ├── ObjectChanged       another process has written the object since it was read
    └── CatalogueError      an object of the catalogue was written by a newer Kilocam, or:
        └── CatalogueDamaged    its bytes were changed
"""

from kilocam.core import KilocamError


class ObjectStoreError(KilocamError):
    """A request to the object store failed."""


class ObjectMissing(ObjectStoreError):
    """The store has no such object."""


class ObjectChanged(ObjectStoreError):
    """Another process has written the object since it was read."""


class CatalogueError(ObjectStoreError):
    """An object of the catalogue cannot be understood."""


class CatalogueDamaged(CatalogueError):
    """The bytes of an object of the catalogue were changed."""
