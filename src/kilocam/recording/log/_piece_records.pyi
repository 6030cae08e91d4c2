from collections.abc import Callable

from blake3 import blake3

from kilocam.core import Piece
from kilocam.recording.log.format import PackedSession
from kilocam.recording.log.index import EntryFields, IndexBuilder
from kilocam.recording.log.write.write_buffer import BufferedCamera, BufferedRecord, DraftRecord

SOURCE_CRC: int

def draft_piece(
    draft_type: type[DraftRecord],
    camera: BufferedCamera,
    packed: PackedSession,
    sequence: int,
    piece: Piece,
    /,
) -> DraftRecord | None: ...  # None for a piece with unusual numbers
def add_drafts(
    draft_type: type[DraftRecord],
    hash_type: type[blake3],
    crc32: Callable[[bytes], int],
    file_sessions: dict[BufferedCamera, int],
    batch_sessions: dict[BufferedCamera, int],  # this and the next two are parts of a `WriteBatch`
    buffers: list[bytes],
    entries: list[tuple[BufferedCamera, EntryFields | bytes]],
    records: list[BufferedRecord],
    start: int,  # the first record to pack
    offset: int,  # its offset in the file
    /,
) -> tuple[int, int]: ...  # the first record that is no draft, and its offset
def index_records(
    index: IndexBuilder, entries: list[tuple[BufferedCamera, EntryFields | bytes]], start: int, /
) -> int: ...  # the first entry that is not added; only packed ones are
def summarise(data: bytes, tolerance_us: int, /) -> tuple[int, int, bool] | None: ...
