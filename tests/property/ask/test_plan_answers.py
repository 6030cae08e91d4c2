"""Whatever plan a client or a model sends, Kilocam answers or refuses it."""

from datetime import UTC, datetime, timedelta

from hypothesis import given
from hypothesis import strategies as st
from tests.unit.ask.test_answer_kinds import HAT, PLAIN, House, at
from tests.unit.ask.test_service import NOW, TalkingModel, ask, said

from kilocam.ask import Plan
from kilocam.ask.plan import Intent
from kilocam.core.languages import language_codes

SCHEMA = Plan.model_json_schema()["properties"]
HOURS_AGO = st.sampled_from([-5, 0, 1, 30, 2000, 400_000, 17_000_000])
TIMES = HOURS_AGO.map(lambda n: datetime.fromtimestamp(NOW / 1e6, UTC) - timedelta(hours=n))


def some(*values):
    return st.lists(st.sampled_from(values), max_size=2)


PART = {
    "classes": some("person", "vehicle", "cyclist", "speech", "text"),
    "cameras": some("door-0", "door-1"), "from": TIMES, "to": TIMES,
}  # fmt: skip
PLANS = st.fixed_dictionaries(
    {"intent": st.sampled_from(Intent), "language": st.sampled_from(language_codes())},
    optional={
        **PART,
        "versus": st.fixed_dictionaries({}, optional=PART),
        "words": some("red", "hat", "without", "leaves", "{count}", '"x"', "line"),
        "options": some(*SCHEMA["options"]["items"]["enum"]),
        "unit": st.sampled_from(SCHEMA["unit"]["enum"]),
        "event": st.just(HAT.id),
        "hours": st.just({"start": "22:00"}),
        "min_seconds": st.just(10),
        "action": st.booleans(),
        "ever": st.booleans(),
        "route": st.sampled_from(["after", "before"]),
    },
)


@given(PLANS, st.sampled_from([None, [], [HAT]]))
def test_any_plan_gets_an_answer(fields, shown):
    data = House(HAT, PLAIN, at("bike", -3, "bicycle"), said("hello", 50), shown=shown)
    reply = ask("", data, plan=Plan.model_validate(fields))
    assert reply.answer
    assert {each.event_id for each in reply.citations} <= {each.id for each in data.found}


@given(st.text() | st.sampled_from([HAT.id, f"cars like {HAT.id}", "how many dogs at door-1?"]))
def test_answer_of_a_model_names_no_event_and_adds_no_camera(answer):
    reply = ask("tot up the cars, old chap", House(HAT), TalkingModel(answer).model)
    assert reply.plan is None or (reply.plan.event, reply.plan.cameras) == (None, ())
