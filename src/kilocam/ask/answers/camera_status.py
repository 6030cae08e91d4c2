"""Words the answers about Kilocam itself: cameras, their faults and footage, and what to ask."""

from collections.abc import Sequence

from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.plan import QuestionPlan
from kilocam.ask.reads.types import CameraState
from kilocam.ask.text_format import (
    format_camera,
    format_clock,
    format_clock_with_zone,
    format_day_and_time,
    format_range,
    join_first,
    join_parts,
)
from kilocam.ask.types import Reply, Suggestion
from kilocam.ask.wording.event_text import english_or, name_class, quote, quote_all
from kilocam.core.languages import translate, translate_count, translate_term
from kilocam.core.types.reported_status import OFF_STATE
from kilocam.events.types import Event

_MAX_SHOWN = 20


def answer_camera_status(plan: QuestionPlan, cameras: Sequence[CameraState]) -> Reply:
    """Describe the state of the cameras of a question."""
    selected = [each for each in cameras if not plan.cameras or each.id in plan.cameras]
    answer, shown = _count_cameras(selected, () if plan.cameras else plan.words)
    states = [_describe_camera(each) for each in shown[:_MAX_SHOWN]]
    if more := shown[_MAX_SHOWN:]:
        states.append(translate("{count} more", count=len(more)))
    if states:
        answer += f": {'; '.join(states)}"
    return Reply(answer=f"{answer}.", coverage=translate("What recorders say of the cameras now."))


def describe_abilities(finder: EventFinder) -> Reply:
    """Answer "what can I ask?" with examples for the caller's cameras."""
    first, last = (
        translate("at {cameras}", cameras=format_camera(finder.names[at])) if finder.names else ""
        for at in (0, -1)
    )
    people, cars = name_class("person", 2), name_class("car", 2)
    questions = [
        join_parts(translate("What happened"), translate("yesterday")),
        join_parts(translate("Number of {things}", things=people), first, translate("today")),
        join_parts(translate("Show me {things}", things=cars), last),
        join_parts(translate("Notify me of {things}", things=people), first),
    ]
    text = translate(
        "I find, count and compare what your cameras saw and heard, sum up a time, and propose "
        "alerts."
    )
    examples = translate("You can ask, for example: {question}.", question=quote_all(questions))
    return Reply(
        answer=join_parts(text, examples),
        coverage=translate("Nothing was checked."),
        suggestions=tuple(Suggestion(label=each, question=each) for each in questions),
    )


async def find_oldest(finder: EventFinder) -> Reply:
    """Say how far back the footage goes."""
    asked = {each: finder.added_us[each] for each in finder.names[:_MAX_SHOWN]}
    found = sorted((await finder.data.oldest_footage(asked)).items(), key=lambda each: each[1])
    times = [f"{format_camera(id_)} ({format_day_and_time(at_us)})" for id_, at_us in found]
    rest = len(finder.names) - len(asked)
    coverage = translate_count(rest, "{count} camera not checked.", "{count} cameras not checked.")
    text = join_parts(
        translate("The oldest footage: {first}.", first=times[0])
        if times
        else translate("I found no footage."),
        coverage if rest else "",
        translate("Next: {others}.", others=join_first(times[1:], _MAX_SHOWN)) if times[1:] else "",
    )
    return Reply(answer=text, coverage=translate("Only the start of the footage was looked up."))


def _count_cameras(
    cameras: Sequence[CameraState], states: Sequence[str]
) -> tuple[str, Sequence[CameraState]]:
    """Count the cameras in the states that a question names; return the text and the cameras."""
    if not cameras:
        return translate("No camera"), ()
    up = [each for each in cameras if each.state == "recording"]
    down = [each for each in cameras if each.state != "recording" and each.is_live]
    if {"offline", "disconnected"} & set(states):
        if not (up or down):
            return translate("No camera is offline"), cameras
        text = translate_count(
            len(down), "{count} camera not recording now", "{count} cameras not recording now"
        )
        return text if down else translate("No camera is offline: all are recording"), down
    if not (states and up):
        return translate_count(len(cameras), "{count} camera", "{count} cameras"), cameras
    text = translate_count(len(up), "{count} camera recording now", "{count} cameras recording now")
    return translate(
        "{recording}, {count} not", recording=text, count=len(down)
    ) if down else text, up


def describe_fault(fault: Event) -> str:
    """Say from when to when a camera had a fault."""
    names = {"camera": format_camera(fault.camera), "fault": translate_term("fault", fault.label)}
    if fault.still:
        start = format_clock(fault.start_us)
        return translate("{camera} has been {fault} since {time}.", time=start, **names)
    times = format_range(fault.start_us, fault.end_us)
    return translate("{camera} was {fault} from {range}.", range=times, **names)


def _describe_camera(camera: CameraState) -> str:
    if not camera.is_live:
        return translate("{camera} only has imported footage", camera=format_camera(camera.id))
    if camera.state == OFF_STATE:
        return translate("{camera} is switched off", camera=format_camera(camera.id))
    text = f"{format_camera(camera.id)} {translate_term('state', camera.state, camera.state)}"
    if camera.since_us:
        text += " " + translate("since {time}", time=format_clock_with_zone(camera.since_us))
    is_down = camera.reason and camera.state != "recording"
    return english_or(f"{text}, {quote(camera.reason)}", text) if is_down else text
