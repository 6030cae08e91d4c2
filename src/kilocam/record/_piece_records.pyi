from collections.abc import Callable

from blake3 import blake3

from kilocam.core import Piece
from kilocam.record.index import EntryFields, IndexBuilder
from kilocam.record.write.write_buffer import BufferedCamera, PendingRecord

SOURCE_CRC: int

def pack_pieces(
    piece_type: type[Piece],
    hash_type: type[blake3],
    crc32: Callable[[bytes], int],
    file_sessions: dict[BufferedCamera, int],
    batch_sessions: dict[BufferedCamera, int],  # this and the next two are parts of a `WriteBatch`
    buffers: list[bytes],
    entries: list[tuple[BufferedCamera, EntryFields]],
    records: list[PendingRecord],
    start: int,  # the first record to pack
    offset: int,  # its offset in the file
    /,
) -> tuple[int, int]: ...  # the first record that is not packed, and its offset
def index_records(
    index: IndexBuilder, entries: list[tuple[BufferedCamera, EntryFields]], start: int, /
) -> int: ...  # the first entry that is not added
def summarise(data: bytes, tolerance_us: int, /) -> tuple[int, int, bool] | None: ...
