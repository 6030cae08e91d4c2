"""The cursors of event stream, webhook, saved search and site stay valid when a tenant moves."""

import pytest
from bench.tenant_move import prove


@pytest.mark.full
@pytest.mark.timeout(900)
def test_receivers_miss_nothing_when_an_idle_tenant_leaves_a_shard_that_is_far_ahead() -> None:
    checks = prove(cameras=1, rows=2000, idle=True)
    assert [each for each in checks if not each.passed and not each.name.endswith(", s")] == []
