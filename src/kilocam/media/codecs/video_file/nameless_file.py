"""A file as FFmpeg gets it: without a name, and without the parts of an MP4 that would harm."""

import os
from collections import deque
from typing import BinaryIO

from kilocam.media.codecs.video_file.mp4_fragments import find_fragments
from kilocam.media.codecs.video_file.mp4_index import read_mp4_index

BUFFER_BYTES = 256 << 10
_RECENT_READS = 4
_MAX_POSITION = 1 << 43


class NamelessFile:
    """Reads in large blocks and remembers the last ones, as an upload may need decryption."""

    def __init__(self, file: BinaryIO) -> None:
        self._file, self._position = file, 0
        self._recent: deque[tuple[int, bytes]] = deque(maxlen=_RECENT_READS)
        self.size_bytes = file.seek(0, os.SEEK_END)
        self.index = read_mp4_index(self.peek, self.size_bytes)
        self.is_shortened = bool(self.index and self.index.is_torn)

    def read(self, size: int) -> bytes:
        """The next bytes; the tables of `index` have a type that FFmpeg skips."""
        end = self.index.visible_bytes if self.index else self.size_bytes
        data = self.peek(self._position, min(size, BUFFER_BYTES, end - self._position))
        for table in self.index.tables if self.index else ():
            if 0 <= (at := table.start + 4 - self._position) < len(data):
                data = data[:at] + b"_" + data[at + 1 :]
        self._position += len(data)
        return data

    def seek(self, offset: int, whence: int) -> int:
        """The new position, or -1; damaged files point to impossible places."""
        position = offset + (0, self._position, self.size_bytes)[whence]
        if not 0 <= position <= _MAX_POSITION:
            return -1
        self._position = position
        return position

    def tell(self) -> int:
        """The position."""
        return self._position

    def peek(self, position: int, size: int) -> bytes:
        """Read without moving."""
        if (size := min(size, self.size_bytes - position)) <= 0:
            return b""
        for start, data in self._recent:
            if start <= position <= start + len(data) - size:
                return data[position - start : position - start + size]
        self._file.seek(position)
        data = b""
        while len(data) < size and (more := self._file.read(max(size - len(data), BUFFER_BYTES))):
            data += more
        self._recent.appendleft((position, data))
        return data[:size]

    def drop_torn_fragment(self) -> bool:
        """End an MP4 before an incomplete `moof`, for which FFmpeg refuses the whole file."""
        for box in find_fragments(self.peek, self.size_bytes):
            if box.end > self.size_bytes:
                self.size_bytes, self._position, self.is_shortened = box.start, 0, True
                return True
        return False
