"""Finds how much of a question's time was recorded and analysed.

The answer "none was seen" is only as good as the footage behind it, so every answer says what is
missing. Sound is always analysed, but may be late, so a question for the newest sentence waits for
it.
"""

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.ask.caller_data import CallerData, ToolRefused
from kilocam.ask.coverage_text import (
    MIN_GAP_US,
    join_gaps,
)
from kilocam.ask.reads.types import SWITCHED_OFF, AnalysisCoverage
from kilocam.ask.text_format import (
    format_clock,
    format_range,
    join_first,
    join_words,
)
from kilocam.ask.types import CameraCoverage, CoverageGap
from kilocam.core import DAY_US, HOUR_US, Gap, GapCause, Span, group_values, merge_spans
from kilocam.core.languages import (
    ENGLISH,
    current_language,
    translate,
    translate_count,
    translate_noun,
)
from kilocam.core.types.object_classes import PACKAGE, SOUND, SPEECH, TEXT, UNKNOWN
from kilocam.events.backfill.requests import DisabledClassSpan

AUDIO_CLASSES = frozenset({"speech", "sound"})
"""Classes that come from sound."""
_WORD_CLASSES = frozenset({SPEECH, TEXT})
"""Classes that have words."""
_LIVE_CLASSES = _WORD_CLASSES | {SOUND, PACKAGE}
"""A backfill cannot find them."""
NORMAL_LAG_US = 15_000_000
"""Analysis is normally no further behind than this."""
_NORMAL_LOOK_LAG_US = NORMAL_LAG_US + 12_000_000
"""The normal delay of the last analysis of a quiet camera with reliable packets, which is checked
less often. Its windows between two checks are stored as quiet, so an analysis that has stopped
shows sooner, by missing windows."""
MAX_UNSEEN_US = 10_000_000
"""A shorter time without stored windows is normal."""
LIVE_LAG_US = 60_000_000
"""Live sound is analysed within this time; older sound is analysed when there is capacity."""
MAX_AUDIO_AGE_US = HOUR_US
"""Older sound will not be analysed any more."""
_MAX_CHECKS = 5
"""How often the progress of sound analysis is checked."""
MAX_CAMERAS = 20
"""Cameras whose footage is checked for one answer, at most."""
_MAX_RANGE_US = 7 * DAY_US
"""Longest time that the API reports at once."""
_SHOWN_CLASSES, _SHOWN_TIMES = 4, 3


@dataclass(frozen=True, slots=True, kw_only=True)
class UnanalysedAudio:
    """Sound of one camera that is not analysed yet."""

    camera: str
    from_us: int
    to_us: int

    @property
    def duration_us(self) -> int:
        """Its duration."""
        return self.to_us - self.from_us

    @property
    def is_late(self) -> bool:
        """Whether it is more than the normal delay."""
        return self.duration_us > NORMAL_LAG_US

    def within(self, from_us: int, to_us: int) -> UnanalysedAudio:
        """Return the part in [from_us, to_us); it has no length if there is none."""
        from_us = max(self.from_us, from_us)
        return replace(self, from_us=from_us, to_us=max(from_us, min(self.to_us, to_us)))


# -- what was recorded and analysed ----------------------------------------------------------------


