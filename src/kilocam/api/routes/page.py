"""The files of the web UI."""

import asyncio
from pathlib import Path
from typing import override

from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.staticfiles import StaticFiles
from starlette.types import Scope

from kilocam.api.proxies import BASE_PATH, INGRESS_PATH
from kilocam.fleet.access import Problem

_CACHE_FOREVER = "public, max-age=31536000, immutable"


class _Assets(StaticFiles):
    """Files of the page; their names contain a hash of their content."""

    @override
    async def get_response(self, path: str, scope: Scope) -> Response:
        response = await super().get_response(path, scope)
        response.headers["Cache-Control"] = _CACHE_FOREVER
        response.headers["Service-Worker-Allowed"] = "/"
        return response


def mount_page(app: FastAPI, page: Path) -> None:
    """Serve the page without sign-in; other unknown paths give a 404 problem."""

    @app.get("/", include_in_schema=False)
    async def index(request: Request) -> Response:
        file = page / "index.html"
        if not file.is_file():
            raise Problem(404, "not-found", "the page is not built; reinstall Kilocam")
        html, base = await asyncio.to_thread(file.read_text), request.scope.get(BASE_PATH, "")
        if base:  # all addresses in the page are relative to it
            html = html.replace("<head>", f'<head><base href="{base}/" />')
        # Home Assistant shows the page in a frame of its own origin.
        framing = "self" if INGRESS_PATH.fullmatch(base) else "none"
        return HTMLResponse(html, headers=_page_headers(framing))

    if (page / "assets").is_dir():
        app.mount("/assets", _Assets(directory=page / "assets"), name="assets")


def _page_headers(framing: str) -> dict[str, str]:
    return {
        # The page loads nothing from other servers; media sources need blob: URLs.
        "Content-Security-Policy": (
            "default-src 'self'; media-src 'self' blob:; worker-src 'self' blob:; img-src 'self' "
            f"blob: data:; style-src 'self' 'unsafe-inline'; frame-ancestors '{framing}'"
        ),
        "Cache-Control": "no-cache",
        "Permissions-Policy": "microphone=(self), camera=()",
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
    }
