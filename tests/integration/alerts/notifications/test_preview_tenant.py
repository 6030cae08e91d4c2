"""The installation's administrator belongs to no tenant, and sees what a tenant's own does."""

import pytest
from tests.fakes.whole_api import GATE, VAULT, ok

pytestmark = pytest.mark.asyncio


@pytest.mark.parametrize("key", [GATE, VAULT])
async def test_preview_counts_the_events_of_the_requested_tenant(api, key):
    await api.see(key)
    given = {"rule": {"name": "x", "classes": ["person"]}}
    for client in (api.admin(key.tenant), api.owner()):
        query = {"tenant": key.tenant}
        answer = await client.post("/v1/notification-previews", json=given, params=query)
        assert ok(answer)["messages"] == 1