async def find_coverage(
    data: CallerData,
    cameras: Sequence[str],
    from_us: int,
    to_us: int,
    now_us: int,
    *,
    labels: Collection[str] | None = None,
    unanalysed_audio: Sequence[UnanalysedAudio] = (),
    added_us: Mapping[str, int] | None = None,
    times: Mapping[str, Span] | None = None,
) -> tuple[CameraCoverage, ...]:
    """Return the coverage of at most `MAX_CAMERAS` cameras, in their order.

    Args:
        data: data of the caller.
        cameras: the cameras of the question.
        from_us: start of the question's time.
        to_us: end of the question's time.
        now_us: the time now.
        labels: classes that matter; empty for all, None if none does.
        unanalysed_audio: sound that was not analysed when the events were read, if speech matters.
        added_us: when each camera was added; gaps before that are no outages.
        times: for cameras of which only a part of the time matters, that part.
    """
    if not cameras or to_us <= from_us:
        return ()
    cameras = cameras[:MAX_CAMERAS]
    analysed = {each.windows.camera: each for each in await data.analysis(cameras, from_us)}
    windows = await _count_windows(data, analysed, to_us, now_us)
    uses_pictures = labels is not None and not (labels and set(labels) <= AUDIO_CLASSES)
    found = []
    for camera in cameras:
        span = (times or {}).get(camera, Span(start_us=from_us, end_us=to_us))
        coverage = await _find_camera_coverage(
            data, camera, span.start_us, span.end_us, (added_us or {}).get(camera, 0)
        )
        problems, unanalysed = [coverage.problem], list[Span]()
        if analysis := analysed.get(camera):
            problems.append(describe_disabled_classes(analysis.disabled, labels, from_us, to_us))
            if uses_pictures:
                unanalysed = _find_unanalysed_footage(analysis, coverage)
            if unanalysed:
                ranges = describe_ranges(unanalysed)
                problems.append(
                    translate("footage from {ranges} is not analysed yet", ranges=ranges)
                )
            unanalysed += _find_disabled_times(analysis.disabled, labels or (), coverage)
        if late := _find_late_audio(unanalysed_audio, coverage):
            ranges = describe_ranges(late)
            problems.append(translate("the sound from {ranges} is not analysed yet", ranges=ranges))
            unanalysed += () if uses_pictures else late
        outcomes = dict(windows.get(camera, {}))
        found.append(
            replace(
                coverage,
                looked=outcomes.pop("looked", 0),
                skipped=outcomes,
                problem="; ".join(filter(None, problems)),
                unanalysed_us=sum(
                    measure_recorded_us(each.start_us, each.end_us, coverage.gaps)
                    for each in merge_spans(unanalysed)
                ),
            )
        )
    return tuple(found)


async def _find_camera_coverage(
    data: CallerData, camera: str, from_us: int, to_us: int, added_us: int
) -> CameraCoverage:
    """Return the recorded share and the gaps."""
    checked_us = max(from_us, to_us - _MAX_RANGE_US)
    coverage = CameraCoverage(camera=camera, start_us=checked_us, end_us=to_us, recorded=None)
    try:
        footage = await data.footage(camera, checked_us, to_us)
    except ToolRefused as error:
        problem = translate("its footage could not be checked")
        reason = f": {error}" if current_language() == ENGLISH else ""
        return replace(coverage, problem=problem + reason)
    gaps = [
        CoverageGap(
            start_us=gap.start_us,
            end_us=gap.end_us,
            cause=SWITCHED_OFF if gap.detail == SWITCHED_OFF else str(gap.cause),
        )
        for gap in footage.gaps
        if gap.end_us - gap.start_us >= MIN_GAP_US or gap.cause is GapCause.ERASED
    ]
    problems = []
    if footage.away:
        problems.append(
            translate(
                "footage from {ranges} is away: it cannot be played now, and may not have been "
                "analysed",
                ranges=describe_ranges(footage.away),
            )
        )
    if erased := [gap for gap in footage.gaps if gap.cause is GapCause.ERASED]:
        problems.append(
            translate("footage from {ranges} was erased", ranges=describe_ranges(erased))
        )
    if checked_us > from_us:
        problems.append(
            translate("only footage from {time} on was checked", time=format_clock(checked_us))
        )
    return replace(
        coverage,
        recorded=footage.share,
        gaps=_split_gap_before_camera(gaps, added_us),
        problem="; ".join(problems),
    )


def describe_ranges(spans: Sequence[Span | Gap]) -> str:
    """Name the last few of these times."""
    shown = [format_range(each.start_us, each.end_us) for each in spans[-_SHOWN_TIMES:]]
    return join_words([*shown, translate("other times")] if spans[_SHOWN_TIMES:] else shown)


def _split_gap_before_camera(gaps: Sequence[CoverageGap], added_us: int) -> tuple[CoverageGap, ...]:
    """Give gaps before the camera was added their own cause."""
    if not gaps or not gaps[0].start_us < added_us <= gaps[0].end_us:
        return tuple(gaps)
    before_added = replace(gaps[0], end_us=added_us, cause="not added yet")
    return before_added, replace(gaps[0], start_us=added_us), *gaps[1:]


