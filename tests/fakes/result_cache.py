"""Keeps the results of encoders between runs and workers, in the cache of the tests."""

import inspect
import marshal
import uuid
from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path

import av
from blake3 import blake3
from testlib.requirements import cache_of_tests

from kilocam.media import codecs as media


def encode_once[T](encode: Callable[..., T], *arguments: object, content: Iterable[bytes]) -> T:
    """Call `encode`, unless that was done with the same source code, PyAV and `content`.

    `content` must have all that the result depends on. The result consists of built-in types.
    """
    digest = blake3(f"{av.__version__} {inspect.getsource(encode)}".encode())
    for part in content:
        digest.update(part)
    file = cache_of_tests() / "encoded" / digest.hexdigest(16)
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        unfinished = file.with_suffix(f".{uuid.uuid4().hex}")
        unfinished.write_bytes(marshal.dumps(encode(*arguments)))
        unfinished.replace(file)
    return marshal.loads(file.read_bytes())


@cache
def film_cache() -> Path:
    """For the `cache` of `pattern_media` and the like; a new one if PyAV or `media` changes."""
    digest = blake3(av.__version__.encode())
    for file in sorted(Path(media.__file__).parent.glob("*.py")):
        digest.update(file.read_bytes())
    return cache_of_tests() / "encoded" / f"films-{digest.hexdigest(8)}"
