"""Plans that are understood, but ask for what no event holds: a name, or the past of a door."""

from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.grammar.refusals import NO_STATES, WHO
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.core.languages import translate

_STATES = frozenset({"open", "opened", "closed", "shut", "light", "lights", "locked", "unlocked"})


async def resolve_name(finder: EventFinder, plan: QuestionPlan) -> QuestionPlan:
    """Search a name in signs and speech. If none has it, only the people can be shown.

    Raises:
        UnsupportedQuestion: an alert would wait for somebody.
    """
    if not (plan.is_name and plan.labels):
        return plan
    if plan.intent is Intent.ALERT:
        raise UnsupportedQuestion(translate(WHO))
    in_texts = apply_remainder(replace(plan, labels=()), plan.remainder)
    if (await finder.find(in_texts)).events:
        return in_texts
    people = replace(plan, intent=Intent.FIND, is_name=False, asks_who=True, versus=None, per="")
    return apply_remainder(people, ())


def refuse_past_state(plan: QuestionPlan) -> None:
    """Events in front of an open door tell neither how long it was open, nor how often."""
    is_amount = plan.intent in (Intent.HOW_LONG, Intent.COUNT) and not plan.labels
    if is_amount and plan.description and _STATES.intersection(plan.remainder):
        raise UnsupportedQuestion(translate(NO_STATES))
