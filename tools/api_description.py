"""All routes of the API without anything behind them, for generated documents and clients."""

import importlib
import inspect
import pkgutil
from functools import cache
from unittest.mock import Mock

from fastapi import FastAPI

from kilocam.api import Catalogue
from kilocam.api import endpoints as operations
from kilocam.api.app import build_routes


@cache
def describe_api() -> tuple[FastAPI, Catalogue]:
    catalogue = Catalogue()
    for module in pkgutil.walk_packages(operations.__path__, f"{operations.__name__}."):
        for _, kind in inspect.getmembers(importlib.import_module(module.name), inspect.isclass):
            if (
                inspect.isfunction(getattr(kind, "register", None))
                and kind.__module__ == module.name
            ):
                hollow = type(kind.__name__, (kind,), {"__getattr__": lambda *_: Mock()})
                object.__new__(hollow).register(catalogue)
    return build_routes([*catalogue]), catalogue
