"""All routes of the API, from their declarations, for generated documents and clients."""

import importlib
import inspect
import pkgutil
from functools import cache

from fastapi import FastAPI

from kilocam.api import Catalogue, endpoints
from kilocam.api.app import build_routes
from kilocam.api.catalogue import EndpointSet


@cache
def describe_api() -> tuple[FastAPI, Catalogue]:
    catalogue = Catalogue()
    for module in pkgutil.walk_packages(endpoints.__path__, f"{endpoints.__name__}."):
        for _, kind in inspect.getmembers(importlib.import_module(module.name), inspect.isclass):
            if issubclass(kind, EndpointSet) and kind.__module__ == module.name:
                for endpoint in kind.declared():
                    catalogue.add(endpoint)
    return build_routes([*catalogue]), catalogue
