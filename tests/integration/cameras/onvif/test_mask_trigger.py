"""A mask hides a camera's own detections, so they must not replace the analysis."""

from unittest.mock import AsyncMock

import pytest
from tests.integration.cameras.onvif.test_onvif_cameras import running, until

from kilocam.cameras.onvif.service import mask_trigger
from kilocam.core.types.camera_rules import REDACT_ALL


@pytest.mark.asyncio
async def test_detections_trigger_the_analysis_while_there_is_a_mask(monkeypatch):
    monkeypatch.setattr(mask_trigger, "POLL_S", 0.01)
    load_masks = AsyncMock(return_value=REDACT_ALL)
    async with running(mask_trigger.MaskTrigger(load_masks).watch) as process:
        await process.serve(camera_events="replace")
        await until(lambda: process.report.is_relied_on)
        await until(lambda: process.report.camera_events == "trigger")
        load_masks.return_value = ("people",)
        await until(lambda: process.report.camera_events == "replace")
