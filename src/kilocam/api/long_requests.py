"""The HTTP side of long calls: `Prefer: respond-async` (RFC 7240) and `Idempotency-Key`."""

import json
import re
from copy import deepcopy
from dataclasses import replace
from functools import cache
from typing import Annotated, Any

from blake3 import blake3
from pydantic import BaseModel, Field
from pydantic_core import to_jsonable_python
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from kilocam.fleet.access import Caller

IdempotencyKey = Annotated[
    str | None,
    Field(
        alias="Idempotency-Key",
        min_length=1,
        max_length=200,
        description="A second request with the same key returns the same operation.",
    ),
]
_RESPOND_ASYNC = re.compile(r"(^|,)\s*respond-async\s*($|[,;=])", re.IGNORECASE)


class StatusResponse(JSONResponse):
    """States of operations. The same paths give their other answers as `application/json`."""

    media_type = "application/vnd.kilocam.operation+json"


def status_content(model: type[BaseModel]) -> dict[str, Any]:
    """OpenAPI description of a `StatusResponse`."""
    return {StatusResponse.media_type: {"schema": deepcopy(_status_schema(model))}}


@cache
def _status_schema(model: type[BaseModel]) -> dict[str, Any]:
    schema = model.model_json_schema(ref_template="#/components/schemas/{model}")
    schema.pop("$defs", None)
    return schema


class LongHeaders(BaseModel):
    """The headers of each long call."""

    prefer: Annotated[
        list[str] | None,
        Field(alias="Prefer", description="`respond-async`: answer 202 at once with an operation."),
    ] = None
    idempotency_key: IdempotencyKey = None


def prefers_async(prefer: list[str] | None) -> bool:
    """Whether one of the `Prefer` headers asks for 202."""
    return any(map(_RESPOND_ASYNC.search, prefer or ()))


def with_key(caller: Caller, key: str, name: str, given: BaseModel, file: bytes) -> Caller:
    """The caller with its own form of the key, and the hash of the request.

    The key itself is not stored. It salts the hash, since a file may hold passwords.
    """
    values = to_jsonable_python({field: value for field, value in given if field != "body"})
    request = json.dumps([key, name, values], sort_keys=True).encode() + file
    own = json.dumps([caller.principal.tenant, caller.actor, key]).encode()
    return replace(caller, key=blake3(own).hexdigest(), fingerprint=blake3(request).hexdigest())


def accepted_response(request: Request, status: BaseModel) -> Response:
    """202 with the address of the operation."""
    body, tenant = status.model_dump(mode="json"), request.query_params.get("tenant")
    location = f"/v1/operations/{body['id']}" + (f"?tenant={tenant}" if tenant else "")
    return StatusResponse(body, 202, {"Location": location})
