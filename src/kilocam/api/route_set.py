"""Routes that exist before their services do, so that the API can be described without any."""

import inspect
from collections.abc import Awaitable, Callable
from functools import wraps
from typing import Any, Self

from fastapi import FastAPI

_Handler = Callable[..., Awaitable[Any]]  # `Any`: FastAPI reads the real types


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
