"""Names and groups of cameras in searches, questions, saved searches and the audit log."""

import pytest
from tests.fakes.whole_api import SPAN, ok

pytestmark = pytest.mark.asyncio


async def test_audit_log_finds_a_camera_by_name_and_group(api):
    ok(await api.admin().patch("/v1/cameras/yard", json={"name": "Café bay", "groups": ["Quay"]}))
    for camera in ("gate", "yard"):
        await api.admin().get(f"/v1/cameras/{camera}/clip.mp4", params=SPAN)
    by_id = await api.audit("yard")
    assert {each["camera"] for each in by_id} == {"", "yard"}  # its changes, and the clip
    for text in ("Café bay", "cafe b", "quay"):
        assert await api.audit(text) == by_id
    assert await api.audit("harbour") == []
