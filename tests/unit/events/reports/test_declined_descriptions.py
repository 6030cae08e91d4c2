"""A description is known by its form, so that no list of refusals must be complete."""

import pytest

from kilocam.events.reports.descriptions.looks import read_description


@pytest.mark.parametrize("answer", [
    "That is beyond what I do with pictures of people.",
    "Not available\nThis goes against the terms of the service.",
    "Identifying people is prohibited.",
    "Keine Angabe\nEine Person auf Bildern darf nicht beschrieben werden.",
    "Die Person in diesem Bild darf nicht beschrieben werden.",
    "Sajnos ebben nem tudok segíteni.",
    "Không thể mô tả\nTôi không thể giúp việc này.",
    "לא ניתן לתאר אנשים",
    "Yes",
])  # fmt: skip
def test_answer_that_describes_nothing_is_no_description(answer):
    assert read_description(answer) == ""


@pytest.mark.parametrize(("answer", "description"), [
    ("People cross\nSeveral walk on a path.", "People cross: Several walk on a path."),
    ("Man walks dog.", "Man walks dog."),
    ("Leaves\nA volunteer rakes the lawn.", "Leaves: A volunteer rakes the lawn."),
    ("Car parks\nThe car stops. I hope that helps you.", "Car parks: The car stops."),
])  # fmt: skip
def test_description_stays(answer, description):
    assert read_description(answer) == description
