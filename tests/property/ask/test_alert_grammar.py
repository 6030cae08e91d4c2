"""Whichever parts an alert combines, its condition has all of them."""

from hypothesis import given
from hypothesis import strategies as st
from tests.unit.ask.test_alert_sentences import read, spell

from kilocam.ask.public_plan import to_public

SUBJECTS = {
    "a vehicle": "classes=vehicle", "a red vehicle": "classes=vehicle colours=red",
    "at least 3 vehicles": "classes=vehicle min_count=3",
    "more than four vehicles": "classes=vehicle min_count=5",
    "an unknown plate": "classes=vehicle plates=unlisted",
}  # fmt: skip
OTHERS = {"": "", "except trucks": "excluded_classes=truck", "with a dog": "with_classes=dog"}
VERBS = {
    "comes": "", "is speeding": "rules=limit", "crosses the shop door": "rules=shop-door",
    "goes out through the shop door": "rules=shop-door direction=right_to_left",
    "is at the gate": "cameras=gate", "is on the lawn": "zones=lawn",
    "has not come by 9": "by=09:00", "has not been at gate for 2 hours": "cameras=gate for_s=7200",
    "stays 90 seconds": "min_seconds=90",
}  # fmt: skip
DAYS = {"": "", "on weekends": "days=5,6", "on mondays": "days=0"}
TABLES = (SUBJECTS, OTHERS, VERBS, DAYS)


@given(
    st.tuples(*(st.sampled_from(list(each)) for each in TABLES)),
    st.sampled_from(["{}", "Tell me when {}.", "If {}, alert me"]),
    st.sampled_from([str, str.upper, str.title]),
)
def test_no_part_is_lost(parts, frame, case):
    reading = read(case(frame.format(" ".join(parts))))
    fields = " ".join(table[part] for table, part in zip(TABLES, parts, strict=True))
    assert (spell(reading.condition), reading.note) == (set(fields.split()), "")
    assert read(plan=to_public(reading.plan)).condition == reading.condition
