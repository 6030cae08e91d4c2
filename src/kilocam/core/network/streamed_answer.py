"""Reads an answer that comes as server-sent events, for the command line and the Python client."""

import json
import re
from typing import Any

STREAMED_PATHS = ("/v1/ask",)
"""They may take an hour. Keepalives in their streams prevent timeouts of clients and proxies."""
EVENT_STREAM = "text/event-stream"
_OUTCOME = re.compile(rb"^event: (answer|problem)\ndata: (.*)\n\n", re.MULTILINE)


def read_outcome(stream: bytes) -> tuple[bool, dict[str, Any]]:
    """Whether it is the answer, and its JSON; otherwise problem details, also for a cut stream."""
    if found := _OUTCOME.search(stream):
        return found[1] == b"answer", json.loads(found[2])
    return False, {"status": 0, "detail": "the answer was cut off; ask again"}
