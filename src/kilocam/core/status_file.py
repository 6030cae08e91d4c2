"""A small file that is replaced every few seconds, even if its disk is full.

Two files keep their disk space: one is read, the other is overwritten and then takes the first
one's name.
"""

import os
from pathlib import Path

_BLOCK = 4096


class StatusFile:
    """A small file for JSON text that is replaced every few seconds, even if its disk is full.

    Two files keep their disk space: one is read, the other is overwritten and then takes the first
    one's name. A power cut may damage it.
    """

    def __init__(self, file: Path) -> None:
        self._file = file
        self._next = file.with_suffix(".new")
        self._last = file.with_suffix(".old")

    def write(self, text: str) -> None:
        """Replace the content in one step; spaces at its end reserve room for longer texts.

        Raises:
            OSError: the disk has no room for it.
        """
        data = text.encode()
        with os.fdopen(
            os.open(self._next, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600), "r+b"
        ) as out:
            size = os.fstat(out.fileno()).st_size
            if size < len(data):
                size = (len(data) * 3 // 2 // _BLOCK + 1) * _BLOCK
            out.write(data.ljust(size))
        self._last.unlink(missing_ok=True)
        try:
            os.link(self._file, self._last)
        except OSError:  # the first write, or a file system without hard links
            self._next.replace(self._file)
        else:
            self._next.replace(self._file)
            self._last.replace(self._next)