async def _count_windows(
    data: CallerData, analysed: Mapping[str, AnalysisCoverage], to_us: int, now_us: int
) -> dict[str, dict[str, int]]:
    """Count the windows of each camera by outcome, in the whole hours around the time."""
    after_us = -(-to_us // HOUR_US) * HOUR_US
    found = {camera: _outcomes(each) for camera, each in analysed.items()}
    later = await data.analysis(list(found), after_us) if found and after_us <= now_us else ()
    for each in later:
        windows = found.setdefault(each.windows.camera, {})
        for outcome, many in _outcomes(each).items():
            windows[outcome] = max(0, windows.get(outcome, 0) - many)
    return found


def _outcomes(analysis: AnalysisCoverage) -> dict[str, int]:
    return {"looked": analysis.windows.looked, **analysis.windows.skipped}


def describe_disabled_classes(
    disabled: Sequence[DisabledClassSpan],
    labels: Collection[str] | None,
    from_us: int,
    to_us: int,
) -> str:
    """Describe which classes were switched off, and when: "none was seen" is wrong for them.

    Args:
        disabled: the camera's disabled classes; the text is empty if none matters.
        labels: the classes of the question; empty for all, None if it is only about words.
        from_us: start of the question's time.
        to_us: end of the question's time.
    """
    times: dict[str, tuple[int, int]] = {}
    labels = _WORD_CLASSES if labels is None else labels
    for each in disabled:
        label, start, end = each.label, each.start_us, each.end_us
        is_asked = label in labels if labels else label not in (UNKNOWN, SOUND, PACKAGE)
        if not is_asked or start >= to_us or end <= from_us:
            continue
        first, last = times.get(label, (start, end))
        times[label] = (max(from_us, min(first, start)), min(to_us, max(last, end)))
    if not times:
        return ""
    names = sorted(times)
    start, end = min(a for a, _ in times.values()), max(b for _, b in times.values())
    text = translate_count(
        len(names),
        "{classes} was not looked for from {range}, being switched off then",
        "{classes} were not looked for from {range}, being switched off then",
        classes=join_first([translate_noun(each) for each in names], _SHOWN_CLASSES),
        range=format_range(start, end),
    )
    remedy = translate("the operation look_again does it now")
    return f"{text}; {remedy}" if _LIVE_CLASSES.isdisjoint(names) else text


def _find_disabled_times(
    disabled: Sequence[DisabledClassSpan], labels: Collection[str], coverage: CameraCoverage
) -> list[Span]:
    """The times in which these classes were switched off; none if one of them never was."""
    times = [
        (each.label, max(each.start_us, coverage.start_us), min(each.end_us, coverage.end_us))
        for each in disabled
        if each.label in labels
    ]
    if {label for label, start, end in times if start < end} != set(labels):
        return []
    return [Span(start_us=start, end_us=end) for _, start, end in times if start < end]


def _find_unanalysed_footage(analysis: AnalysisCoverage, coverage: CameraCoverage) -> list[Span]:
    """Footage that waits for analysis or was never offered; none if there is little."""
    spans = _unanalysed_spans(analysis.missing_windows, coverage)
    if analysis.windows.last_look_us is not None:
        since_us = max(analysis.windows.last_look_us, coverage.start_us)
        if measure_recorded_us(since_us, coverage.end_us, coverage.gaps) > _NORMAL_LOOK_LAG_US:
            spans = merge_spans([*spans, Span(start_us=since_us, end_us=coverage.end_us)])
    return spans


def _unanalysed_spans(missing: Sequence[Span], coverage: CameraCoverage) -> list[Span]:
    """Return the times without windows that have footage.

    Windows with activity are analysed first and cut such a time into parts, which are joined.
    """
    runs: list[tuple[Span, int]] = []
    gaps = join_gaps(coverage.gaps)
    for each in missing:
        start_us, end_us = max(each.start_us, coverage.start_us), min(each.end_us, coverage.end_us)
        for gap in gaps:
            start_us = gap.end_us if gap.start_us <= start_us < gap.end_us else start_us
            end_us = gap.start_us if gap.start_us < end_us <= gap.end_us else end_us
        if end_us <= start_us:
            continue
        recorded_us = measure_recorded_us(start_us, end_us, coverage.gaps)
        if runs and start_us - runs[-1][0].end_us < MAX_UNSEEN_US:
            before, before_us = runs.pop()
            start_us, recorded_us = before.start_us, before_us + recorded_us
        runs.append((Span(start_us=start_us, end_us=end_us), recorded_us))
    return [span for span, recorded_us in runs if recorded_us > MAX_UNSEEN_US]


def measure_recorded_us(from_us: int, to_us: int, gaps: Iterable[CoverageGap | Gap]) -> int:
    """Return how much of a time has footage."""
    missing = (max(0, min(gap.end_us, to_us) - max(gap.start_us, from_us)) for gap in gaps)
    return to_us - from_us - sum(missing)


# -- sound that is not analysed yet ----------------------------------------------------------------


async def find_unanalysed_audio(
    data: CallerData, cameras: Sequence[str], from_us: int, to_us: int
) -> tuple[UnanalysedAudio, ...]:
    """Return all sound of a time that is not analysed yet, including times without footage."""
    if not cameras or to_us <= from_us:
        return ()
    found = [
        UnanalysedAudio(
            camera=each.windows.camera, from_us=span.start_us, to_us=span.end_us
        ).within(from_us, to_us)
        for each in await data.analysis(cameras, from_us)
        for span in each.unanalysed_audio
    ]
    return tuple(each for each in found if each.duration_us)


async def wait_for_audio_analysis(
    data: CallerData, unanalysed: Sequence[UnanalysedAudio], every_s: float
) -> tuple[UnanalysedAudio, ...]:
    """Wait a limited time for sound to be analysed; return what is left."""
    left = await _with_footage(data, unanalysed)
    for _ in range(_MAX_CHECKS):
        if not any(each.is_late for each in left):
            break
        await asyncio.sleep(every_s)
        start_us, end_us = min(each.from_us for each in left), max(each.to_us for each in left)
        cameras = sorted({each.camera for each in left})
        still = await find_unanalysed_audio(data, cameras, start_us, end_us)
        left = [
            part
            for each in left
            for other in still
            if other.camera == each.camera
            and (part := other.within(each.from_us, each.to_us)).duration_us
        ]
    return tuple(left)


async def _with_footage(
    data: CallerData, unanalysed: Sequence[UnanalysedAudio]
) -> list[UnanalysedAudio]:
    """Return the parts with footage: without it, analysis cannot progress."""
    found: list[UnanalysedAudio] = []
    for camera, parts in sorted(group_values((each.camera, each) for each in unanalysed).items()):
        start_us, end_us = min(each.from_us for each in parts), max(each.to_us for each in parts)
        gaps: Sequence[Gap] = ()
        with suppress(ToolRefused):
            footage = await data.footage(camera, start_us, end_us)
            gaps = (*footage.gaps, *footage.away)
        found += [
            each
            for each in parts
            if measure_recorded_us(each.from_us, each.to_us, gaps) > NORMAL_LAG_US
        ]
    return found


def pending_audio(
    unanalysed: Sequence[UnanalysedAudio], after_us: int, now_us: int
) -> list[UnanalysedAudio]:
    """Return the sound after a moment that is late but will still be analysed."""
    soon = [each for each in unanalysed if each.from_us > now_us - MAX_AUDIO_AGE_US]
    return [part for each in soon if (part := each.within(after_us, now_us)).is_late]


def audio_analysed_until(unanalysed: Sequence[UnanalysedAudio], to_us: int) -> int:
    """Return up to when sound is analysed, if analysis follows live sound."""
    live = [each for each in unanalysed if each.to_us >= to_us and each.duration_us <= LIVE_LAG_US]
    return min((each.from_us for each in live), default=to_us)


def _find_late_audio(unanalysed: Sequence[UnanalysedAudio], coverage: CameraCoverage) -> list[Span]:
    """The recorded sound of a camera that is not analysed yet."""
    parts = [
        each.within(coverage.start_us, coverage.end_us)
        for each in unanalysed
        if each.camera == coverage.camera
    ]
    return merge_spans(
        Span(start_us=each.from_us, end_us=each.to_us)
        for each in parts
        if measure_recorded_us(each.from_us, each.to_us, coverage.gaps) > NORMAL_LAG_US
    )
