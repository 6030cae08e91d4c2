"""Differences between endpoints, learnt from their refusals; reasoning in answers.

OpenAI's newer models take `max_completion_tokens` instead of `max_tokens`, and no `temperature`.
Other servers know only the older names. Some models reason before they answer: as text between
tags, in a field of its own, or hidden.
"""

import json
import re
from collections.abc import Mapping

_MAX_REASON_LENGTH = 300
_REASONING_TOKENS = 4000
"""Added to the maximum length of an answer if the model reasons first."""
_REASONING = re.compile(
    r"\s*(?:<(think|thinking|thought|reasoning)>|\[THINK\]).*?(?:</\1>|\[/THINK\]|\Z)", re.DOTALL
)
_END_OF_REASONING = "</think>"


class RequestDialect:
    """The form of request that one endpoint and model accept."""

    def __init__(self) -> None:
        self._renames_length = False
        self._drops_temperature = False
        self.drops_logprobs = False
        """Not every endpoint names this reason, so it is learnt by a trial."""
        self.uses_reasoning = False
        """Reasoning counts towards the length of an answer, so answers need more room."""

    def adapt_request(self, request: Mapping[str, object]) -> dict[str, object]:
        """Return the request in the form that this endpoint accepts."""
        adapted = dict(request)
        if self._drops_temperature:
            adapted.pop("temperature", None)
        length = adapted.pop("max_tokens")
        assert isinstance(length, int)
        name = "max_completion_tokens" if self._renames_length else "max_tokens"
        adapted[name] = length + _REASONING_TOKENS * self.uses_reasoning
        return adapted

    def learn_from_refusal(self, reason: str, request: Mapping[str, object]) -> None:
        """Learn from the reason for which a request was refused."""
        if "max_completion_tokens" in reason and "max_tokens" in request:
            self._renames_length = True
        elif "temperature" in reason and "temperature" in request:
            self._drops_temperature = True


def strip_reasoning(text: str) -> str:
    """Return an answer without the reasoning before it; empty if there is nothing else."""
    # Some servers leave out the opening tag, because it is a part of their template.
    _, _, after = text.rpartition(_END_OF_REASONING)
    reasoning = _REASONING.match(after)
    return after[reasoning.end() :] if reasoning else after


def refusal_reason(body: bytes, secret: str) -> str:
    """Return the endpoint's own reason on one line, without the key; empty if there is none."""
    try:
        reason = json.loads(body)
    except (ValueError, RecursionError):
        return ""
    while isinstance(reason, dict):  # {"error": {"message": …}}, {"error": …}, {"message": …}
        reason = next(
            (reason[key] for key in ("error", "message", "detail") if reason.get(key)), ""
        )
    if not isinstance(reason, str):
        return ""
    if secret:
        reason = reason.replace(secret, "…")
    line = " ".join("".join(c if c.isprintable() else " " for c in reason).split())
    return line if len(line) <= _MAX_REASON_LENGTH else line[: _MAX_REASON_LENGTH - 1] + "…"
