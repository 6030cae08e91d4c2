"""Deletes the kept clips and the rows of erased tenants; the control role runs it."""

import asyncio
import logging

from kilocam.core import RetryDelay
from kilocam.database import ControlDatabase
from kilocam.fleet.erasure import TenantErasure
from kilocam.installation.installation import Installation

_EVERY_S = 10.0
_log = logging.getLogger(__name__)


async def complete_erasures(control: ControlDatabase, installation: Installation) -> None:
    """Run until cancelled."""
    erasure = TenantErasure(control)

    async def run_once() -> None:
        for tenant in await erasure.undeleted_tenants():
            await erasure.delete_rows(tenant)
            await asyncio.to_thread(delete_kept_clips, installation, tenant)
            await erasure.finish(tenant)
            _log.warning("tenant %s is erased: its events, users and clips are deleted", tenant)

    retry = RetryDelay(_log, "deleting data of erased tenants", first_s=_EVERY_S, longest_s=60)
    await retry.repeat(run_once, every_s=_EVERY_S)


def delete_kept_clips(installation: Installation, tenant: str) -> None:
    """Delete the clips outside the database."""
    for file in installation.data.evidence.glob(f"{tenant}.*"):
        file.unlink(missing_ok=True)
    if installation.settings.storage.cold:
        from kilocam.object_store import Bucket  # only installations with a store load its client

        bucket = Bucket.from_settings(installation.settings.storage)
        bucket.delete([each.key for each in bucket.list(f"kept/{tenant}/")])
