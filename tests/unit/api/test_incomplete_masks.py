"""Masks while a shard is away."""

import asyncio

import pytest

from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import REDACT_ALL
from kilocam.events.visibility.mask_access import IncompleteMasks, MaskAccess
from kilocam.fleet import FleetUnavailable

NEAR, FAR = CameraKey("near", "gate"), CameraKey("far", "gate")
MASKS = (((0, 0), (1, 0), (1, 1)),)


async def away(_tenant, _camera):
    raise FleetUnavailable("its shard is away")


async def read_once(access: MaskAccess, found) -> None:
    answers = [found]

    async def read_all():
        await access.reload_all()
        return answers.pop()

    with pytest.raises(IndexError):
        await asyncio.wait_for(access.run(read_all), 60)


@pytest.mark.asyncio
async def test_damaged_file_is_replaced_only_by_the_masks_of_all_shards(tmp_path):
    (file := tmp_path / "masks.json").write_text("{")
    access = MaskAccess(away, file)
    await read_once(access, IncompleteMasks({NEAR: MASKS}))
    assert await MaskAccess(away, file).masks(FAR) == REDACT_ALL
    await read_once(access, {NEAR: MASKS, FAR: MASKS})
    assert await MaskAccess(away, file).masks(FAR) == MASKS
