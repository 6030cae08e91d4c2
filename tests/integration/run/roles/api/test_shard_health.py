"""The page Health names a dead shard, but only to the owner."""

import pytest
from testlib.postgres import Installation as Database
from tests.fakes.whole_api import ok, open_api

from kilocam.core.data_dir import DataDir
from kilocam.core.database import ADMIN, Shard
from kilocam.core.settings import Settings
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation


@pytest.mark.asyncio
async def test_only_the_owner_learns_of_a_dead_shard(postgres, tmp_path):
    home = Database(postgres, MIGRATION_PACKAGES)
    await home.prepare(partitions=True)
    home.shards = (*home.shards, Shard(name="far", url=postgres.url(ADMIN, "missing")))
    (data := DataDir(tmp_path)).open()
    installation = Installation(data, Settings(analysis={"likeness": ""}))
    async with open_api(installation, home.database()) as api:
        for tenant in ("default", "other"):
            await api.stores.fleet.ensure_tenant(tenant, actor="test")
        found = ok(await api.admin().get("/v1/health"))["problems"]
        assert ("shard_away", "far") in [(each["kind"], each["subject"]) for each in found]
        assert "shard" not in str(ok(await api.admin("other").get("/v1/health")))
