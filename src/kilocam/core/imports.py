"""Imports the code of a command or role at the start of its process."""

import gc
import importlib
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import ModuleType


def import_program(name: str) -> ModuleType:
    """Import a module that stays until the process ends.

    Garbage collection finds nothing in new modules, but searching them during the import and again
    at the exit takes a third of a short process's time.
    """
    gc.disable()
    try:
        return importlib.import_module(name)
    finally:
        gc.freeze()
        gc.enable()


class _DeferredModule(ModuleType):
    """Imports the real module when one of its attributes is needed."""

    def __getattr__(self, attribute: str) -> object:
        if sys.modules.get(self.__name__) is self:
            del sys.modules[self.__name__]
        return getattr(importlib.import_module(self.__name__), attribute)


@contextmanager
def deferred_import(name: str) -> Iterator[None]:
    """Code that imports this package inside the block loads it only when it uses it."""
    deferred = _DeferredModule(name)
    sys.modules.setdefault(name, deferred)
    try:
        yield
    finally:
        if sys.modules.get(name) is deferred:
            del sys.modules[name]
