"""Loads the optional compiled modules.

`hatch_build.py` builds each `_name.c` of the package into `_name.abi3.so`, if it can. The module
contains the checksum of its source and of the headers beside it as `SOURCE_CRC`, also of
`compiled.h` if it includes that. Its user can do the same work without it.
"""

import importlib
import os
import zlib
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

COMPILED_VARIABLE = "KILOCAM_COMPILED"
"""With the value `off`, this environment variable switches all compiled modules off.

`off:luma,packet_loop` switches off only `_luma.c` and `_packet_loop.c`."""


class CompiledModule(NamedTuple):
    """Result of loading a compiled module."""

    module: ModuleType | None
    """None if the code in Python must be used."""
    name: str
    """`compiled`, or `Python` with the reason."""


def load_compiled(name: str) -> CompiledModule:
    """Import a compiled module, unless it is switched off, missing, or built from other source.

    Each call reads the source, so keep the result.

    Args:
        name: the full name, such as `kilocam.cameras.ingest._packet_loop`.
    """
    choice = os.environ.get(COMPILED_VARIABLE, "")
    switched_off = choice.removeprefix("off:").split(",") if choice.startswith("off:") else []
    if choice == "off" or name.rpartition("._")[2] in switched_off:
        return CompiledModule(None, f"Python ({COMPILED_VARIABLE} is {choice})")
    try:
        module = importlib.import_module(name)
        main = Path(module.__file__ or "").with_name(f"{name.rpartition('.')[2]}.c")
        source = b"".join(file.read_bytes() for file in [main, *sorted(main.parent.glob("*.h"))])
        if b'core/compiled.h"' in source:
            source += Path(__file__).with_suffix(".h").read_bytes()
    except ImportError, OSError:
        return CompiledModule(None, "Python (the compiled one is not built)")
    if zlib.crc32(source) != module.SOURCE_CRC:
        return CompiledModule(None, "Python (the compiled one is out of date)")
    return CompiledModule(module, "compiled")


def shared_with[State: type](module: ModuleType | None) -> Callable[[State], State]:
    """Replace a class that has only slots for numbers by its namesake of a compiled module.

    That type has the same attributes, but holds them as C numbers. The module reads them without a
    lookup, and no number is an object of its own, which would miss the CPU's cache.
    """
    return lambda state: getattr(module, state.__name__) if module else state
