"""Reports the files without a case that crashes of earlier releases have left.

Nothing deletes them: a restored database does not know the newest clips either.
"""

import asyncio
import logging
from contextlib import suppress
from itertools import groupby
from pathlib import Path

from kilocam.core import KilocamError
from kilocam.fleet import DocumentStore
from kilocam.recording.evidence.cases import Case

_EARLIER_CLIPS = f"*.{'[0-9a-f]' * 16}.mp4"
_log = logging.getLogger(__name__)


async def report_stray_clips(folder: Path, documents: DocumentStore, after_s: float = 60) -> None:
    """Log each such file, once the database has had time to start."""
    await asyncio.sleep(after_s)
    found = await asyncio.to_thread(lambda: sorted(folder.glob(_EARLIER_CLIPS)))
    for tenant, files in groupby(found, lambda file: file.name.partition(".")[0]):
        with suppress(KilocamError):  # the next start looks again
            cases = await documents.list(tenant, Case)
            known = {f"{tenant}.{clip.id}" for case in cases for clip in case.clips}
            for file in (each for each in files if each.stem not in known):
                _log.warning("%s belongs to no case: delete it unless you restored a backup", file)
