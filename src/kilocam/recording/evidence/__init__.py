"""Kept footage: cases with clips and notes, their export, and links for outsiders.

Owns: cases, the MP4 files and their copies, share links, the ZIP format with its report,
signature and verifier.
Never does: read the footage log; decide who may see a case, which `events.cases` does.
Start reading at: `cases.py`.
"""

from kilocam.recording.evidence.cases import (
    Case,
    CaseEvent,
    CaseNote,
    KeptClip,
    ShareLink,
    StoredFile,
)
from kilocam.recording.evidence.clip_copies import ClipCopies, ClipUnavailable
from kilocam.recording.evidence.clip_files import ClipFiles, copy_clips
from kilocam.recording.evidence.clip_stores import (
    EXPORT_PREFIX,
    BucketClips,
    ClipStore,
    DatabaseClips,
    ExportsFull,
)
from kilocam.recording.evidence.operation_files import OperationFiles
from kilocam.recording.evidence.report import Handover
from kilocam.recording.evidence.zip_export import CaseExporter, name_zip

__all__ = [
    "EXPORT_PREFIX",
    "BucketClips",
    "Case",
    "CaseEvent",
    "CaseExporter",
    "CaseNote",
    "ClipCopies",
    "ClipFiles",
    "ClipStore",
    "ClipUnavailable",
    "DatabaseClips",
    "ExportsFull",
    "Handover",
    "KeptClip",
    "OperationFiles",
    "ShareLink",
    "StoredFile",
    "copy_clips",
    "name_zip",
]
