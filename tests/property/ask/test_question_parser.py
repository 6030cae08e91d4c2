"""Any question is parsed or refused, and its plan comes back unchanged."""

import re

from hypothesis import given
from hypothesis import strategies as st

from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.public_plan import from_public, to_public
from kilocam.ask.question_parser import parse_question
from kilocam.events.errors import InvalidEventRequest

NOW = 20_000 * 86_400_000_000
_WORDS = re.findall(
    r"\S+",
    """
    how many was were there any first last when which camera cameras what said people cars
    red
    gate yard dark recording long is the at in yesterday today "fire" 12 event count find show me
    crossed line with or and walked offline footage colour""",
)
questions = st.lists(st.sampled_from(_WORDS), max_size=12).map(" ".join) | st.text(max_size=80)
QUESTION_WORDS = ["people", "car", "how", "many", "red", "last", "first", "today", "dark", "is",
                  "fire", "or", "which", "camera", "what", "recording", "long"]  # fmt: skip


def read(text: str, cameras: list[str]) -> QuestionPlan | None:
    try:
        return parse_question(text, cameras=cameras, now_us=NOW)
    except InvalidEventRequest:
        return None


@given(questions)
def test_any_question_is_parsed_or_refused(text: str) -> None:
    plan = read(text, ["gate", "yard", "cam-12"])
    if plan is None or plan.intent in (Intent.EVENT, Intent.SIMILAR):
        return
    assert set(plan.cameras) <= {"gate", "yard", "cam-12"}
    assert (plan.from_us is None) == (plan.to_us is None)
    assert from_public(to_public(plan), cameras=["gate", "yard", "cam-12"], now_us=NOW) == plan


@given(questions, st.lists(st.sampled_from(QUESTION_WORDS), unique=True, max_size=5))
def test_camera_names_do_not_change_plans(text: str, named: list[str]) -> None:
    if any(f"camera {name}" in text or f"{name} camera" in text for name in named):
        return
    if any(f"{before} {name}" in text for name in named for before in ("cameras", "cam", "at")):
        return
    assert read(text, ["gate", "yard"]) == read(text, ["gate", "yard", *named])
