"""Imports video files through the API; `http` has its address and an administrator's token."""

from pathlib import Path
from typing import Any

import httpx

_TIMEOUT_S = 600


def upload_video(http: httpx.Client, path: Path, name: str = "") -> dict[str, Any]:
    """Upload a file; returns its description."""
    with path.open("rb") as file:
        named = {"name": name or path.name}
        return _checked(http.post("/v1/uploads", params=named, content=file, timeout=_TIMEOUT_S))


def import_video(
    http: httpx.Client, path: Path, camera: str, start: str, *, waits: bool = True
) -> dict[str, Any]:
    """Import a file; returns the result, or without `waits` the state of the operation."""
    files = [{"upload": upload_video(http, path)["id"], "start": start}]
    headers = {} if waits else {"Prefer": "respond-async"}
    url = f"/v1/cameras/{camera}/imports"
    return _checked(http.post(url, json={"files": files}, headers=headers, timeout=_TIMEOUT_S))


def _checked(answer: httpx.Response) -> dict[str, Any]:
    assert answer.is_success, answer.text
    found: dict[str, Any] = answer.json()
    return found
