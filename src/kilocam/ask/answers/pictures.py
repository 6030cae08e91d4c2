"""Answers that need pictures: "a man with a hat", "is the garage door open?".

Models only say yes or no to one picture at a time; the sentences are Kilocam's. So an order that is
written in a picture can only change the result for that picture.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import takewhile

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.caller_data import ToolRefused
from kilocam.ask.headline import Doubt, mark_doubt, mark_verdict
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import MAX_CITATIONS, PlanResult
from kilocam.ask.text_format import format_camera, format_clock, join_parts, join_words
from kilocam.ask.types import BUILT_IN, CurrentPicture, Reply, Step
from kilocam.ask.wording.answer_text import count_present, format_answer
from kilocam.ask.wording.event_text import describe_event, list_events
from kilocam.ask.wording.match_text import describe_matches
from kilocam.core.languages import translate, translate_count
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event
from kilocam.events.visual_search.picture_checks.endpoint_model import estimate_further_tokens
from kilocam.events.visual_search.picture_checks.types import (
    PictureModels,
    PictureRequest,
    PictureResult,
)

_NEED_ONE = frozenset({Intent.ANY, Intent.FIRST, Intent.LAST})
_LISTED = frozenset({Intent.ANY, Intent.COUNT, Intent.FIND, Intent.SUMMARY})
_MAX_PICTURES_NOW = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class JudgedEvents:
    """Events that match the fields of a plan, and what models say of their pictures."""

    candidates: PlanResult
    result: PictureResult
    may_be_hidden: bool = False
    """What is asked for may lie outside the pictures, so they cannot deny it."""

    @property
    def matches(self) -> PlanResult:
        """The events that show the description, newest first, as if it were one of their fields."""
        events = sorted(self.result.confirmed or self.result.likely, key=lambda e: -e.start_us)
        return replace(self.candidates, events=events, is_judged=True)

    @property
    def model(self) -> str:
        """The model whose result counts."""
        is_guess = self.result.likely and not self.result.confirmed
        return self.result.models[0 if is_guess else -1] if self.result.models else BUILT_IN

    @property
    def open_count(self) -> int:
        """Candidates that are neither matches nor rejected."""
        return len(self.candidates.events) - len(self.matches.events) - self.result.rejected_count


async def judge_pictures(
    finder: EventFinder, found: PlanResult, limit_s: float, *, keeps_unsure: bool = False
) -> JudgedEvents | None:
    """Let models check the description of a plan.

    Returns None without a model or candidate, and unless `keeps_unsure`, if they decide nothing.
    """
    plan = found.plan
    if plan.labels == (CYCLIST,) and not found.events and not plan.description:
        # A cyclist who stops, or whom the camera follows, has the track of a parked bicycle.
        plan = replace(plan, labels=("bicycle",), description="a person on a bicycle")
    if not plan.description:
        return None
    models = await finder.data.picture_models()
    if not can_judge(models, plan):
        return None
    candidates = await _find_candidates(finder, found, plan)
    if not candidates.events or (plan.intent is Intent.FIRST and not candidates.has_all):
        return None
    result = await check_pictures(
        finder, plan, candidates.events, limit_s, keeps_unsure=keeps_unsure
    )
    if result is None:
        return None
    judged = JudgedEvents(
        candidates=await finder.with_coverage(candidates),
        result=result,
        may_be_hidden=_may_be_hidden(found.plan, candidates.events),
    )
    if result.unchecked_count < len(candidates.events) and not (
        result.confirmed and _needs_one(plan)
    ):
        can_confirm = models.vision and not plan.is_foreign
        finder.unchecked_count += result.unchecked_count - result.unclear_count
        finder.unchecked_count += len(result.only_ranked) if can_confirm else 0
    return judged


def can_judge(models: PictureModels, plan: QuestionPlan) -> bool:
    """Whether one of these models can read the description of a plan."""
    return bool(models.text_image or (models.vision and not plan.is_foreign))


def _may_be_hidden(plan: QuestionPlan, candidates: Sequence[Event]) -> bool:
    """The crop of a bicycle has no helmet, and that of a person seldom has the dog."""
    seen = {each.label for each in candidates}
    has_each = plan.together and all(seen & set(stored_labels(each)) for each in plan.together)
    is_rider = CYCLIST in plan.labels and plan.description
    return bool(has_each or is_rider or plan.unseen or not plan.labels)


async def check_pictures(
    finder: EventFinder,
    plan: QuestionPlan,
    events: Sequence[Event],
    limit_s: float,
    *,
    keeps_unsure: bool = False,
) -> PictureResult | None:
    """Check these events, and report the progress; for None see `judge_pictures`."""
    total = len(events)

    def report(result: PictureResult) -> None:
        count = len(result.confirmed)
        checked = count + result.rejected_count
        given = {"checked": checked, "total": total, "found": count}
        finder.report_step(
            Step(action="look", arguments=given, result=f"{count} of {checked} show it")
        )

    request = PictureRequest(
        events=_in_order(plan, events),
        description=plan.description,
        is_english=not plan.is_foreign,
        limit_s=limit_s,
        enough=1 if _needs_one(plan) else None,
        in_order=_needs_one(plan) and plan.intent is not Intent.ANY,
        spent_tokens=finder.spent_tokens,
        sent_count=finder.sent_count,
        is_for_alert=plan.intent is Intent.ALERT,
    )
    result = await finder.data.check_pictures(request, report)
    finder.sent_count += result.sent_count
    finder.spent_tokens += result.sent_count * estimate_further_tokens(plan.description)
    if result.problem:
        finder.model_problem = result.problem
        finder.report_step(Step(action="model", result=result.problem))
    if result.unchecked_count == total:
        finder.unchecked_count += total - result.unclear_count
        return result if keeps_unsure else None
    return result


def _needs_one(plan: QuestionPlan) -> bool:
    return plan.intent in _NEED_ONE or plan.newest


def _in_order(plan: QuestionPlan, events: Sequence[Event]) -> list[Event]:
    if plan.intent is Intent.FIRST:
        return sorted(events, key=lambda each: each.start_us)
    return sorted(events, key=lambda each: -plan.last_us(each))


async def _find_candidates(
    finder: EventFinder, found: PlanResult, plan: QuestionPlan
) -> PlanResult:
    found = await finder.find_again(found, replace(plan, words=(), labels=plan.candidate_labels))
    if not found.events and plan.labels == (CYCLIST,):
        found = await finder.find_again(found, replace(found.plan, labels=("bicycle",)))
    if not found.events and set(found.plan.colours) <= set(found.plan.description.split()):
        # Stored colours are wrong in bad light, so the model gets a try.
        found = await finder.find_again(found, replace(found.plan, colours=()))
    return replace(
        found,
        plan=replace(found.plan, looks=(), body_styles=(), motion=(), together=(), description=""),
        events=[each for each in found.events if each.shows_object],
    )


def answer_by_pictures(
    finder: EventFinder, judged: JudgedEvents, mentions: Sequence[Event]
) -> Reply:
    """Word what models found; `mentions` are events whose texts have the words of the question."""
    matches = judged.matches
    if matches.events and matches.plan.intent not in _LISTED:
        plan, others_text = matches.plan, ""
        if plan.newest or (plan.one and plan.intent is Intent.HOW_LONG):
            chosen, others_text = _choose_one(judged)
            matches = replace(matches, events=[chosen])
        text, cited = format_answer(matches)
        if rival := _unconfirmed_rival(judged):
            doubt = translate("It may also be this one: {event}.", event=describe_event(rival))
            others_text = join_parts(others_text, mark_doubt(Doubt.UNCHECKED, doubt))
        text = join_parts(text, others_text, describe_check(judged))
    else:
        # To "when" and "how many", a citation would say that this is the one.
        shows_candidates = not matches.events and matches.plan.intent in (Intent.ANY, Intent.FIND)
        cited = list(_unconfirmed(judged) if shows_candidates else matches.events)[:MAX_CITATIONS]
        text = join_parts(_list_matches(judged), _describe_checked(judged), matches.missing_text)
    if others := [each for each in mentions if each not in cited][: MAX_CITATIONS - len(cited)]:
        listed = "; ".join(map(describe_event, others))
        text += " " + translate("Signs, speech or captions mention it: {events}.", events=listed)
    return replace(finder.make_reply(matches, text, [*cited, *others]), by=judged.model)


def _unconfirmed_rival(judged: JudgedEvents) -> Event | None:
    """A candidate before the first match or after the last one, of which the models are unsure."""
    matches = judged.matches
    if matches.plan.intent not in (Intent.FIRST, Intent.LAST):
        return None
    unsure = (each for each in judged.candidates.events if each.id in judged.result.unsure_ids)
    ordered = _in_order(matches.plan, [*matches.events, *unsure])
    rivals = takewhile(lambda each: each not in matches.events, ordered)
    return max(rivals, key=lambda each: each in judged.result.likely, default=None)


def _choose_one(judged: JudgedEvents) -> tuple[Event, str]:
    """Return the event that "the man in the blue jacket" means, and a sentence about the others."""
    matches, clearest = judged.matches, judged.result.clearest
    last, count = max(matches.events, key=lambda each: each.end_us), len(matches.events)
    if clearest and clearest != last and not matches.plan.newest:
        return clearest, translate("This is the clearest of {count} that fit.", count=count)
    if count > 1:
        return last, translate("This is the last of {count} that fit.", count=count)
    return last, ""


def describe_check(judged: JudgedEvents) -> str:
    """Say which model has chosen the events of an answer, and among how many."""
    return join_parts(describe_model(judged.model), _describe_checked(judged))


def describe_model(model: str) -> str:
    """Say that an answer depends on a model."""
    text = translate("{model} has judged the pictures, and may be wrong.", model=model)
    return mark_doubt(Doubt.MODEL, text)


def _unconfirmed(judged: JudgedEvents) -> list[Event]:
    """The candidates that the user should look at if none is a match, the most hopeful first."""
    found = judged.candidates
    if judged.may_be_hidden and found.plan.labels and found.plan.intent is Intent.ANY:
        ruled_out = set[str]()
    elif judged.open_count:
        ruled_out = set(judged.result.rejected_ids)
    else:
        return []
    left = (each for each in found.events if each.id not in ruled_out)
    return sorted(left, key=lambda each: each.id not in judged.result.unsure_ids)


def _describe_no_match(judged: JudgedEvents) -> str:
    found, result = judged.candidates, judged.result
    rejected = translate_count(
        result.rejected_count,
        "The one picture that was checked does not show what you asked for, according to "
        "{model}, which may be wrong.",
        "None of {count} pictures shows what you asked for, according to {model}, which may be "
        "wrong.",
        model=judged.model,
    )
    if not (events := _unconfirmed(judged)):
        is_proof = found.has_all and not (found.is_partial or judged.may_be_hidden)
        return join_parts(found.blind_text, mark_verdict("no", rejected) if is_proof else rejected)
    is_late = result.unchecked_count > result.unclear_count
    reason = translate(
        "Not all pictures are checked yet." if is_late else "The pictures do not show it clearly."
    )
    return join_parts(
        translate(
            "I can't tell: I found {matches}, but could not confirm what you asked for.",
            matches=describe_matches(found, len(found.events)),
        ),
        mark_doubt(Doubt.UNCHECKED, reason),
        list_events(events),
        rejected if result.rejected_count else "",
    )


def _list_matches(judged: JudgedEvents) -> str:
    plan, events = judged.matches.plan, judged.matches.events
    if not events:
        return _describe_no_match(judged)
    rest = join_parts(describe_model(judged.model), list_events(events))
    if plan.unseen or not judged.result.confirmed:
        text = translate_count(
            len(events),
            "Perhaps. {count} event looks like it.",
            "Perhaps. {count} events look like it.",
        )
        return join_parts(text, rest)
    text = translate_count(
        len(events),
        "At least {count} event shows what you asked for.",
        "At least {count} events show what you asked for.",
    )
    text = join_parts(text, rest)
    if plan.present:
        count = count_present(judged.matches)
        if not count:  # no "no": an unchecked one may be there
            return text
        text = join_parts(text, translate("{count} still there.", count=count))
    return join_parts(translate("Yes."), text) if plan.intent is Intent.ANY else text


def _describe_checked(judged: JudgedEvents) -> str:
    found = judged.candidates
    total = len(found.events)
    parts = [
        translate(
            "Candidates: {matches}. Checked: {count}.",
            matches=describe_matches(found, total),
            count=total - judged.open_count,
        )
    ]
    if 0 < judged.open_count < total:
        parts.append(translate("The others may show it too."))
    if not found.has_all:
        parts.append(translate("Older events were not checked."))
    if not found.plan.labels:
        parts.append(describe_only_objects())
    return join_parts(*parts)


def describe_only_objects() -> str:
    """Say that a thing without a class is only found beside an object."""
    text = translate("I only check pictures of people, vehicles, animals and bags that were found.")
    return mark_doubt(Doubt.MODEL, text)


async def look_now(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Answer a question about the state of something by the newest picture of its camera."""
    cameras = plan.cameras or finder.names
    shown = Reply(
        answer=translate("I can't judge that. See for yourself."),
        coverage=translate("Nothing was checked."),
        refused=True,
        pictures=tuple(CurrentPicture(camera=each) for each in cameras[:_MAX_PICTURES_NOW]),
    )
    if not cameras:
        return replace(shown, answer=translate("There is no camera."))
    if not plan.description:
        names = join_words([format_camera(each.camera) for each in shown.pictures])
        text = translate("The newest picture of {cameras}.", cameras=names)
        return replace(shown, answer=text, refused=False)
    model = (await finder.data.picture_models()).vision
    if plan.is_foreign or not model:
        return replace(shown, missing_model="" if plan.is_foreign else VISION_MODEL)
    if len(cameras) > 1:  # a model also says yes or no to a picture without the thing
        return replace(shown, answer=translate("Name the camera that shows it."))
    [camera] = cameras
    try:
        is_so, at_us = await finder.data.look_now(camera, plan.description, limit_s)
    except ToolRefused:
        text = translate("{camera} has no current picture.", camera=format_camera(camera))
        return replace(shown, answer=text, pictures=())
    if is_so is None:
        text = translate(
            "I can't tell: {model} gave no clear answer. See for yourself.", model=model
        )
        return replace(shown, answer=text)
    checked = translate(
        "Only the picture of {camera} at {time} was checked.",
        camera=format_camera(camera),
        time=format_clock(at_us),
    )
    return Reply(
        answer=join_parts(describe_verdict(model, is_so=is_so), mark_doubt(Doubt.MODEL, checked)),
        coverage=checked,
        by=model,
        pictures=(CurrentPicture(camera=camera, at_us=at_us),),
    )


def describe_verdict(model: str, *, is_so: bool) -> str:
    """Word a model's answer about one picture."""
    if is_so:
        return mark_verdict("yes", translate("Probably yes, according to {model}.", model=model))
    return mark_verdict("no", translate("Probably not, according to {model}.", model=model))
