"""Pages of the catalogue say what their files say, after any additions and removals."""

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.core import Gap, GapCause, Span
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.read.coverage import build_coverage
from kilocam.recording.object_store.catalogue.format import FileDescription, Page, StoredFile
from kilocam.recording.object_store.catalogue.outline import Run, merge_runs

S = 1_000_000
STEPS = st.lists(
    st.tuples(st.sampled_from([0, S, 3 * S]), st.sampled_from([S // 2, 4 * S]), st.booleans()),
    max_size=12,
)
"""The pause before a record, its length, and whether it is a gap."""


def runs_of(steps: list[tuple[int, int, bool]], at_us: int = 0) -> list[Run]:
    runs: list[Run] = []
    for pause_us, length_us, is_gap in steps:
        at_us += pause_us + length_us
        runs.append((at_us - length_us, at_us, 0, "Z2Fw" if is_gap else ""))
    return runs


def timeline(runs: list[Run]) -> object:
    spans = [Span(start_us=run[0], end_us=run[1]) for run in runs if not run[3]]
    gaps = [Gap(start_us=run[0], end_us=run[1], cause=GapCause.SILENT) for run in runs if run[3]]
    return build_coverage(spans, gaps, 0, 100 * S)


@given(STEPS, st.integers(0, 12))
def test_merging_in_any_steps_keeps_the_timeline(
    steps: list[tuple[int, int, bool]], cut: int
) -> None:
    runs = runs_of(steps)
    merged = merge_runs([*merge_runs(runs[:cut]), *merge_runs(runs[cut:])])
    assert merged == merge_runs(runs)
    assert timeline(merged) == timeline(runs)


def described(number: int, cameras: set[str]) -> FileDescription:
    first_us, last_us = number * 5 * S, (number + 1) * 5 * S
    name = FileName(created_us=number, recorder="r", keep_s=1).after_sealing(first_us, last_us)
    file = StoredFile(
        key=str(number),
        file_name=str(name),
        origin_us=number,
        size=1,
        epoch=1,
        file_hash="",
        index_at=0,
        index_head_length=0,
    )
    outlines = {camera: [(first_us, last_us, 0, "")] for camera in cameras}
    return FileDescription(
        file=file, contents=dict.fromkeys(cameras, number % 8), outlines=outlines
    )


@settings(max_examples=40)
@given(st.lists(st.sets(st.sampled_from(["t/a", "t/b"])), min_size=1, max_size=6), st.data())
def test_page_without_some_files_equals_one_that_never_had_them(
    cameras: list[set[str]], data: st.DataObject
) -> None:
    files, page = [described(*each) for each in enumerate(cameras)], Page()
    for each in files:
        page = Page.unpack(*page.changed((), [each]).pack("page"))
    removed = data.draw(st.sets(st.sampled_from([each.file.key for each in files])))
    kept = [each for each in files if each.file.key not in removed]
    head = page.changed(removed, ()).head
    assert head == Page().changed((), kept).head
    assert [head.contents_of(n) for n in range(len(kept))] == [each.contents for each in kept]
