"""Requests through proxies: the client's address, a base path, and Home Assistant's ingress.

Routes know no base path. It is removed from each request here, and added to the headers of each
answer. Paths in JSON stay relative to the server's address, which includes the base path.
"""

import os
import re

from starlette.datastructures import MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware

from kilocam.core.settings.http import HttpSettings
from kilocam.fleet.accounts import IngressVisitor

BASE_PATH = "app_root_path"
"""A key of the ASGI scope. `Request.base_url` reads it; routing reads only `root_path`."""
INGRESS_USER = "kilocam.ingress_user"
"""The scope's key for an `IngressVisitor`; only requests from `http.ingress_proxy` have it."""
INGRESS_PATH = re.compile(r"/api/hassio_ingress/[\w-]{1,128}", re.ASCII)
_HOME_ADMINISTRATORS = "system-admin"
"""The group of Home Assistant's administrators and of its owner."""
_PLACES_OF_BASE_PATH = {
    b"location": re.compile(rb"^(?=/(?!/))"),
    b"service-worker-allowed": re.compile(rb"^"),
    b"set-cookie": re.compile(rb"(?<=; Path=)"),
}


class ProxyMiddleware:
    """The outermost ASGI middleware. It includes uvicorn's, which hides the peer's address."""

    def __init__(self, app: ASGIApp, settings: HttpSettings) -> None:
        self._settings = settings
        others = [*settings.trusted_proxies, *filter(None, [settings.ingress_proxy])]
        trusted = ",".join(["127.0.0.1", "::1", *others])
        self._app = ProxyHeadersMiddleware(
            app,  # type: ignore[arg-type]  # uvicorn has its own types for ASGI
            trusted if others else os.environ.get("FORWARDED_ALLOW_IPS", trusted),
        )

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on."""
        base = b"" if scope["type"] == "lifespan" else self._prepare(scope).encode()

        async def send_with_base(message: Message) -> None:
            if base and "headers" in message:
                headers = [_add_base(base, *each) for each in message["headers"]]
                message = {**message, "headers": headers}
            await send(message)

        await self._app(scope, receive, send_with_base)  # type: ignore[arg-type]  # as above

    def _prepare(self, scope: Scope) -> str:
        """Change the scope for the routes, and return the base path, which needs no escaping."""
        peer, headers = (scope.get("client") or [None])[0], MutableHeaders(scope=scope)
        base = ",".join(headers.getlist("x-ingress-path"))
        if not (INGRESS_PATH.fullmatch(base) and peer in self._app.trusted_hosts):
            base = self._settings.base_path
            if base and f"{scope['path']}/".startswith(f"{base}/"):
                scope["path"] = scope["path"].removeprefix(base) or "/"
        if peer and peer == self._settings.ingress_proxy:
            _read_ingress_user(scope, headers)
        if base:
            scope[BASE_PATH] = base
            # A Kilocam at the root of this host has cookies of the same names. Browsers send those
            # with the longest path first (RFC 6265 section 5.4), but Starlette takes the last.
            headers["cookie"] = ";".join(";".join(headers.getlist("cookie")).split(";")[::-1])
        return base


def _read_ingress_user(scope: Scope, headers: MutableHeaders) -> None:
    # A second header is the browser's: the Supervisor removes it only in its own spelling.
    id_ = ",".join(headers.getlist("x-remote-user-id"))
    if re.fullmatch(r"[\w-]{1,100}", id_, re.ASCII):
        name = headers.get("x-remote-user-display-name") or headers.get("x-remote-user-name", "")
        lists = headers.getlist("x-remote-user-groups")
        groups = lists[0].split(",") if len(lists) == 1 else []
        scope[INGRESS_USER] = IngressVisitor(
            id_,
            name.encode("latin-1").decode(errors="replace"),
            administers_home=_HOME_ADMINISTRATORS in map(str.strip, groups),
        )
    # The Supervisor adds the address of Home Assistant, which has added that of the browser.
    headers["x-forwarded-for"] = headers.get("x-forwarded-for", "").rsplit(",", 1)[0]


def _add_base(base: bytes, name: bytes, value: bytes) -> tuple[bytes, bytes]:
    place = _PLACES_OF_BASE_PATH.get(name)
    return name, place.sub(base, value) if place else value
