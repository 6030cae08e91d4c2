"""The log: stores the packets of cameras unchanged and reads them by camera and time.

`docs/design/record.md` numbers the invariants (I) and procedures (P) that comments refer to. The
package has no camera protocols, message queue, database, HTTP, decoding or asyncio. Start reading
at `log_writer.py` for writing, `read/archive.py` for reading, `format.py` for bytes.
"""

from kilocam.core.compiled import prefer_compiled

prefer_compiled(__name__, __path__)

from kilocam.recording.log.disk_identity import DiskIdentities
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import FootageAway, FootageLocked, FormatError, LogError
from kilocam.recording.log.file_names import (
    FileName,
    OldestFootage,
    list_names,
    log_files,
    parse_name,
    prepare_paths,
)
from kilocam.recording.log.gop_tracker import (
    MAX_GOP_US,
    MAX_PLAYED_GOP_US,
    GopSink,
    GopTracker,
    LogPosition,
)
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.late_writer import LateFootageWriter
from kilocam.recording.log.log_writer import LogWriter
from kilocam.recording.log.maintain.footage_transfer import (
    MAX_CLOCK_AHEAD_US,
    FootageImporter,
    coverage_records,
    tolerated_ahead_us,
)
from kilocam.recording.log.maintain.retention_clock import BootTimeClock, RetentionClock
from kilocam.recording.log.maintain.retention_policy import EventTimes, RetentionPolicy
from kilocam.recording.log.maintain.rewrite import origin_of, read_contents, rewrite_file
from kilocam.recording.log.maintain.storage_usage import StorageUsage
from kilocam.recording.log.maintain.thinner import Thinner
from kilocam.recording.log.maintain.verify import (
    Damage,
    FileOk,
    RecordLine,
    list_records,
    verify_files,
)
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.read.archive import Archive, PieceRef
from kilocam.recording.log.read.replay import replay
from kilocam.recording.log.read.sources import CameraEntries, RecordSource, SourceEntries
from kilocam.recording.log.unsealed_files import (
    DiskStatus,
    LogStatus,
    UnsealedFile,
    UnsealedFileList,
    UnsealedFileLookup,
)

__all__ = [
    "JITTER_TOLERANCE_US",
    "MAX_CLOCK_AHEAD_US",
    "MAX_GOP_US",
    "MAX_PLAYED_GOP_US",
    "NO_KEYS",
    "Archive",
    "BootTimeClock",
    "CameraEntries",
    "Damage",
    "DiskIdentities",
    "DiskStatus",
    "EventTimes",
    "FileName",
    "FileOk",
    "FootageAway",
    "FootageImporter",
    "FootageLocked",
    "FormatError",
    "GopSink",
    "GopTracker",
    "IndexEntry",
    "LateFootageWriter",
    "LogError",
    "LogOptions",
    "LogPosition",
    "LogStatus",
    "LogWriter",
    "OldestFootage",
    "PieceRef",
    "RecordCipher",
    "RecordLine",
    "RecordSource",
    "RetentionClock",
    "RetentionPolicy",
    "SourceEntries",
    "StorageUsage",
    "Thinner",
    "UnsealedFile",
    "UnsealedFileList",
    "UnsealedFileLookup",
    "coverage_records",
    "list_names",
    "list_records",
    "log_files",
    "origin_of",
    "parse_name",
    "prepare_paths",
    "read_contents",
    "replay",
    "rewrite_file",
    "tolerated_ahead_us",
    "verify_files",
]
