"""Reads the body of an endpoint's error: its reason, and the time that it asks to wait."""

import json
import re

from kilocam.core import parse_retry_after

_MAX_REASON_LENGTH = 300
_REASON_KEYS = ("error", "errors", "message", "detail", "msg")
_RETRY_DELAY = re.compile(rb'retryDelay\\*"\s*:\s*\\*"(\d{1,8})(\.\d+)?s')
"""Of `google.rpc.RetryInfo`. A service in between may pass it on inside a text."""


def refusal_reason(body: bytes, secret: str) -> str:
    """Return the endpoint's own reason on one line, without the key; empty if there is none."""
    reason = _find_reason(body)
    if secret:
        reason = reason.replace(secret, "…")
    line = " ".join("".join(c if c.isprintable() else " " for c in reason).split())
    return line if len(line) <= _MAX_REASON_LENGTH else line[: _MAX_REASON_LENGTH - 1] + "…"


def requested_wait_us(body: bytes) -> int:
    """The wait that Gemini names in place of a `Retry-After`; 0 if there is none."""
    if not (found := _RETRY_DELAY.search(body)):
        return 0
    return parse_retry_after(str(int(found[1]) + bool(found[2])), 0)


def _find_reason(body: bytes | str) -> str:
    try:
        reason = json.loads(body)
    except ValueError, RecursionError:
        return ""
    while True:
        match reason:
            case [first, *_]:  # Gemini: [{"error": …}]
                reason = first
            case {"metadata": {"raw": str(raw)}} if raw:  # OpenRouter, with its provider's body
                return _find_reason(raw) or raw
            case {"metadata": {"raw": dict(raw)}} if raw:
                reason = raw
            case dict():  # {"error": {"message": …}}, {"error": …}, {"message": …}
                reason = next((reason[key] for key in _REASON_KEYS if reason.get(key)), "")
            case _:
                return reason if isinstance(reason, str) else ""
