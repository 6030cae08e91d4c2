"""Says what a proposed alert waits for."""

from collections.abc import Iterator, Sequence

from kilocam.alerts.condition import ANY_PLATE, Condition
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.text_format import format_length, join_parts, join_words
from kilocam.ask.wording.event_text import (
    add_limits,
    describe_place,
    describe_subject,
    name_class,
    quote_all,
)
from kilocam.core.languages import translate
from kilocam.core.problem_kinds import describe_problem
from kilocam.core.units import SECOND_US


def describe_proposal(plan: QuestionPlan, condition: Condition) -> str:
    """Describe the subject and the place, and then each further part in a sentence."""
    what: str = describe_subject(plan, 2)
    if condition.problems:
        what = add_limits(quote_all([describe_problem(e).title for e in condition.problems]), plan)
    elif condition.absence:
        what = translate("no {things}", things=what)
    first = translate("Proposed alert: {what}.", what=join_parts(what, describe_place(plan)))
    return join_parts(first, *_describe_further(condition))


def _describe_further(condition: Condition) -> Iterator[str]:
    if condition.rules:
        yield translate("It counts the hits of the rule {rules}.", rules=quote_all(condition.rules))
    if condition.direction == "left_to_right":
        yield translate("Only the way in counts.")
    elif condition.direction:
        yield translate("Only the way out counts.")
    if condition.min_count:
        yield translate("At least {count} must be in view at once.", count=condition.min_count)
    if condition.with_classes:
        things = _name_classes(condition.with_classes, 1)
        yield translate("In view at the same time: {things}.", things=things)
    if condition.excluded_classes:
        things = _name_classes(condition.excluded_classes, 2)
        yield translate("{things!c} do not count.", things=things)
    if condition.plate == ANY_PLATE:
        yield translate("Each plate that is read counts.")
    if (absence := condition.absence) and absence.for_s:
        length = format_length(absence.for_s * SECOND_US, zeros=False)
        yield translate("It fires when that has lasted {length}.", length=length)
    elif absence:
        yield translate(
            "It fires at {end} if that has lasted since {start}.",
            start=absence.since,
            end=absence.by,
        )


def _name_classes(names: Sequence[str], many: int) -> str:
    return join_words([name_class(each, many) for each in names])
