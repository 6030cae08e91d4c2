"""A route that builds its validators when it is first used.

Building those of all routes takes a second at each start, and most processes use only a few.
"""

import threading
from collections.abc import Callable
from functools import partial
from typing import Any

from fastapi.routing import APIRoute
from starlette.routing import Match, compile_path
from starlette.types import Scope
from typing_extensions import override

_building = threading.RLock()
"""The OpenAPI document is made in a thread, while requests arrive."""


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
