"""A further tenant learns how old its footage can get, but no sizes."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from kilocam.api.endpoints.storage import RetentionEndpoints
from kilocam.core.settings import StorageSettings
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller


@pytest.mark.asyncio
async def test_a_further_tenant_gets_days_but_no_sizes():
    report = SimpleNamespace(
        machine="",
        fits_us=86_400_000_000,
        promised_us=777 * 86_400_000_000,
        used_bytes=777,
        capacity_bytes=777,
        bytes_per_s=777 / 86_400,
        needed_bytes=777,
        warning="777 GB",
        thinning_problem="777",
        has_store=False,
    )
    reports = Mock(current=AsyncMock(return_value=[report]))
    folders = Mock(current=AsyncMock(return_value=[]))
    endpoints = RetentionEndpoints(Mock(storage=StorageSettings()), Mock(), reports, None, folders)
    for tenant in ("default", "acme"):
        principal = Principal(tenant=tenant, role=Role.ADMIN, subject="token/a")
        shown = await endpoints.forecast(Caller(tenant=tenant, principal=principal), Nothing())
        assert (shown.days_that_fit, len(shown.warnings)) == (1, 1)
        assert ("777" in shown.model_dump_json()) == (tenant == "default")
