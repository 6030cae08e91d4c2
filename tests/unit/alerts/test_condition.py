"""Conditions that contradict themselves are refused at the field to change."""

import pytest

from kilocam.alerts.condition import Condition, check_condition
from kilocam.alerts.notifications import RuleConditions
from kilocam.fleet import InvalidField


@pytest.mark.parametrize(
    ("fields", "refused"),
    [
        ({"classes": ["car"], "excluded_classes": ["vehicle"]}, "excluded_classes"),
        ({"classes": ["car"], "any_event": True}, "any_event"),
        ({"colours": ["mauve"]}, "colours"),
        ({"classes": ["speech"], "colours": ["red"]}, "colours"),
        ({"classes": ["sound"], "description": "a dog"}, "description"),
        ({"phrases": ["?!"]}, "phrases"),
        ({"classes": ["person"], "phrases": ["help me"]}, "phrases"),
        ({"direction": "left_to_right"}, "direction"),
        ({"problems": ["not_copied"]}, "problems"),
        ({"plate_lists": ["staff"]}, "plates"),
        ({"plate": "-"}, "plate"),
        ({"plate": "*", "classes": ["dog"]}, "classes"),
        ({"timezone": "Mars/Olympus"}, "timezone"),
        ({"absence": {}}, "absence"),
        ({"absence": {"by": "09:00", "for_s": 600}}, "absence"),
        ({"sounds": ["purring"]}, "sounds"),
        ({"sounds": ["siren"], "zones": ["porch"]}, "zones"),
        ({"sounds": ["siren"], "states": ["open"]}, "states"),
        ({"sounds": ["siren"], "classes": ["sound", "person"]}, "classes"),
        ({"state_box": "gate", "faces": ["known"]}, "faces"),
        ({"states": ["delivered"], "min_seconds": 60}, "min_seconds"),
        ({"faces": ["unknown"]}, "faces"),
        ({"faces": ["stranger"], "names": ["Anna"]}, "faces"),
        ({"faces": ["stranger"], "plates": "unlisted"}, "plates"),
        ({"faces": ["stranger"], "excluded_classes": ["person"]}, "excluded_classes"),
        ({"names": ["*"]}, "names"),
        ({"names": ["Anna"], "min_count": 2}, "min_count"),
    ],
)
def test_contradiction_is_refused_at_its_field(fields, refused):
    with pytest.raises(InvalidField) as error:
        check_condition(Condition(**fields))
    assert error.value.field == refused


def test_other_triggers_refuse_fields_that_they_would_ignore():
    RuleConditions(name="a", trigger="health", problems=["not_copied"], groups=["Front"]).check()
    for trigger in ("health", "search"):
        with pytest.raises(InvalidField, match="trigger") as error:
            RuleConditions(name="a", trigger=trigger, min_seconds=5).check()
        assert error.value.field == "min_seconds"


def test_defaults_are_empty_so_that_earlier_releases_can_ignore_them():
    assert [name for name, value in Condition() if value] == ["hours"]
