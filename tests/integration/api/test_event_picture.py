"""The picture of an event comes from the main stream, although the sub stream is analysed."""

from types import SimpleNamespace

import pytest
from tests.fakes.encoded_footage import T0
from tests.fakes.whole_api import WholeApi
from tests.integration.api.test_streams import S, api, log

from kilocam.events.public_event import snapshot_url
from kilocam.media.codecs import decode_image

__all__ = ["api", "log"]


@pytest.mark.asyncio
async def test_event_picture_has_the_size_of_the_main_stream(api: WholeApi) -> None:
    answer = await api.admin().get(snapshot_url(SimpleNamespace(camera="gate", best_us=T0 + S)))
    assert decode_image(answer.content, max_pixels=10**7).display_size[0] == 640
