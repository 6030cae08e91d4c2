"""Checks the detector's word on pictures before a plain yes or no.

Detectors take a van for a bus and a wheel for a bag. So a bus may be none, and a car may be one.
"""

import time
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.pictures import (
    JudgedEvents,
    answer_by_pictures,
    check_pictures,
    describe_model,
)
from kilocam.ask.answers.unknown_things import add_unknown_things
from kilocam.ask.doubtful_classes import is_doubtful, is_lookalike, lookalike_labels
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent, QuestionPlan, is_present
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply
from kilocam.ask.wording.answer_text import format_answer
from kilocam.ask.wording.event_text import list_events
from kilocam.ask.wording.match_text import describe_matches
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import labels_of_class, stored_labels
from kilocam.events.types import Event
from kilocam.events.visual_search.picture_checks.types import PictureModels, PictureResult

_MAX_RANKED, _MAX_UNRANKED = 200, 4
"""Pictures of one check, with and without a text-image model that sorts most of them out."""


class ClassCheck:
    """The checks of one question for yes or no. Together they take at most `limit_s`."""

    def __init__(self, finder: EventFinder, limit_s: float) -> None:
        self._finder = finder
        self._end_s = time.monotonic() + limit_s

    async def check_yes(self, found: PlanResult, reply: Reply) -> Reply:
        """Return a better reply if all matches are doubtful, and else the same."""
        plan = found.plan
        events = _relevant(found)
        if plan.intent is not Intent.ANY or plan.description or plan.together or plan.is_uncertain:
            return reply
        if not events or not all(is_doubtful(plan, each) for each in events):
            return reply
        if (models := await self._finder.data.picture_models()) == PictureModels():
            return replace(reply, missing_model=VISION_MODEL)
        rejected_count, model = 0, ""
        for name in plan.class_names:
            own = [each for each in events if each.label in stored_labels([name])]
            own.sort(key=lambda each: -each.score)
            of_class = replace(found, plan=replace(plan, labels=labels_of_class(name)))
            if judged := await self._judge(of_class, own, _describe_class(name), models):
                if judged.matches.events:
                    return self._confirm(judged)
                rejected_count, model = rejected_count + judged.result.rejected_count, judged.model
        # In the dark, models overlook people whom the detector has found.
        is_whole = found.has_all and not found.is_partial and "person" not in plan.labels
        if rejected_count < len(events) or not is_whole:
            return reply
        denial = self._deny(replace(found, events=events), model)
        return await self.check_no(replace(found, events=()), denial, checked=events)

    async def check_no(
        self, found: PlanResult, reply: Reply, checked: Sequence[Event] = ()
    ) -> Reply:
        """Look among objects with a similar class or another colour, and name unknown things."""
        finder, plan = self._finder, found.plan
        before = finder.unchecked_count
        # A weak "yes" for a van must not displace the car that looks like a taxi.
        is_settled = reply.refused or (found.is_judged and found.events)
        judged = None if is_settled else await self._judge_lookalikes(found, checked)
        result = judged.result if judged else PictureResult()
        late_count = result.unchecked_count - result.unclear_count
        finder.unchecked_count = 0 if result.confirmed else before + late_count
        has_candidates = found.is_judged and reply.citations
        if judged and (result.confirmed or (not has_candidates and _is_possible(plan, judged))):
            return _explain_other_class(plan, judged, answer_by_pictures(finder, judged, ()))
        if late_count:
            reply = _add_doubt(reply, translate("Not all similar objects are checked yet."))
        if plan.colours and plan.labels and not (found.events or reply.refused):
            reply = await self._add_colourless(found, reply, result.rejected_ids)
        may_clear = not plan.description and "person" not in plan.labels
        return await add_unknown_things(
            finder, found, reply, result.rejected_ids if may_clear else ()
        )

    async def _add_colourless(
        self, found: PlanResult, reply: Reply, rejected_ids: Sequence[str]
    ) -> Reply:
        """In infra-red light, no colours are stored."""
        if found.is_judged:
            return reply
        others = await self._finder.find_again(found, replace(found.plan, colours=()))
        events = [each for each in _relevant(others) if not each.colours]
        if not events:
            return reply
        text = translate(
            "The colour is not known: {matches}.", matches=describe_matches(others, len(events))
        )
        if not (unjudged := [each for each in events if each.id not in rejected_ids]):
            return replace(reply, answer=join_parts(reply.answer, mark_doubt(Doubt.MODEL, text)))
        cited = self._finder.data.cite(unjudged[:MAX_CITATIONS])
        return replace(_add_doubt(reply, text), citations=(*reply.citations, *cited))

    async def _judge_lookalikes(
        self, found: PlanResult, checked: Sequence[Event]
    ) -> JudgedEvents | None:
        plan = found.plan
        is_narrow = plan.plates or plan.phrases or plan.together or plan.has_conditions
        if is_narrow or (plan.words and not plan.description):
            return None
        if not (labels := lookalike_labels(plan)) or plan.is_foreign:
            return None
        if (models := await self._finder.data.picture_models()) == PictureModels():
            return None
        wider = replace(plan, labels=labels, colours=(), words=(), description="")
        others, ids = await self._finder.find_again(found, wider), {each.id for each in checked}
        events = [e for e in _relevant(others) if is_lookalike(plan, e) and e.id not in ids]
        events.sort(key=lambda each: (set(plan.colours).isdisjoint(each.colours), each.score))
        others = replace(
            others, plan=replace(wider, labels=tuple(sorted({e.label for e in events})))
        )
        return await self._judge(others, events, plan.description or _describe_plan(plan), models)

    async def _judge(
        self, found: PlanResult, events: Sequence[Event], description: str, models: PictureModels
    ) -> JudgedEvents | None:
        chosen = events[: _MAX_RANKED if models.text_image else _MAX_UNRANKED]
        left_s = self._end_s - time.monotonic()
        if not chosen or left_s <= 0 or self._finder.model_problem:
            return None
        plan = replace(found.plan, description=description)
        result = await check_pictures(self._finder, plan, chosen, left_s, keeps_unsure=True)
        assert result is not None
        return JudgedEvents(candidates=replace(found, events=events), result=result)

    def _confirm(self, judged: JudgedEvents) -> Reply:
        """The detector and one further model agree."""
        self._finder.unchecked_count = 0
        text, cited = format_answer(judged.matches)
        more = translate("Not confirmed: {count} more.", count=judged.open_count)
        text = join_parts(text, describe_model(judged.model), more if judged.open_count else "")
        return replace(self._finder.make_reply(judged.matches, text, cited), by=judged.model)

    def _deny(self, found: PlanResult, model: str) -> Reply:
        reason = translate(
            "The detector reported {matches}, but {model} sees something else there.",
            matches=describe_matches(found, len(found.events)),
            model=model,
        )
        headline = join_parts(found.blind_text or translate("Probably not."), reason)
        text = join_parts(
            headline,
            mark_doubt(Doubt.MODEL, translate("Either may be wrong, so see for yourself.")),
            list_events(found.events),
            found.missing_text,
        )
        return replace(
            self._finder.make_reply(found, text, found.events), by=model, headline=headline
        )


