"""Checks a site's answer before it is passed on.

The answer reaches browsers that have a session of this server. So only listed headers pass, and the
media type is always that of this server's own endpoint.
"""

import json
import re
from collections.abc import Mapping
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.fleet.access import Problem
from kilocam.sites.calls.camera_ids import from_site
from kilocam.sites.calls.links import LinkedSite

SAFE_HEADERS = {"Cache-Control": "private, no-store", "X-Content-Type-Options": "nosniff"}
_PASSED_HEADERS = {
    "Kilocam-Taken": re.compile(r"[0-9TZ:.+-]{20,40}"),
    "Kilocam-Pause-Ms": re.compile(r"[0-9]{1,6}"),
    "Kilocam-Left-Out": re.compile(r"[ -~]{1,1000}"),
    "Cache-Control": re.compile(r"private, max-age=[0-9]{1,3}"),
    "Content-Disposition": re.compile(
        r'(inline|attachment); filename="[\w%+.~-]{0,600}\.(mp4|zip)"'
        r"(; filename\*=UTF-8''[\w%.~-]{1,1800}\.(mp4|zip))?",
        re.ASCII,
    ),
}


class _FieldError(BaseModel):
    field: str
    message: str


class _Gap(BaseModel):
    start: str
    end: str
    cause: str
    detail: str


class _SiteProblem(BaseModel):
    status: Annotated[int, Field(ge=402, le=599)]  # 401 would end the session at this server
    type: Annotated[str, Field(pattern=r"^urn:kilocam:problem:[a-z-]{1,40}$")]
    detail: str
    errors: list[_FieldError] | None = None
    gaps: list[_Gap] | None = None


def invalid_answer(site: LinkedSite) -> Problem:
    """The problem for an answer that is not passed on."""
    text = f"site {site.name} sent an answer that is not valid: upgrade the site"
    return Problem(502, "site", text)


def parse_problem(site: LinkedSite, body: bytes | str) -> Problem:
    """A site's problem as one of this server."""
    try:
        sent = _SiteProblem.model_validate_json(body, extra="ignore")
    except ValueError:
        return invalid_answer(site)
    facts = sent.model_dump(include={"errors", "gaps"}, exclude_none=True)
    detail = " ".join(sent.detail[:1000].split())
    if detail.startswith("there is nothing at /v1/"):  # this server has the endpoint
        detail = "its release is too old for this: upgrade it"
    return Problem(
        sent.status, sent.type.rpartition(":")[2], f"site {site.name}: {detail}", **facts
    )


def parse_answer[M: BaseModel](site: LinkedSite, body: bytes, model: type[M]) -> M:
    """A site's JSON with this server's camera ids, without the fields of later releases."""
    try:
        renamed = json.dumps(from_site(json.loads(body), site))
        return model.model_validate_json(renamed, extra="ignore")
    except ValueError, RecursionError:  # their text quotes the site's data
        raise invalid_answer(site) from None


def passed_headers(sent: Mapping[str, str]) -> dict[str, str]:
    """The headers for a site's picture or file; `sent` has names in lower case."""
    headers = SAFE_HEADERS | {"Vary": "Cookie, Authorization"}
    for name, form in _PASSED_HEADERS.items():
        if form.fullmatch(value := sent.get(name.lower(), "")):
            headers[name] = value
    return headers
