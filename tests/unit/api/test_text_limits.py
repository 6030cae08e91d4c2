"""Every text that the API takes has a length limit, which is checked first."""

import copy
import re

import httpx
import pytest
from tests.released.surface import flatten
from tools.api_description import describe_api

from kilocam.api.input_checks import parse_input
from kilocam.api.mcp_tools import _tool
from kilocam.api.openapi import openapi_document
from kilocam.api.text_limits import (
    MAX_LONG_TEXT_LENGTH,
    MAX_TEXT_LENGTH,
    add_text_limits,
    check_text_lengths,
)
from kilocam.fleet.access import Problem
from kilocam.fleet.camera_logins import mark_login


def texts(schema, root, seen=()):
    """For each text below a schema: its limit, and a function that puts a text in its place."""
    if name := schema.get("$ref"):
        target = root
        for part in name.split("/")[1:]:
            target = target[part]
        if name not in seen:
            yield from texts(target, root, (*seen, name))
        return
    choices = [each for key in ("anyOf", "oneOf", "allOf") for each in schema.get(key, ())]
    for each in choices:
        yield from texts(each, root, seen)
    is_free = not (choices or schema.keys() & {"enum", "const"} or schema.get("format") == "binary")
    if is_free and schema.get("type", "string") == "string":
        yield schema.get("maxLength"), lambda text: text
    inner = [(each, lambda v, n=n: {n: v}) for n, each in schema.get("properties", {}).items()]
    inner += [(each, lambda v: [v]) for each in schema.get("prefixItems", ())]
    if "items" in schema:
        inner.append((schema["items"], lambda v: [v]))
    if values := schema.get("additionalProperties"):
        inner.append(({} if values is True else values, lambda v: {"key": v}))
        yield schema.get("propertyNames", {}).get("maxLength"), lambda text: {text: 1}
    for each, wrap in inner:
        for limit, place in texts(each, root, seen):
            yield limit, lambda text, wrap=wrap, place=place: wrap(place(text))


def too_long(limit):
    """Smaller limits are left to pydantic."""
    return "x" * (max(limit, MAX_TEXT_LENGTH) + 1)


def requests_with_a_long_text(document):
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            plain = {"method": method, "url": re.sub(r"{\w+}", "a", path)}
            for each in operation.get("parameters", ()):
                for limit, _ in texts(each["schema"], document):
                    assert limit, (path, each["name"])
                    name, text = each["name"], too_long(limit)
                    if each["in"] == "path":
                        url = re.sub(r"{\w+}", "a", path.replace(f"{{{name}}}", text))
                        yield plain | {"url": url}
                    elif each["in"] == "header":
                        yield plain | {"headers": {name: text}}
                    elif limit < MAX_LONG_TEXT_LENGTH:  # the client sends no longer address
                        yield plain | {"params": {name: text}}
            for kind, body in operation.get("requestBody", {}).get("content", {}).items():
                for limit, place in texts(body["schema"], document):
                    assert limit, (path, place("here"))
                    if kind == "application/json":
                        yield plain | {"json": place(too_long(limit))}


@pytest.mark.asyncio
async def test_every_text_of_every_route_has_a_limit_that_is_enforced():
    app, _ = describe_api.__wrapped__()
    app.user_middleware.clear()  # nothing is behind them
    requests = list(requests_with_a_long_text(openapi_document(app)))
    assert len(requests) > 300
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://t") as client:
        for request in requests:
            answer = await client.request(**request)
            assert answer.status_code == 422, str(request)[:200]
            assert "at most" in answer.json()["detail"], str(request)[:200]
            assert len(answer.content) < 1000


def test_every_text_of_every_tool_has_a_limit_that_is_enforced():
    tools = [each for each in describe_api()[1] if each.tool]
    assert tools
    for operation in tools:
        schema = _tool(operation).input_schema
        for limit, place in texts(schema, schema):
            assert limit, (operation.name, place("here"))
            with pytest.raises(Problem, match="at most"):
                parse_input(operation.takes, place(too_long(limit)))


def test_schemas_of_tools_are_short_and_keep_every_field():
    tools = [each for each in describe_api()[1] if each.tool]
    short = [_tool(each).input_schema for each in tools]
    whole = [add_text_limits(each.takes.model_json_schema(by_alias=True)) for each in tools]
    assert [flatten(each, "") for each in short] == [flatten(each, "") for each in whole]
    assert len(str(short)) < 0.65 * len(str(whole))


def test_texts_up_to_a_larger_limit_pass():
    for operation in describe_api()[1]:
        if operation.name in ("tell_events", "add_passkey", "list_events"):
            schema = operation.takes.model_json_schema()
            limits = []
            for limit, place in texts(_tool(operation).input_schema, schema):
                check_text_lengths(place("x" * (limit or 1)), lambda s=schema: copy.deepcopy(s))
                limits.append(limit or 0)
            assert max(limits) > MAX_TEXT_LENGTH, operation.name


def test_a_login_is_compared_as_text_and_never_compiled(monkeypatch):
    compiled, compile_ = [], re._compile
    monkeypatch.setattr(re, "_compile", lambda p, flags: compiled.append(p) or compile_(p, flags))
    user = "a" * 5000
    url = f"rtsp://cam/user={user}_PWD=p%26q&usr={user}b"
    assert mark_login(url, user, "p&q") == f"rtsp://cam/user={{user}}_PWD={{password}}&usr={user}b"
    assert not any(user in str(each) for each in compiled)
