"""The tool `status`: cameras, Health, the oldest footage and gaps."""

from dataclasses import replace

from kilocam.ask.answers.camera_status import answer_camera_status
from kilocam.ask.coverage import MAX_CAMERAS
from kilocam.ask.coverage_text import join_gaps
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.text_format import format_camera, format_clock, join_parts
from kilocam.ask.tools.arguments import StatusArguments
from kilocam.ask.tools.evidence import Evidence, Facts, Outcome
from kilocam.ask.tools.filters import (
    describe_share,
    find_cameras,
    find_earliest,
    make_chips,
    read_when,
    with_time,
)
from kilocam.ask.types import CameraCoverage
from kilocam.core import DAY_US, MINUTE_US, Span
from kilocam.core.languages import translate
from kilocam.core.problem_kinds import describe_problem
from kilocam.core.types.reported_status import OFF_REASON, OFF_STATE

_MAX_PROBLEMS, _MAX_GAPS = 10, 3


async def read_status(evidence: Evidence, given: StatusArguments, _limit_s: float) -> Outcome:
    """Tell the state of some cameras, and their gaps in a time; by default in the last day."""
    finder, data = evidence.finder, evidence.finder.data
    plan = QuestionPlan(intent=Intent.CAMERAS, cameras=find_cameras(finder, given.cameras))
    times = read_when(finder, given.when)
    if not given.when:
        times = replace(times, from_us=finder.now_us - DAY_US, to_us=finder.now_us)
    plan = with_time(finder, plan, replace(times, hours=None))
    wanted = set(plan.cameras or finder.names)
    data.focus(sorted(wanted))
    cameras = await data.with_statuses([each for each in finder.cameras if each.id in wanted])
    down = [each for each in cameras if each.is_live and each.state != "recording"]
    shown = list({each.id: each for each in (*down, *cameras)}.values())[:MAX_CAMERAS]
    searched = PlanResult(
        plan=replace(plan, cameras=tuple(each.id for each in shown)),
        events=(),
        has_all=True,
        where="",
        when="",
        from_us=plan.from_us,
        to_us=plan.to_us or finder.now_us,
    )
    coverage = {each.camera: each for each in (await finder.with_coverage(searched)).coverage}
    oldest = await data.oldest_footage({each.id: find_earliest(finder, each) for each in shown})
    start, end = map(evidence.name_moment, (searched.from_us or 0, searched.to_us))
    live = sum(each.is_live for each in cameras)
    counts = f"{live - len(down)} recording, {len(down)} not, {len(cameras) - live} only imported"
    lines = [f"{len(cameras)} cameras: {counts}. Gaps from {start} to {end}."]
    for each in shown:
        since = f" since {evidence.name_moment(each.since_us)}" if each.since_us else ""
        first_us = oldest.get(each.id)
        first = f"oldest footage {evidence.name_moment(first_us)}" if first_us else "no footage"
        gaps = _describe_gaps(evidence, coverage.get(each.id))
        state = OFF_REASON if each.state == OFF_STATE else each.state
        lines.append(f"{each.id}: {state}{since}; {first}; {gaps}")
    problems = [e for e in await data.problems() if not e.camera or e.camera in wanted]
    titles = [
        join_parts(describe_problem(e.kind).title, e.camera and f"({format_camera(e.camera)})")
        for e in problems[:_MAX_PROBLEMS]
    ]
    lines.append(f"Problems in Health: {len(problems)}. {'; '.join(titles)}")
    texts, rows = [answer_camera_status(plan, cameras).answer, *(f"{e}." for e in titles)], []
    if oldest:
        camera, at_us = min(oldest.items(), key=lambda each: each[1])
        days = (finder.now_us - at_us) // DAY_US
        lines.append(
            f"Oldest of these: {evidence.name_moment(at_us)} at {camera}, {days} days ago."
        )
        names = {"camera": format_camera(camera), "time": format_clock(at_us, seconds=False)}
        texts.append(translate("The oldest footage is that of {camera}: {time}.", **names))
        span = Span(start_us=at_us, end_us=at_us + MINUTE_US)
        rows.append(evidence.add_footage(camera, span, format_camera(camera)))
    return Outcome(
        lines=lines,
        facts=Facts(text=f"{given.when}, {' '.join(lines)}", may_deny=not finder.is_partial),
        text=join_parts(*texts),
        chips=make_chips(finder, plan)[:-1],
        footage=tuple(rows),
        plan=plan,
    )


def _describe_gaps(evidence: Evidence, coverage: CameraCoverage | None) -> str:
    if coverage is None or coverage.recorded is None:
        return "gaps not known"
    gaps = sorted(join_gaps(coverage.gaps), key=lambda each: each.start_us - each.end_us)
    longest = [
        f"{evidence.name_moment(e.start_us)} to {evidence.name_moment(e.end_us)} ({e.cause})"
        for e in (gaps[:_MAX_GAPS] if coverage.recorded > 0.5 else ())
    ]
    return ", ".join(
        [f"{describe_share(coverage.recorded)} recorded", f"{len(gaps)} gaps", *longest]
    )
