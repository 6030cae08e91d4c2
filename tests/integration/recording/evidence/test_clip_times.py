"""Times that cannot be kept are refused with their cause."""

import pytest
from tests.fakes.whole_api import refused_field

pytestmark = pytest.mark.asyncio


async def test_each_wrong_span_has_its_own_message(api):
    for start, end, cause in (
        ("2020-01-01T10:00:00Z", "2020-01-01T10:00:00Z", "equals the start"),
        ("2020-01-01T10:00:00Z", "2020-01-01T09:59:00Z", "before the start"),
        ("2020-01-01T10:00:00Z", "2020-01-01T11:00:01Z", "an hour"),
        ("2099-01-01T10:00:00Z", "2099-01-01T10:01:00Z", "future"),
    ):
        given = {"name": "Theft", "cameras": ["gate"], "from": start, "to": end}
        answer = await api.admin().post("/v1/cases", json=given)
        assert refused_field(answer) == "to"
        assert cause in answer.text
