"""A central server that does not know where plates were read still gets the events."""

import asyncio
from unittest.mock import AsyncMock

import pytest

from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.events.imported_ranges import ImportedRange
from kilocam.sites.central_client import UnknownCall
from kilocam.sites.uplink import CentralEventOutput


@pytest.mark.asyncio
@pytest.mark.parametrize("imported", [None, ImportedRange("gate", 0, 1, 2)])
@pytest.mark.parametrize("new", [{"read_boxes": ("1,2,3,4",)}, {"found_by": "yolox-nano@1"}])
async def test_older_central_server_gets_no_boxes(
    imported: ImportedRange | None, new: dict
) -> None:
    centre, reported = AsyncMock(), asyncio.Event()
    centre.post.side_effect = [UnknownCall("status 404"), None]
    reported.set()
    body = {"id": "1", "face": "stranger", **new}
    times = dict.fromkeys(("start_us", "end_us", "best_us", "changed"), 1)
    names = dict.fromkeys(("tenant", "id", "camera", "label", "cursor"), "a")
    event = OutgoingEvent(**names, **times, withdrawn=False, body=body, imported=imported)
    output = CentralEventOutput(centre, reported)
    await output.deliver([event], "")
    sent = [each.args[1]["events"] for each in centre.post.await_args_list]
    assert sent == [[body], [{"id": "1", "face": "stranger"}]]

    centre.post.side_effect = None
    await output.deliver([event], "")
    assert centre.post.await_args.args[0].endswith("read-events") == ("read_boxes" in new)
