"""Turns errors into problem details, which have one shape on every path."""

import logging
import re
from collections.abc import Mapping, Sequence
from typing import Any

from fastapi import FastAPI, Request
from fastapi.exceptions import RequestValidationError
from starlette.exceptions import HTTPException
from starlette.responses import JSONResponse, Response
from starlette.routing import Match

from kilocam.core import ConfigError, KilocamError, format_time, redact_url_paths, validator_message
from kilocam.fleet import InvalidField
from kilocam.fleet.access import Problem, unauthenticated_problem
from kilocam.recording.log.file_names import DISK_FULL_ERRNOS
from kilocam.recording.playback import NoFootage

log = logging.getLogger(__name__)

CONTENT_TYPE = "application/problem+json"
_PYDANTIC_PREFIX = re.compile(r"^(?:Tuple|List|Value) (?=should )")
_KINDS = {400: "bad-request", 404: "not-found", 405: "method-not-allowed", 413: "too-large"}


def problem_response(problem: Problem) -> Response:
    """The problem as an HTTP answer."""
    return JSONResponse(problem.body(), problem.status, problem.headers, CONTENT_TYPE)


class ProblemTranslator:
    """Translates errors of other packages to problems.

    Args:
        known: status and kind of errors; the most specific class wins.
    """

    def __init__(self, known: Mapping[type[KilocamError], tuple[int, str]]) -> None:
        self._known = dict(known)

    def problem(self, error: Exception) -> Problem:
        """The problem for an error. Unexpected errors are logged, and their text is not sent."""
        if isinstance(error, Problem):
            return error
        if isinstance(error, InvalidField):
            errors = [{"field": error.field, "message": str(error)}]
            return Problem(422, "invalid", str(error), errors=errors)
        if isinstance(error, NoFootage):  # the caller may be one who must not see addresses
            gap, text = error.gap, redact_url_paths(str(error))
            times = {"start": format_time(gap.start_us), "end": format_time(gap.end_us)}
            shown = times | {"cause": gap.cause, "detail": redact_url_paths(gap.detail)}
            return Problem(404, "no-footage", text, gaps=[shown])
        for base in type(error).__mro__:
            if base in self._known:
                status, kind = self._known[base]
                return _add_challenge(Problem(status, kind, str(error)))
        if isinstance(error, ConfigError):
            return Problem(422, "invalid", str(error))
        if isinstance(error, OSError) and error.errno in DISK_FULL_ERRNOS:
            log.warning("a request failed on a full disk: %s", error)
            text = "a disk of the server is full, so nothing was saved: free space there"
            return Problem(507, "disk-full", text)
        log.error("unhandled %s", type(error).__name__, exc_info=error)
        return Problem(500, "internal", "internal error; see the server's log")


def validation_problem(errors: Sequence[Mapping[str, Any]]) -> Problem:
    """422 for input that pydantic refused; each `loc` starts with its place, such as `query`."""
    explained = [_explained(error) for error in errors]
    where = explained[0]["field"] or errors[0]["loc"][0]
    return Problem(422, "invalid", f"{where}: {explained[0]['message']}", errors=explained)


def _explained(error: Mapping[str, Any]) -> dict[str, str]:
    """One error of pydantic, for the author of the request."""
    if error["type"] == "json_invalid":
        at, why = error["loc"][-1], error["ctx"]["error"]
        return {"field": "", "message": f"it is no JSON, from character {at} on: {why}"}
    message = _PYDANTIC_PREFIX.sub("", validator_message(error))
    field = ".".join(str(part) for part in error["loc"][1:])
    return {"field": field, "message": message.replace(" after validation", "")}


def _add_challenge(problem: Problem) -> Problem:
    return unauthenticated_problem(str(problem)) if problem.status == 401 else problem


def _allowed(request: Request) -> str:
    """All methods of a path (RFC 9110 section 10.2.1); the framework names those of one route."""
    methods: set[str] = set()
    for route in request.app.routes:
        if route.matches(request.scope)[0] is not Match.NONE:
            methods |= getattr(route, "methods", None) or set()
    return ", ".join(sorted(methods | ({"HEAD"} if "GET" in methods else set())))


def install_error_handlers(app: FastAPI, translator: ProblemTranslator) -> None:
    """Answer every error of `app` with problem details."""

    async def handle_error(_: Request, error: Exception) -> Response:
        return problem_response(translator.problem(error))

    async def handle_http_error(request: Request, error: Exception) -> Response:
        if not isinstance(error, HTTPException):
            raise error
        detail = str(error.detail)
        if error.status_code == 404:
            detail = f"there is nothing at {request.url.path}"
        headers = dict(error.headers or {})
        if error.status_code == 405:
            detail = f"{request.method} is not possible at {request.url.path}"
            headers["Allow"] = _allowed(request)
        if error.status_code == 400 and isinstance(error.__cause__, UnicodeDecodeError):
            detail = "the body is not UTF-8: JSON is always sent as UTF-8"
        elif error.status_code == 400 and isinstance(error.__cause__, RecursionError | ValueError):
            is_deep = isinstance(error.__cause__, RecursionError)
            message = "it is nested too deeply" if is_deep else "a number in it is too long"
            errors = [{"field": "", "message": message}]
            return problem_response(Problem(422, "invalid", f"body: {message}", errors=errors))
        kind = _KINDS.get(error.status_code, "refused")
        return problem_response(Problem(error.status_code, kind, detail, headers=headers))

    async def handle_validation_error(request: Request, error: Exception) -> Response:
        if not isinstance(error, RequestValidationError):
            raise error
        if isinstance(error.body, bytes):  # FastAPI parses only bodies with a JSON content type
            sent = request.headers.get("content-type", "")
            named = f"Content-Type {sent[:80]!r}" if sent else "no Content-Type"
            detail = f"the body came with {named}: send JSON, with Content-Type: application/json"
            return problem_response(Problem(422, "invalid", detail))
        return problem_response(validation_problem(error.errors()))

    app.add_exception_handler(KilocamError, handle_error)
    app.add_exception_handler(OSError, handle_error)
    app.add_exception_handler(Exception, handle_error)
    app.add_exception_handler(HTTPException, handle_http_error)
    app.add_exception_handler(RequestValidationError, handle_validation_error)
