"""Routes that need no service to be built, and no validator until they are used.

So the API can be described without a database. Building all validators would take a second at each
start, and most processes use only a few.
"""

import inspect
import threading
from collections.abc import Awaitable, Callable
from functools import partial, wraps
from typing import Any, Self, override

from fastapi import FastAPI
from fastapi.routing import APIRoute
from starlette.routing import Match, compile_path
from starlette.types import Scope

_Handler = Callable[..., Awaitable[Any]]  # `Any`: FastAPI reads the real types
_building = threading.RLock()
"""The OpenAPI document is made in a thread, while requests arrive."""


class RouteSet:
    """The class adds routes to an application. An object of it has the services, and answers."""

    @classmethod
    def handler(cls, app: FastAPI, method: _Handler) -> _Handler:
        """The function for a route; it calls a method on the object that serves `app`."""

        @wraps(method)
        async def handle(*arguments: object, **named: object) -> object:
            return await method(cls.serving(app), *arguments, **named)

        signature = inspect.signature(method)
        _self, *parameters = signature.parameters.values()
        vars(handle)["__signature__"] = signature.replace(parameters=parameters)
        return handle

    @classmethod
    def serving(cls, app: FastAPI) -> Self:
        """The object that answers for this class."""
        found: Self = getattr(app.state, cls.__name__)
        return found

    def serve(self, app: FastAPI) -> None:
        """Answer the routes of its class from now on."""
        setattr(app.state, type(self).__name__, self)


class EndpointFactory(partial[Callable[..., Any]]):
    """Stands for an endpoint whose signature takes time to make, and returns it."""


class LazyRoute(APIRoute):
    """Knows at once what the router needs for matching. Any other attribute completes it."""

    def __init__(self, path: str, endpoint: Callable[..., Any], **options: Any) -> None:
        self.path, self._endpoint = path, endpoint
        self.methods = set(options["methods"] or ["GET"])
        self.path_regex, self.path_format, self.param_convertors = compile_path(path)
        self._start = path.partition("{")[0]
        self._options: dict[str, Any] | None = options

    @override
    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        """Each request is offered to hundreds of routes; most are told apart by their start."""
        return super().matches(scope) if self._start in scope["path"] else (Match.NONE, {})

    def __getattr__(self, name: str) -> Any:
        with _building:
            if options := self._options:
                given = self._endpoint
                endpoint = given() if isinstance(given, EndpointFactory) else given
                vars(self).update(vars(APIRoute(self.path, endpoint, **options)))
                self._options = None
        return object.__getattribute__(self, name)
