"""Deletes the clips without a case that crashes of earlier releases have left.

A restored database does not know the newest clips either, and those are evidence. So clips that
operations made are never touched, and the others only after a month of warnings.
"""

import logging
import re

from pydantic import Field

from kilocam.core import format_time, now_us
from kilocam.core.units import DAY_US
from kilocam.evidence.cases import Case
from kilocam.evidence.clip_files import ClipFiles
from kilocam.fleet import Document, DocumentStore

_EARLIER_ID = re.compile("[0-9a-f]{16}")
_log = logging.getLogger(__name__)


class StrayClip(Document):
    """A clip that was found without a case."""

    KIND = "stray_clip"

    due_us: int = Field(default_factory=lambda: now_us() + 30 * DAY_US)


async def remove_stray_clips(files: ClipFiles, documents: DocumentStore, tenant: str) -> None:
    """Note and log the stray clips of a tenant, and delete those that are due."""
    ids = set(filter(_EARLIER_ID.fullmatch, await files.list_ids(tenant)))
    cases = await documents.list(tenant, Case) if ids else []
    for id_ in ids - {clip.id for case in cases for clip in case.clips}:
        stray = await documents.get_or(tenant, StrayClip(id=id_))
        if stray.due_us < now_us():
            await files.remove(tenant, [id_])
            await documents.remove(tenant, StrayClip, id_)
            continue
        await documents.put(tenant, stray)
        _log.warning(
            "tenant %s: clip %s belongs to no case and will be deleted after %s; if you restored "
            "an older database, copy the clip now", tenant, id_, format_time(stray.due_us),
        )  # fmt: skip
