"""Validation of query parameters."""

import pytest

from kilocam.api.endpoints.events.events import ListEvents
from kilocam.api.input_checks import read_query
from kilocam.fleet.access import Problem

FIELDS = ListEvents.model_fields


def test_repeated_list_is_joined() -> None:
    pairs = [("class", "person"), ("class", "dog"), ("camera", "gate,yard"), ("limit", "5")]
    assert read_query(pairs, FIELDS) == {"class": "person,dog", "camera": "gate,yard", "limit": "5"}


@pytest.mark.parametrize(
    ("pairs", "name", "word"),
    [
        ([("clas", "dog")], "clas", "'class'"),
        ([("label", "dog")], "label", "class"),  # the attribute's name is not the field's
        ([("limit", "5"), ("limit", "50")], "limit", "twice"),
        ([("t", "1")], "t", "no such"),
    ],
)
def test_unknown_or_repeated_parameter_is_refused(
    pairs: list[tuple[str, str]], name: str, word: str
) -> None:
    with pytest.raises(Problem, match=word) as caught:
        read_query(pairs, FIELDS)
    assert caught.value.status == 422
    assert caught.value.facts["errors"][0]["field"] == name  # type: ignore[index]  # JSON


def test_common_extra_parameters_are_ignored() -> None:
    added = [("tenant", "acme"), ("token", "x"), ("again", "1"), ("_", "2"), ("_HLS_msn", "3")]
    assert read_query([*added, ("limit", "5"), ("limit", "5")], FIELDS) == {"limit": "5"}
    assert read_query([("t", "1"), ("nocache", "2")], {}, file=True) == {}
