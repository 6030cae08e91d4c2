"""Words the answers about the state and the faults of cameras."""

from collections.abc import Sequence

from kilocam.events.ask.answer_text import quote
from kilocam.events.ask.caller_data import CameraState
from kilocam.events.ask.plan import QuestionPlan
from kilocam.events.ask.text_format import (
    format_camera,
    format_clock,
    format_clock_with_zone,
    format_count,
    format_range,
)
from kilocam.events.ask.types import Reply
from kilocam.events.types import Event


def answer_camera_status(plan: QuestionPlan, cameras: Sequence[CameraState]) -> Reply:
    """Describe the state of the cameras of a question."""
    selected = [each for each in cameras if not plan.cameras or each.id in plan.cameras]
    not_recording = [each for each in selected if each.state != "recording"]
    shown, state_text = selected, ""
    if plan.words and not plan.cameras:
        if {"offline", "disconnected"} & set(plan.words):
            shown, state_text = not_recording, "not recording now"
        elif selected != not_recording:
            shown = [each for each in selected if each not in not_recording]
            state_text = (
                f"recording now, {len(not_recording)} not" if not_recording else "recording now"
            )
    if selected and not shown:
        state_text = "is offline: all are recording"
    states = [_describe_camera(each) for each in shown[:20]]
    count_text = "No camera" if not shown else format_count(len(shown), "camera")
    more_text = f"; {len(shown) - 20} more" if len(shown) > 20 else ""
    answer = " ".join(filter(None, [count_text, state_text]))
    if states:
        answer += f": {'; '.join(states)}{more_text}"
    return Reply(answer=f"{answer}.", coverage="What recorders say of the cameras now.")


def describe_fault(fault: Event) -> str:
    """Say from when to when a camera had a fault."""
    camera = format_camera(fault.camera)
    if fault.still:
        return f"{camera} has been {fault.label} since {format_clock(fault.start_us)}."
    return f"{camera} was {fault.label} from {format_range(fault.start_us, fault.end_us)}."


def _describe_camera(camera: CameraState) -> str:
    since = f" since {format_clock_with_zone(camera.since_us)}" if camera.since_us else ""
    is_down = camera.reason and camera.state != "recording"
    reason = f", {quote(camera.reason)}" if is_down else ""
    return f"{format_camera(camera.id)} {camera.state}{since}{reason}"
