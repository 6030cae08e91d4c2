"""Lets the grammar read the rest of a sentence about a sound or a state.

The sound or the box is replaced by a noun of a class. So times, places, comparisons, absences and
follow-ups need no second grammar.
"""

import re
from dataclasses import replace

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.conditions import Read
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.events.search.lexicon import LINKS

STAND_IN = "sheep"
"""It is its own plural, and no idiom names it."""
_AGENT = re.compile(r"\b(?:(?:some|any)(?:one|body)|(?:a )?person|people)\b")


def read_with_stand_in(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan without a class; None unless the stand-in is its only subject."""
    text, asks_who = re.subn(r"^(?:and )?who\b", "show", _AGENT.sub(" ", text))
    plan = read(" ".join(text.split()), replace(context, rules=()))
    sides = filter(None, (plan, plan.versus))
    if (
        plan.event
        or plan.phrases
        or any(each.labels != (STAND_IN,) for each in sides)
        or plan.further.with_classes
        or plan.further.min_count
    ):
        return None
    if plan.intent in (Intent.SUMMARY, Intent.PEAK):
        intent = Intent.ANY if re.match(r"(?:\w+ ){0,2}anything", text) else Intent.FIND
        plan = replace(plan, intent=intent, action=False)
    versus = plan.versus and _without_class(plan.versus)
    return replace(_without_class(plan), versus=versus, asks_who=bool(asks_who))


def _without_class(plan: QuestionPlan) -> QuestionPlan:
    words = [each for each in plan.remainder if each != STAND_IN]
    plan = replace(plan.without_recognition(), labels=())
    return apply_remainder(plan, () if LINKS.issuperset(words) else words)
