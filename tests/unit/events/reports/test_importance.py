"""Importance follows from plain facts, and names them."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from tests.unit.ask.test_service import person

from kilocam.events.reports.story.facts import ObjectPath, PathHit, Surroundings
from kilocam.events.reports.story.importance import judge_importance

LOITERS = PathHit(title="Lawn", kind="loitering", direction="", at_us=0)


def judge(hour=12, seconds=5, hits=(), around=None, **fields):
    start_us = int(datetime(2027, 1, 4, hour, tzinfo=UTC).timestamp()) * 10**6
    times = {"start_us": start_us, "end_us": start_us + seconds * 10**6, "camera": "yard"}
    event = replace(person("a", 10, 2), **times | fields)
    path = ObjectPath(hits=hits, surroundings=Surroundings(**around or {}))
    return judge_importance(event, path, UTC)


@pytest.mark.parametrize(("given", "reasons", "is_important"), [
    ({}, "", False),
    ({"hour": 2}, "small_hours", True),
    ({"hour": 23}, "night", True),
    ({"hour": 2, "label": "cat"}, "", False),
    ({"hour": 2, "seconds": 0, "score": 0.7}, "", False),
    ({"hour": 2, "face": "known"}, "small_hours known", False),
    ({"face": "known"}, "", False),
    ({"face": "stranger"}, "stranger", True),
    ({"label": "sound", "sound": "breaking glass"}, "sound", True),
    ({"label": "package", "state": "taken"}, "parcel", True),
    ({"seconds": 40}, "", False),
    ({"seconds": 40, "camera": "front-door"}, "stay_at_door", True),
    ({"seconds": 20, "around": {"is_beside_vehicle": True}}, "", False),
    ({"hour": 2, "seconds": 20, "around": {"is_beside_vehicle": True}},
     "small_hours stay_at_car", True),
    ({"hits": (LOITERS,)}, "loitering", True),
    ({"hour": 2, "around": {"other_days": 1}}, "small_hours other_nights", True),
    ({"around": {"earlier_visits": 2}}, "returns", True),
    ({"around": {"watched_days": 7}}, "rare_person", True),
    ({"around": {"watched_days": 2}}, "", False),
    ({"label": "dog", "around": {"watched_days": 7}}, "rare", False),
    ({"hour": 23, "around": {"usual_count": 70, "other_days": 4}}, "night usual", False),
    ({"hour": 2, "around": {"is_like_dismissed": True}}, "small_hours dismissed", False),
    ({"around": {"has_alert": True}}, "alert", True),
    ({"around": {"has_alert": True, "is_identified": True}}, "", False),
])  # fmt: skip
def test_reasons(given, reasons, is_important):
    found = judge(**given)
    assert (" ".join(found.reasons), found.is_important) == (reasons, is_important)
