"""All routes of the API without anything behind them, for generated documents and clients."""

import importlib
import inspect
import pkgutil
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import Mock

from fastapi import FastAPI

from kilocam.api import ApiServices, Catalogue, make_app
from kilocam.api import endpoints as operations
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_hook import EventHookRoutes
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.api.routes.operation_socket import OperationSocket
from kilocam.api.routes.share_links import ShareLinkRoutes
from kilocam.api.routes.talk_websocket import TalkWebSocket
from kilocam.api.routes.user_sign_in import UserSignInRoutes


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
    services = _empty(ApiServices, catalogue=catalogue, page=Path(__file__).with_name("none"))
    app = make_app(services)
    EventStreamRoutes(Mock(), Mock(), Mock(), Mock()).mount(app)
    AlertStreamRoute(Mock(), Mock(), Mock(), Mock()).mount(app)
    TalkWebSocket(Mock(), Mock(), Mock(), Mock()).mount(app)
    EventHookRoutes(Mock(), catalogue, Mock(), Mock(), Mock()).mount(app)
    OperationSocket(catalogue, Mock(), Mock()).mount(app)
    for routes in (UserSignInRoutes, ShareLinkRoutes):
        _empty(routes, identity=services.identity).mount(app)
    return app, catalogue


def _empty(kind: Any, **given: object) -> Any:
    return kind(**{name: Mock() for name in kind.__dataclass_fields__} | given)
