"""A refusal or an error as the caller gets it: problem details (RFC 9457).

`type` is a stable URN (`urn:kilocam:problem:not-found`), `title` its name, and `detail` one line
for people. Some types have more members, such as `errors` for input or `gaps` for footage.
"""

from collections.abc import Mapping

from kilocam.core import KilocamError, format_time

_RETRY_S = 5
"""Default for `Retry-After`."""


class Problem(KilocamError):
    """An error that knows its HTTP status; `kind` is the last part of the problem's type."""

    def __init__(
        self,
        status: int,
        kind: str,
        detail: str,
        *,
        headers: Mapping[str, str] | None = None,
        **facts: object,
    ) -> None:
        super().__init__(detail)
        self.status, self.kind, self.facts = status, kind, facts
        self.headers = dict(headers or {})
        if status == 503:
            self.headers.setdefault("Retry-After", str(_RETRY_S))

    def body(self) -> dict[str, object]:
        """The members of the problem's JSON object."""
        return {
            "type": f"urn:kilocam:problem:{self.kind}",
            "title": self.kind.replace("-", " ").capitalize(),
            "status": self.status,
            "detail": str(self),
            **self.facts,
        }


def unauthenticated_problem(detail: str) -> Problem:
    """401 with the challenge that RFC 9110 section 11.6.1 asks for."""
    return Problem(401, "unauthenticated", detail, headers={"WWW-Authenticate": "Bearer"})


def check_time_order(from_us: int | None, to_us: int | None) -> None:
    """Raise 422 if a range ends before it starts."""
    if from_us is not None and to_us is not None and to_us <= from_us:
        raise Problem(
            422,
            "invalid",
            f"'to' is not after 'from': {format_time(to_us)} is not after {format_time(from_us)}; "
            "swap or correct them",
        )
