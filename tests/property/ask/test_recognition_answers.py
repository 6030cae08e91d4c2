"""Any plan about sounds, states, parcels and faces is answered, with any names of boxes."""

from hypothesis import example, given
from hypothesis import strategies as st
from tests.property.ask.test_plan_answers import PLANS
from tests.unit.ask.recognising_home import DAYS, Home, box
from tests.unit.ask.test_answer_kinds import HAT
from tests.unit.ask.test_service import ask

from kilocam.ask import Plan

SUBJECTS = st.sampled_from([
    {"sounds": ["alarm"]}, {"sounds": ["x"]}, {"state_box": "gate"}, {"state_box": "{x}"},
    {"state_box": "gate", "states": ["open"]}, {"states": ["taken"]}, {"states": ["open"]},
    {"faces": ["stranger"]}, {"faces": ["not_seen"]}, {"names": ["anna"]}, {"names": ["{0}"]},
    {"absence": {"for_s": 600}},
])  # fmt: skip
NAMES = st.text("as(.*\\{ -é2門", min_size=1, max_size=6).map(str.strip).filter(bool)


@given(PLANS, st.lists(SUBJECTS, min_size=1, max_size=2), st.booleans())
@example(fields={"intent": "similar", "event": HAT.id}, subjects=[{"sounds": ["x"]}], changes=False)
def test_any_plan_gets_an_answer(fields, subjects, changes):
    further = {name: value for each in subjects for name, value in each.items()}
    plan = {**fields, "cameras": [], "classes": [], "further": further, "changes": changes}
    assert ask("", Home(*DAYS, HAT), plan=Plan.model_validate(plan)).answer


@given(NAMES, NAMES)
def test_names_of_a_box_change_no_other_question(name, state):
    data = Home(*DAYS, boxes=[box(name, state, "other")])
    assert ask(f"is the {name} {state}?", data).answer
    assert ask("was a person there today?", data).plan.further is None
