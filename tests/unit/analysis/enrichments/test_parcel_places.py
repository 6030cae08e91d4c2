"""Which lasting changes the model gets to see, and who is linked to them."""

import numpy as np
import pytest
from tests.fakes.drawn_porch import FLOOR, box_at, grey_of, porch, seen
from tests.unit.analysis.enrichments.test_lasting_changes import EMPTY, FULL, PLACE, S, changes_in

from kilocam.analysis.enrichments.lasting_changes.detector import LastingChange
from kilocam.analysis.enrichments.parcels.events import find_person
from kilocam.analysis.enrichments.parcels.places import box_in_area, find_places, outline_gain
from kilocam.core.types.camera_rules import ParcelArea, parse_schedule
from kilocam.core.types.geometry import iou

AREA = ParcelArea(FLOOR)
ROWS, COLUMNS = np.indices(EMPTY.shape)
LAMP = 0.4 + 0.6 * np.exp(-((ROWS - 40) ** 2 + (COLUMNS - 25) ** 2) / 30**2)


def places(before: np.ndarray, after: np.ndarray, area: ParcelArea = AREA) -> list[LastingChange]:
    return find_places(changes_in([before] * 10 + [after] * 3), [area])


def test_outline_tells_coming_from_going() -> None:
    ((came,), (went,)) = places(EMPTY, FULL), places(FULL, EMPTY)
    assert outline_gain(went) < 1 < outline_gain(came)


def test_change_outside_the_area_or_its_hours_is_left_out() -> None:
    assert not places(EMPTY, grey_of(porch(100, top=60)))
    hours = parse_schedule({"hours": [{"days": ["mon"], "from": "08:00", "to": "09:00"}]})
    assert not places(EMPTY, FULL, ParcelArea(FLOOR, hours))


def test_box_that_juts_out_ends_in_the_area() -> None:
    area = ParcelArea(((0, 0), (1, 0), (1, 0.82), (0, 0.82)))
    _, y, _, h = box_in_area(places(EMPTY, FULL, area)[0], [area])
    assert 0.78 < y + h <= 0.82


def test_parcel_that_comes_with_a_lamp_is_found() -> None:
    (place,) = places(EMPTY * 0.4, FULL * LAMP)
    assert iou(place.box, PLACE) > 0.6


@pytest.mark.parametrize("other", [FULL * LAMP, FULL * 0, 255 - FULL], ids=["lamp", "dark", "all"])
def test_other_light_on_a_parcel_is_no_place(other: np.ndarray) -> None:
    assert not places(FULL * 0.4, other)
    assert not places(other, FULL * 0.4)


def test_nearest_person_at_the_time_is_linked() -> None:
    (place,) = places(EMPTY, FULL)
    others = [seen(box_at(540), 21 * S), seen(PLACE, 2 * S), seen(PLACE, 21 * S, "dog")]
    assert find_person(place, others) == ""
    near = [seen(box_at(280), 21 * S), seen(box_at(150), 21 * S, event_id="courier")]
    assert find_person(place, others + near) == "courier"
