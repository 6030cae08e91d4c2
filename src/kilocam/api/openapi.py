"""The OpenAPI document, completed for generated clients.

FastAPI describes operations, inputs and answers. This module adds authentication, the parameter
`tenant`, the length limits of text and the schema of problems.
"""

import asyncio
from collections.abc import Iterator
from typing import Any

from fastapi import FastAPI
from pydantic import BaseModel

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.problems import CONTENT_TYPE
from kilocam.api.text_limits import MAX_TEXT_LENGTH, add_text_limits

JsonObject = dict[str, Any]
"""`Any`: JSON."""
PROBLEM_RESPONSE: JsonObject = {
    "description": "A problem.",
    "content": {CONTENT_TYPE: {"schema": {"$ref": "#/components/schemas/Problem"}}},
}
_PROBLEM_SCHEMA: JsonObject = {
    "type": "object",
    "title": "Problem",
    "description": "RFC 9457 problem details; some kinds have more members, such as `gaps`.",
    "required": ["type", "title", "status", "detail"],
    "properties": {
        "type": {
            "type": "string", "format": "uri",
            "description": "urn:kilocam:problem:KIND; the kind is stable.",
        },
        "title": {"type": "string"},
        "status": {"type": "integer"},
        "detail": {"type": "string", "description": "One line for a person."},
        "errors": {
            "type": "array",
            "description": "Of input that was refused: each field with its message.",
            "items": {
                "type": "object",
                "required": ["field", "message"],
                "properties": {"field": {"type": "string"}, "message": {"type": "string"}},
            },
        },
    },
    "additionalProperties": True,
}  # fmt: skip
_SIGN_IN: JsonObject = {
    "token": {"type": "http", "scheme": "bearer", "description": "An API token."},
    "session": {
        "type": "apiKey", "in": "cookie", "name": SESSION_COOKIE, "description": "Of the page's "
        "sign-in.",
    },
}  # fmt: skip
_TENANT: JsonObject = {
    "name": "tenant",
    "in": "query",
    "required": False,
    "description": "The tenant to act in, for tokens of the installation; `default` if not given.",
    "schema": {"type": "string", "maxLength": MAX_TEXT_LENGTH},
}
OPEN_ENDPOINTS = frozenset({
    "alive", "serving", "ready", "sign_in", "sign_out", "get_media", "get_sign_in_options",
    "sign_in_by_password", "sign_in_by_passkey", "check_invitation", "accept_invitation",
    "open_share_link", "get_shared_clip", "export_shared_case", "check_media_link",
    "get_hook", "post_hook", "get_hook_with_password", "post_hook_with_password",
})  # fmt: skip
"""Endpoints without authentication, or with credentials in their input."""


def query_parameters(taken: type[BaseModel]) -> JsonObject:
    """The fields of a model as parameters of a route that reads its query itself."""
    schema = taken.model_json_schema()
    needed = schema.get("required", [])
    return {
        "parameters": [
            {"name": name, "in": "query", "required": name in needed, "schema": described}
            for name, described in schema.get("properties", {}).items()
        ]
    }


def openapi_document(app: FastAPI) -> JsonObject:
    """The whole document, built at the first call."""
    if app.openapi_schema is None:
        document = app.openapi()
        parts = document.setdefault("components", {})
        parts.setdefault("schemas", {})["Problem"] = _PROBLEM_SCHEMA
        parts["securitySchemes"] = _SIGN_IN
        document["security"] = [{name: []} for name in _SIGN_IN]
        for operation in _operations(document):
            if operation["operationId"] in OPEN_ENDPOINTS:
                operation["security"] = []
            else:
                operation.setdefault("parameters", []).append(_TENANT)
            bodies = operation.get("requestBody", {}).get("content", {}).values()
            for each in (*operation.get("parameters", ()), *bodies):
                add_text_limits(each["schema"], document)
    return app.openapi_schema or {}


class OpenApiDocument:
    """The document of an application. It is built in a thread, as that takes a second."""

    def __init__(self, app: FastAPI) -> None:
        self._app = app
        self._lock = asyncio.Lock()

    async def get(self) -> JsonObject:
        """The whole document."""
        async with self._lock:
            return await asyncio.to_thread(openapi_document, self._app)


def _operations(document: JsonObject) -> Iterator[JsonObject]:
    for methods in document["paths"].values():
        yield from methods.values()