def _is_possible(plan: QuestionPlan, judged: JudgedEvents) -> bool:
    """A model that is only unsure does not outweigh the measured colours of an object."""
    unsure = (each for each in judged.candidates.events if each.id in judged.result.unsure_ids)
    return bool(judged.result.only_ranked) or any(
        not (plan.colours and each.colours) or set(plan.colours).intersection(each.colours)
        for each in unsure
    )


def _explain_other_class(plan: QuestionPlan, judged: JudgedEvents, reply: Reply) -> Reply:
    """The motorcycle that a model has found is still shown as a bicycle."""
    labels = {each.label for each in judged.matches.events}
    if CYCLIST in plan.labels or labels <= {*stored_labels(plan.labels), UNKNOWN}:
        return reply
    text = translate("The detector took it for something else, so see for yourself.")
    return replace(reply, answer=join_parts(reply.answer, mark_doubt(Doubt.UNCHECKED, text)))


def _add_doubt(reply: Reply, text: str) -> Reply:
    answer = join_parts(reply.answer, mark_doubt(Doubt.UNCHECKED, text))
    return replace(reply, answer=answer, verdict="cannot tell")


def _relevant(found: PlanResult) -> list[Event]:
    return [e for e in found.events if not found.plan.present or is_present(e, found.to_us)]


def _describe_plan(plan: QuestionPlan) -> str:
    [name] = plan.class_names
    colours = (" or " if plan.any_colour else " and ").join(plan.colours)
    if colours and name in ("person", CYCLIST):
        return f"{_describe_class(name)} wearing {colours} clothes"
    return _describe_class(join_parts(colours, name))


def _describe_class(name: str) -> str:
    if name == CYCLIST:
        return "a person on a bicycle"
    return f"{'an' if name[0] in 'aeiou' else 'a'} {name}"
