"""Decides how a question with conditions is answered. A condition is applied or refused."""

from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace

from kilocam.ask.answers.absences import answer_absence
from kilocam.ask.answers.comparisons import count_for_each
from kilocam.ask.answers.condition_checks import is_excluded, needs_neighbours
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import answer_occasions
from kilocam.ask.answers.rule_hits import count_hits, resolve_rules
from kilocam.ask.plan import FOOTAGE_INTENTS, Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.types import Reply
from kilocam.core.languages import translate
from kilocam.events.search.query_parser import stored_labels

_WITHOUT_EVENTS = frozenset({*FOOTAGE_INTENTS, Intent.LOOK_NOW})
_ABOUT_TIMES = frozenset({Intent.FIRST, Intent.LAST, Intent.WHEN, Intent.HOW_LONG})
_FOR_ABSENCE = _ABOUT_TIMES | {Intent.ANY, Intent.COUNT, Intent.FIND}
_FOR_EACH = frozenset({Intent.COUNT, Intent.FIND, Intent.WHEN, Intent.WHICH_CAMERA})
_Answer = Callable[[EventFinder, QuestionPlan, float], Awaitable[Reply]]


async def resolve_conditions(finder: EventFinder, plan: QuestionPlan) -> QuestionPlan:
    """Return the plan with the zones and rules that it names; both sides share the conditions.

    Raises:
        UnsupportedQuestion: a condition cannot be applied to this kind of question.
    """
    if plan.versus:
        shared = replace(plan.versus, further=plan.further, related=plan.related)
        plan = replace(plan, versus=await resolve_rules(finder, shared))
    if plan.intent not in _WITHOUT_EVENTS and plan.intent is not Intent.ALERT:
        plan = await resolve_rules(finder, plan)
    for reason in _find_obstacles(plan):
        raise UnsupportedQuestion(reason)
    if plan.related and not plan.event:
        sides = filter(None, (plan, plan.versus))
        finder.data.focus(list(dict.fromkeys(e for side in sides for e in finder.cameras_of(side))))
    return plan


def choose_condition_answer(plan: QuestionPlan) -> _Answer | None:
    """Return the answer that a condition needs; None if it only selects events."""
    further, intent = plan.further, plan.intent
    if plan.event or plan.neighbour or intent is Intent.ALERT:
        return None
    if further.absence:
        return answer_absence
    if plan.per:
        return count_for_each
    if _needs_judging(plan):
        return None
    if further.rules and intent in (Intent.COUNT, Intent.ANY) and not plan.newest:
        return count_hits
    is_moment = further.rules and intent is not Intent.HOW_LONG
    is_timed = is_moment or (needs_neighbours(plan) and not further.rules)
    if (is_timed and intent in _ABOUT_TIMES) or (further.min_count > 1 and intent is Intent.COUNT):
        return answer_occasions
    return None


def _needs_judging(plan: QuestionPlan) -> bool:
    return bool(plan.description or (plan.words and not plan.searches_text))


def _find_obstacles(plan: QuestionPlan) -> Iterator[str]:
    further, intent = plan.further, plan.intent
    if intent is Intent.ALERT:
        return
    if intent in _WITHOUT_EVENTS and (plan.has_conditions or plan.per):
        yield translate("That condition applies only to events. Ask for people or things.")
    if plan.labels and all(is_excluded(plan, each) for each in stored_labels(plan.labels)):
        yield translate("The question leaves out all that it asks for.")
    if plan.event:  # the conditions are those of the answer that has cited it
        return
    if plan.per and (intent not in _FOR_EACH or further.absence or plan.newest):
        yield translate('For each hour, day or camera I can only count. Ask "how many".')
    if absence := further.absence:
        if (absence.by is None) == (absence.for_s is None):
            yield translate("For an absence, name either a duration or a time of day.")
        if intent not in _FOR_ABSENCE:
            yield translate("Of an absence I can tell whether, when, how often and how long.")
    measures_time = absence or (intent is Intent.HOW_LONG and needs_neighbours(plan))
    is_vague = _needs_judging(plan) or (absence and plan.is_uncertain)
    if is_vague and (measures_time or further.min_count > 1):
        yield translate("I can check that only by class and colour. Leave out the description.")
