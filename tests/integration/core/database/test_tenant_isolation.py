"""Tenant isolation: raw SQL with the app login, and the effect of missing policies."""

import time

import asyncpg
import pytest
from testlib.postgres import SECRETS, Installation, two_servers
from tests.fakes.sql_injection import (
    ATTACKER,
    VICTIM,
    VICTIMS_WORD,
    InjectedSql,
    prepare_scene,
    run_as_admin,
)

from kilocam.core.database import IsolationError
from kilocam.core.database.credentials import APP
from kilocam.core.database.errors import DatabaseAccessDenied
from kilocam.core.database.tenant_database import TenantProofSigner

pytestmark = pytest.mark.asyncio

WEAK_TENANT = """
create or replace function kilocam.tenant() returns text language sql stable
as 'select nullif(current_setting(''kilocam.tenant'', true), '''')'
"""


async def test_raw_sql_of_the_app_login_sees_only_its_tenant(installation: Installation) -> None:
    await prepare_scene(installation)
    intruder = InjectedSql(installation)
    assert await intruder.find_leaks() == []
    assert intruder.own_rows_read > 100
    async with installation.control() as control:
        await control.check_isolation()


@pytest.mark.full
@pytest.mark.parametrize("shard", ["home", "far"])
async def test_raw_sql_sees_only_its_tenant_on_each_shard(shard: str) -> None:
    async with two_servers() as (home, far), home.control() as control:
        scene = far if shard == "far" else home
        await prepare_scene(scene, shard)
        intruder = InjectedSql(scene)
        assert await intruder.find_leaks() == []
        assert intruder.own_rows_read > 100
        await control.check_isolation()


@pytest.mark.parametrize(
    "mutation",
    [
        "drop policy tenant_only on kilocam.sighting",
        "alter policy tenant_only on kilocam.sighting using (true)",
        "alter table kilocam.sighting disable row level security",
        "create policy another on kilocam.sighting to kilocam_app using (true)",
        "grant select on kilocam.sighting_20261123 to kilocam_app;"
        " alter table kilocam.sighting_20261123 disable row level security",
    ],
)
async def test_without_the_policy_the_attack_succeeds(
    installation: Installation, mutation: str
) -> None:
    await prepare_scene(installation)
    await run_as_admin(installation, mutation)
    assert await InjectedSql(installation).find_leaks(["select 1"]) != []
    async with installation.control() as control:
        with pytest.raises(IsolationError, match=r"kilocam\.sighting"):
            await control.check_isolation()


async def test_without_the_proof_a_claim_would_be_enough(installation: Installation) -> None:
    await prepare_scene(installation)
    claim = f"select set_config('kilocam.tenant', '{VICTIM}', true)"
    assert await InjectedSql(installation).find_leaks([claim]) == []
    await run_as_admin(installation, WEAK_TENANT)
    assert await InjectedSql(installation).find_leaks([claim]) != []


@pytest.mark.parametrize(
    ("mutation", "table", "why"),
    [
        (
            "alter table kilocam.camera no force row level security",
            "kilocam.camera",
            "forced",
        ),
        (
            "set role kilocam_owner; create table kilocam.open (tenant text);"
            " grant select on kilocam.open to kilocam_app",
            "kilocam.open",
            "security is off",
        ),
        (
            "set role kilocam_owner; create view kilocam.all_cameras as"
            " select * from kilocam.camera; grant select on kilocam.all_cameras to kilocam_app",
            "kilocam.all_cameras",
            "security is off",
        ),
        (
            "set role kilocam_owner; create table kilocam.sighting_by_hand partition of"
            " kilocam.sighting for values from ('2000-01-01') to ('2000-01-02')",
            "kilocam.sighting_by_hand",
            "security is off",
        ),
        (
            "grant select on kilocam.sighting_20261123 to kilocam_app",
            "kilocam.sighting_20261123",
            "grant",
        ),
        (
            "alter policy tenant_only on kilocam.camera with check (true)",
            "kilocam.camera",
            "policies",
        ),
    ],
)
async def test_isolation_check_names_an_open_table(
    installation: Installation, mutation: str, table: str, why: str
) -> None:
    await prepare_scene(installation)
    await run_as_admin(installation, mutation)
    async with installation.control() as control:
        with pytest.raises(IsolationError) as caught:
            await control.migrate()
    for part in (f"{table} ", "'home'", why):
        assert part in str(caught.value)


async def test_without_a_tenant_nothing_is_seen_and_nothing_can_be_written(
    installation: Installation,
) -> None:
    await prepare_scene(installation)
    connection = await asyncpg.connect(installation.url(APP))
    try:
        assert await connection.fetch("select * from kilocam.sighting") == []
        with pytest.raises(asyncpg.InsufficientPrivilegeError, match="row-level security"):
            await connection.execute(
                "insert into kilocam.sighting values ('victim', '2026-11-23T12:00:00Z', 'x')"
            )
    finally:
        await connection.close()


async def test_an_expired_proof_is_an_error_not_an_empty_answer(installation: Installation) -> None:
    await prepare_scene(installation)
    old = TenantProofSigner(SECRETS.context_key()).proof(ATTACKER, int(time.time()) - 3600)
    connection = await asyncpg.connect(installation.url(APP))
    try:
        await connection.execute("select set_config('kilocam.tenant', $1, false)", ATTACKER)
        await connection.execute("select set_config('kilocam.proof', $1, false)", old)
        with pytest.raises(asyncpg.InsufficientPrivilegeError, match="clocks"):
            await connection.fetch("select * from kilocam.sighting")
    finally:
        await connection.close()


async def test_a_transaction_of_one_tenant_cannot_write_another_ones_row(
    installation: Installation,
) -> None:
    await prepare_scene(installation)
    async with installation.database() as database:
        with pytest.raises(DatabaseAccessDenied, match="row-level security"):
            async with database.for_tenant(ATTACKER) as transaction:
                await transaction.execute(
                    "insert into sighting values ('victim', $1, 'x')", 1_795_435_200_000_000
                )
        async with database.for_tenant(VICTIM) as transaction:
            rows = await transaction.fetch("select tenant, note from sighting")
    assert rows == [{"tenant": VICTIM, "note": VICTIMS_WORD}]


async def test_control_sees_all_tenants(installation: Installation) -> None:
    await prepare_scene(installation)
    async with installation.control() as control, control.all_tenants() as transaction:
        assert await transaction.fetchval("select count(*) from sighting") == 2
        assert (
            await transaction.fetchval("select count(*) from only kilocam.sighting_20261123") == 2
        )
