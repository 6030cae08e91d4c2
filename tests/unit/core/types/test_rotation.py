"""Rotations, and masks that stay on what they cover."""

import pickle

import pytest
from pydantic import TypeAdapter, ValidationError

from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.rotation import (
    RotatedMask,
    RotationHistory,
    masks_at,
    masks_for_rotation,
    rotate_box,
    rotate_points,
)

TOP_LEFT = ((0.0, 0.0), (0.3, 0.0), (0.3, 0.1))
TOP_RIGHT = ((1.0, 0.0), (1.0, 0.3), (0.9, 0.3))
CHANGED_US = 10**15
TURNED = RotatedMask.create(TOP_RIGHT, RotationHistory(90, (0,), CHANGED_US))


@pytest.mark.parametrize(("given", "degrees"), [(90, 90), ("180", 180), (-90, 270), ("90,0°", 90)])
def test_rotation_is_read_as_people_write_it(given, degrees):
    assert CameraOptions(rotation=given).rotation == degrees


@pytest.mark.parametrize("given", [45, "left", "nan", "inf", True, None])
def test_other_rotations_are_refused(given):
    with pytest.raises(ValidationError, match="270"):
        CameraOptions(rotation=given)


def test_points_and_boxes_turn_clockwise_and_back():
    assert rotate_points(TOP_LEFT, 90) == TOP_RIGHT
    assert rotate_points(TOP_RIGHT, -90) == TOP_LEFT
    assert rotate_box((0, 0, 0.3, 0.1), 90) == (0.9, 0, 0.1, 0.3)
    assert rotate_box((0.9, 0, 0.1, 0.3), -90) == (0, 0, 0.3, 0.1)


@pytest.mark.parametrize("mask", [TOP_LEFT, TURNED])
def test_mask_from_before_or_after_a_change_fits_all_footage(mask):
    assert masks_for_rotation((mask, "heads"), 0) == (TOP_LEFT, "heads")
    assert masks_for_rotation((mask, "heads"), 90) == (TOP_RIGHT, "heads")


def test_imported_footage_is_masked_wherever_the_mask_has_been():
    assert masks_for_rotation((TURNED,), None) == (TOP_RIGHT, TOP_LEFT)
    assert masks_for_rotation((TOP_LEFT,), None) == (TOP_LEFT,)


def test_only_earlier_events_meet_the_mask_at_its_earlier_place():
    box = (0.2, 0.0, 0.05, 0.05)
    assert touches_mask(box, masks_at((TURNED,), CHANGED_US - 1))
    assert not touches_mask(box, masks_at((TURNED,), 2 * CHANGED_US))


@pytest.mark.filterwarnings("error")
def test_masks_keep_their_rotation_between_processes():
    adapter, hidden = TypeAdapter(Redactions), (TURNED, TOP_LEFT, "heads")
    for copy in (
        adapter.validate_json(adapter.dump_json(hidden)),
        adapter.validate_python(hidden),
        pickle.loads(pickle.dumps(hidden)),
    ):
        assert copy == hidden
        assert copy[0].history == TURNED.history
    assert adapter.dump_json((TOP_LEFT,)) == b"[[[0.0,0.0],[0.3,0.0],[0.3,0.1]]]"
