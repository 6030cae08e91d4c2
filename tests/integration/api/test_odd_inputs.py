"""Small requests that would be huge once they are read."""

import io

import pytest
from PIL import Image
from tests.fakes.whole_api import ok, refused_field

pytestmark = pytest.mark.asyncio


@pytest.mark.parametrize("depth", [300, 5000, 400_000])
async def test_deep_json_is_an_invalid_request(api, depth):
    deep, headers = "[" * depth + "]" * depth, {"Content-Type": "application/json"}
    for path, body in (
        ("/v1/search", deep),
        ("/v1/search", f'{{"query": {deep}}}'),
        ("/v1/search", f'{{"query": {"9" * 5000}}}'),
        ("/v1/notification-previews", f'{{"rule": {{"name": "x", "classes": {deep}}}}}'),
        ("/v1/session/password", deep),
    ):
        answer = await api.admin().post(path, content=body, headers=headers)
        assert answer.status_code == 422, answer.text
        assert answer.json()["type"].endswith("invalid")
        assert answer.json()["errors"]


@pytest.mark.parametrize("kind", ["PNG", "JPEG"])
async def test_site_plan_with_too_many_pixels_is_refused(api, kind):
    def picture(side):
        Image.new("1", (side, side)).save(file := io.BytesIO(), kind)
        return file.getvalue()

    admin = api.admin()
    ok(await admin.put("/v1/layouts/site", json={"name": "Site", "cameras": ["gate"]}))
    for content in (picture(5001), picture(8)[:12]):
        assert refused_field(await admin.put("/v1/layouts/site/plan", content=content)) == "file"
    ok(await admin.put("/v1/layouts/site/plan", content=picture(5000)))
