"""Words the coverage of an answer: what was checked, and what is missing."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from kilocam.ask.headline import Doubt, mark_doubt, split_sentences
from kilocam.ask.text_format import (
    format_camera,
    format_day_and_time,
    format_range,
    format_range_with_zone,
    format_share,
    join_parts,
    join_words,
)
from kilocam.ask.types import CameraCoverage, CoverageGap
from kilocam.core import MINUTE_US, GapCause
from kilocam.core.languages import capitalise, translate, translate_count, translate_term

MIN_GAP_US = 500_000
"""Shorter gaps are ignored: a reconnection takes longer, and nothing relevant fits into them."""
_MAX_QUIET_ALONE = 20
"""Quiet windows that may lie between the start of an hour and its first analysis."""
_SHOWN_CAMERAS, _SHOWN_GAPS = 8, 4
_FRESH_US = 120_000_000
_CAMERAS = "\ue000"
"""Placeholder for the cameras of a sentence."""
_MAX_NAMED = 3
_MAX_SENTENCES = 2
"""More sentences about gaps would bury the answer, so one replaces them."""
_WINDOW_US = 2_000_000
"""The length of a window, at most."""
_NOTABLE_US = MINUTE_US
"""The weight of what has no length, such as the start of a recording: longer holes come before."""
_CAUSES_BEFORE_START = frozenset({"unknown", "not added yet"})
"""Causes of a gap before the first footage of a camera."""


def _length_us(gap: CoverageGap) -> int:
    return gap.end_us - gap.start_us


def _unanalysed(each: CameraCoverage) -> Mapping[str, int]:
    """Windows that were not analysed although something may have moved, by reason."""
    return {reason: many for reason, many in each.skipped.items() if reason != "quiet"}


def _is_complete(each: CameraCoverage) -> bool:
    """Whether all of it was recorded, and analysed where something moved."""
    return (
        not each.problem
        and not each.gaps
        and not any(_unanalysed(each).values())
        and _was_analysed(each)
    )


def _was_analysed(each: CameraCoverage) -> bool:
    """Whether a picture was analysed: quiet packets alone prove nothing."""
    return each.looked > 0 or 0 < each.skipped.get("quiet", 0) <= _MAX_QUIET_ALONE


def is_complete(found: Sequence[CameraCoverage], cameras: int) -> bool:
    """Whether all cameras were recorded, and analysed where something moved."""
    return bool(found) and len(found) == cameras and all(map(_is_complete, found))


def is_unrecorded(found: Sequence[CameraCoverage], cameras: int) -> bool:
    """Whether no camera has any footage of the time."""
    return 0 < len(found) == cameras and all(map(_has_no_footage, found))


def is_mostly_erased(found: Sequence[CameraCoverage]) -> bool:
    """Whether erasures have taken over half of the footage. Less than that is a gap like others."""
    return 2 * sum(map(_erased_share, found)) > len(found)


def _erased_us(each: CameraCoverage) -> int:
    return sum(_length_us(gap) for gap in each.gaps if gap.cause == GapCause.ERASED)


def _erased_share(each: CameraCoverage) -> float:
    left_us = max(0, each.end_us - each.start_us - sum(map(_length_us, each.gaps)))
    return _erased_us(each) / max(1, _erased_us(each) + left_us)


def is_mostly_unseen(found: Sequence[CameraCoverage]) -> bool:
    """Whether over half of the time, since each camera first recorded, has escaped analysis."""
    return 2 * sum(map(_unseen_share, found)) > len(found)


def _unseen_share(each: CameraCoverage) -> float:
    if _has_no_footage(each):
        return 1.0
    gaps = join_gaps(each.gaps)
    start_us = gaps.pop(0).end_us if _describe_start(each) else each.start_us
    unseen_us = sum(map(_length_us, gaps)) + each.unanalysed_us
    seen = max(0.0, 1 - unseen_us / max(1, each.end_us - start_us))
    return 1 - seen * (1 - _skipped_share(each))


def _skipped_share(each: CameraCoverage) -> float:
    """The share of skipped windows that needed analysis; 1 if no footage was analysed."""
    left_to_camera = each.skipped.get("camera", 0)
    if not (_was_analysed(each) or left_to_camera):
        return float(bool(each.recorded))
    missed = sum(_unanalysed(each).values()) - left_to_camera
    return missed / (each.looked + sum(each.skipped.values()))


def lacks_analysis(found: Sequence[CameraCoverage]) -> bool:
    """Whether some footage waits for analysis, was skipped, or was never offered to it."""
    return any(each.unanalysed_us or _skipped_share(each) for each in found)


def describe_missing(found: Sequence[CameraCoverage], cameras: int) -> str:
    """Say briefly what is missing behind an answer; `describe_coverage` has the details."""
    text = list_missing(found, cameras)
    if (sentences := split_sentences(text))[_MAX_SENTENCES:]:
        names = [format_camera(each.camera) for each in found if not _is_complete(each)]
        many = translate("{count} cameras", count=len(names))
        where = many if names[_MAX_NAMED:] else join_words(names)
        text = join_parts(
            sentences[0].strip(),
            translate("Footage or analysis is missing at {cameras}.", cameras=where)
            if len(found) == cameras
            else translate("Footage or analysis is missing, or was not checked."),
        )
    return mark_doubt(Doubt.COVERAGE, text)


def list_missing(found: Sequence[CameraCoverage], cameras: int) -> str:
    """Describe in sentences what is missing, the largest hole first; empty if nothing is."""
    if not cameras:
        return translate("No camera was recording then.")
    if is_unrecorded(found, cameras):
        if cameras > _MAX_NAMED:
            return translate("Nothing was recorded then.")
        where = join_words([format_camera(each.camera) for each in found], "or")
        return translate("Nothing was recorded at {cameras} then.", cameras=where)
    starts = {_describe_start(each) for each in found}
    began_together = len(starts) == 1 and len(found) == cameras > 1
    cameras_by_text: dict[str, list[str]] = {}
    weights = Counter[str]()
    for each in found:
        for weight_us, text in _missing_parts(each, began_together=began_together):
            cameras_by_text.setdefault(text, []).append(format_camera(each.camera))
            weights[text] = max(weights[text], weight_us)
    parts = [
        text.replace(_CAMERAS, _name_cameras(cameras_by_text[text], cameras))
        for text, _ in weights.most_common()
    ]
    if (rest := cameras - len(found)) > 0:
        parts.append(
            translate_count(
                rest, "{count} more camera not checked", "{count} more cameras not checked"
            )
        )
    if more := parts[_SHOWN_CAMERAS:]:
        parts[_SHOWN_CAMERAS:] = [translate("{count} more", count=len(more))]
    return " ".join(f"{capitalise(each)}." for each in parts)


def _name_cameras(names: Sequence[str], cameras: int) -> str:
    if len(names) == cameras > 1:
        return translate("all cameras")
    if more := names[_SHOWN_CAMERAS:]:
        names = [*names[:_SHOWN_CAMERAS], translate("{count} more cameras", count=len(more))]
    return join_words(names)


def _has_no_footage(each: CameraCoverage) -> bool:
    """Whether there is no footage of the whole time."""
    gone_us = sum(_length_us(gap) for gap in each.gaps)
    # The last seconds are neither footage nor a gap yet.
    is_empty = each.recorded == 0 or gone_us >= each.end_us - each.start_us - MIN_GAP_US
    return is_empty and not each.problem


def _describe_start(each: CameraCoverage) -> str:
    """Return when the first footage of a camera began; empty if that is outside the time."""
    if not each.gaps or _has_no_footage(each):
        return ""
    gap = join_gaps(each.gaps)[0]
    is_start = gap.cause in _CAUSES_BEFORE_START and gap.start_us - each.start_us < MIN_GAP_US
    return format_day_and_time(gap.end_us) if is_start else ""


def _missing_parts(each: CameraCoverage, *, began_together: bool) -> Iterator[tuple[int, str]]:
    """Describe what is missing for one camera: a sentence for each hole, after its length."""
    whole_us = each.end_us - each.start_us
    if _has_no_footage(each):
        yield whole_us, translate("nothing was recorded at {cameras}", cameras=_CAMERAS)
        return
    if each.problem:
        # An erasure is the first doubt: it may have taken just what was asked for.
        erased_us = _erased_us(each) and whole_us + _erased_us(each)
        text = translate("{cameras}: {problem}", cameras=_CAMERAS, problem=each.problem)
        yield max(erased_us, each.unanalysed_us, _NOTABLE_US), text
    gaps = join_gaps(each.gaps)
    if start := _describe_start(each):
        text = (
            translate("recording began {when}", when=start)
            if began_together
            else translate("recording at {cameras} began {when}", cameras=_CAMERAS, when=start)
        )
        yield _NOTABLE_US, text
        gaps = gaps[1:]
    if gaps := [gap for gap in gaps if gap.cause != GapCause.ERASED]:  # `problem` names those
        text = translate(
            "nothing was recorded at {cameras} from {ranges}",
            cameras=_CAMERAS,
            ranges=_describe_gaps(gaps),
        )
        yield sum(map(_length_us, gaps)), text
    recorded_us = whole_us - sum(map(_length_us, each.gaps))
    if count := sum(_unanalysed(each).values()):
        # The counts are those of whole hours, so they give only an upper limit.
        skipped_us = min(recorded_us, (count - each.skipped.get("camera", 0)) * _WINDOW_US)
        yield skipped_us, _describe_skipped(count, -(-skipped_us // MINUTE_US))
    elif each.recorded is not None and not _was_analysed(each):
        yield recorded_us, translate("the footage of {cameras} was not analysed", cameras=_CAMERAS)


def _describe_skipped(count: int, minutes: int) -> str:
    if minutes > 1:
        return translate(
            "up to {minutes} minutes of the footage of {cameras} were not analysed",
            minutes=minutes,
            cameras=_CAMERAS,
        )
    return translate_count(
        count,
        "{count} short piece of footage of {cameras} not analysed",
        "{count} short pieces of footage of {cameras} not analysed",
        cameras=_CAMERAS,
    )


def describe_coverage(
    found: Sequence[CameraCoverage], cameras: int, from_us: int, to_us: int, now_us: int
) -> str:
    """Return the statement about coverage that each answer has."""
    if not cameras:
        return translate("There is no camera, so there is no footage to check.")
    if not found:
        return translate("That time has not begun, so there is no footage of it.")
    lines = [
        translate("Checked: {range}.", range=format_range_with_zone(from_us, min(to_us, now_us)))
    ]
    lines += [_describe_camera(each) for each in found[:_SHOWN_CAMERAS]]
    rest = found[_SHOWN_CAMERAS:]
    if rest:
        incomplete = sum(not _is_complete(each) for each in rest)
        lines.append(
            translate_count(
                len(rest),
                "{count} more camera: {some} with something missing.",
                "{count} more cameras: {some} with something missing.",
                some=incomplete or translate("none"),
            )
        )
    if cameras > len(found):
        lines.append(
            translate_count(
                cameras - len(found), "{count} camera not checked.", "{count} cameras not checked."
            )
        )
    if to_us >= now_us - _FRESH_US:
        lines.append(translate("The last minutes may not be fully analysed yet."))
    return " ".join(lines)


def _describe_camera(each: CameraCoverage) -> str:
    parts = []
    if each.recorded is not None:
        parts.append(translate("{share} recorded", share=format_share(each.recorded)))
        if each.gaps:
            parts.append(translate("nothing from {ranges}", ranges=_describe_gaps(each.gaps)))
    recorded = ", ".join(filter(None, [*parts, each.problem]))
    if each.recorded is None and not (each.looked or each.skipped):  # nothing is known of it
        return f"{format_camera(each.camera)}: {recorded}."
    return f"{format_camera(each.camera)}: {recorded}; {_describe_analysis(each)}."


def _describe_analysis(each: CameraCoverage) -> str:
    offered = each.looked + sum(each.skipped.values())
    if not offered:
        return translate("none of it was offered to analysis")
    text = translate_count(
        offered,
        "of {count} short piece of footage in those hours {analysed} analysed, {quiet} skipped as "
        "nothing moved",
        "of {count} short pieces of footage in those hours {analysed} analysed, {quiet} skipped as "
        "nothing moved",
        analysed=each.looked,
        quiet=each.skipped.get("quiet", 0),
    )
    reasons = [
        translate("{count} left to the camera's detector", count=many)
        if reason == "camera"
        else f"{translate_term('skipped', reason, reason)} {many}"
        for reason, many in sorted(_unanalysed(each).items())
        if many
    ]
    rest = translate("not analysed: {reasons}", reasons=join_words(reasons))
    return f"{text}, {rest if reasons else translate('none left out')}"


def _describe_gaps(gaps: Sequence[CoverageGap]) -> str:
    joined = join_gaps(gaps)
    longest = sorted(joined, key=lambda gap: -_length_us(gap))[:_SHOWN_GAPS]
    shown = [
        f"{format_range(gap.start_us, gap.end_us)} ({translate_term('gap', gap.cause)})"
        for gap in sorted(longest, key=lambda gap: gap.start_us)
    ]
    if len(joined) > len(shown):
        shown.append(translate("{count} shorter times", count=len(joined) - len(shown)))
    return join_words(shown)


def join_gaps(gaps: Sequence[CoverageGap]) -> list[CoverageGap]:
    """Join adjacent gaps; the cause is that of the longest. Erased time stays apart."""
    found: list[CoverageGap] = []
    longest_us = 0
    for gap in gaps:
        is_alike = found and (gap.cause == GapCause.ERASED) == (found[-1].cause == GapCause.ERASED)
        if is_alike and gap.start_us - found[-1].end_us < MIN_GAP_US:
            cause = gap.cause if _length_us(gap) > longest_us else found[-1].cause
            found[-1] = replace(found[-1], end_us=gap.end_us, cause=cause)
            longest_us = max(longest_us, _length_us(gap))
        else:
            found.append(gap)
            longest_us = _length_us(gap)
    return found
