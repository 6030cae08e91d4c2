"""Shortens the start of each Python process of the tests; `tests/conftest.py` puts it on the path.

Python keeps compiled modules, but compiles the methods of a dataclass at each import. That is a
fifth of the time for imports, in over a thousand processes. Here they are kept by their text.
"""

import dataclasses
import gc
import marshal
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

_FILE = Path(__file__).parent / f"__pycache__/dataclasses-{sys.hexversion:x}.bin"


@cache
def _load_compiled() -> dict[str, bytes]:
    compiled = {}
    with suppress(OSError, EOFError, ValueError, TypeError), _FILE.open("rb") as file:
        while size := int.from_bytes(file.read(4)):
            text, code = marshal.loads(file.read(size))
            compiled[text] = code
    return compiled


def _run_compiled(text: str, *namespaces: dict[str, object]) -> None:
    compiled = _load_compiled()
    if text not in compiled:
        compiled[text] = marshal.dumps(compile(text, "<string>", "exec"))
        entry = marshal.dumps((text, compiled[text]))
        with suppress(OSError), _FILE.open("ab", buffering=0) as file:
            file.write(len(entry).to_bytes(4) + entry)  # one write: others append, too
    exec(marshal.loads(compiled[text]), *namespaces)


dataclasses.exec = _run_compiled
gc.set_threshold(20_000, 20, 20)  # as in the roles; imports leave no garbage
