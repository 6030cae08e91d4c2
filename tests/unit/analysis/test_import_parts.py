"""How an import is divided, and how the events of its parts are joined."""

import gc
import weakref
from dataclasses import replace
from itertools import pairwise
from types import SimpleNamespace

import pytest

from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.imports import footage
from kilocam.analysis.imports.glimpses import relabel_glimpses
from kilocam.analysis.imports.joined_parts import join_events
from kilocam.analysis.imports.types import ImportOutcome, plan_parts
from kilocam.core import CameraKey, Span, Window
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

S = 1_000_000


def seen(id_, at_s, x=0.1, label="person", still=False, score=0.5):
    box = TimedBox(at_us=at_s * S, box=(x, 0.1, 0.1, 0.2), score=score)
    return Contribution(event_id=id_, opens=False, label=label, still=still, boxes=[box])


def outcome(*objects, shared=()):
    def findings(each):
        window = Window(tenant="t", camera="c", start_us=each.first_us, end_us=each.first_us + S)
        return WindowFindings(window=window, objects=(each,), changed=None, stages={})

    return ImportOutcome(analysed=[(findings(each), None) for each in objects], shared=shared)


def test_parts_cover_adjacent_files_as_one_film():
    files = [(n * 10 * S, (n + 1) * 10 * S - 1000) for n in range(360)]
    *parts, clip = plan_parts([*files, (9000 * S, 9001 * S)])
    assert (len(parts), parts[0].span.start_us, parts[-1].span.end_us) == (12, 0, files[-1][1])
    assert all(a.span.end_us == b.span.start_us and not a.is_last for a, b in pairwise(parts))
    assert clip.span == clip.film


def test_import_that_an_earlier_release_began_keeps_its_parts():
    film = [(0, 250 * S)]
    assert [len([*plan_parts(film, are_long=each)]) for each in (True, False)] == [2, 6]


def test_only_the_same_object_continues_a_stored_event():
    stored = [seen("parked", 70, 0.8, "car", still=True), seen("walker", 99)]
    part = outcome(
        seen("a", 100),
        seen("walker", 102, 0.4),
        seen("b", 110, 0.8, "car", still=True),
        shared=[seen("a", 99), seen("walker", 99, 0.4)],
    )
    same, other, car = (each.objects[0] for each in join_events(part, stored)[0])
    assert (same.event_id, same.opens, car.event_id) == ("walker", False, "parked")
    assert other.opens
    assert other.event_id != "walker"


@pytest.mark.parametrize(
    ("objects", "label"),
    [
        ([seen("a", 5), seen("a", 6)], "unknown"),
        ([seen("a", 5), seen("a", 7)], "person"),
        ([seen("a", 5), seen("a", 6, x=0.5)], "person"),
        ([seen("a", 5, score=0.7)], "person"),
        ([seen("a", 5, label="car")], "car"),
        ([seen("a", 0)], "person"),
    ],
)
def test_only_a_short_unsure_sight_at_one_place_loses_its_class(objects, label):
    found = relabel_glimpses(outcome(*objects), 0, 20 * S).analysed
    assert {findings.objects[0].label for findings, _ in found} == {label}


@pytest.mark.parametrize(("shared_s", "label"), [(9, "person"), (4, "unknown")])
def test_a_sight_in_the_overlap_counts_only_if_the_object_was_not_lost_since(shared_s, label):
    part = outcome(seen("a", 12), shared=[seen("a", shared_s, score=0.7)])
    [(findings, _)] = relabel_glimpses(part, 0, 20 * S).analysed
    assert findings.objects[0].label == label


def test_footage_of_a_part_frees_its_decoder_without_the_garbage_collector(monkeypatch):
    monkeypatch.setattr(footage, "decode_pieces", lambda pieces: (each for each in pieces))
    pictures = [SimpleNamespace(at_us=0), SimpleNamespace(at_us=S)]
    pieces = SimpleNamespace(keys_us=[0], read=lambda *_, **__: iter(pictures))
    part = footage.ImportedFootage(pieces, None, CameraKey("t", "c"), Span(start_us=0, end_us=S))
    assert next(part.pictures((), 0)) is pictures[0]
    alive = weakref.ref(part)
    gc.disable()
    try:
        del part
        assert alive() is None
    finally:
        gc.enable()


@pytest.mark.parametrize("later", ["later", "earlier"])
def test_parked_car_between_two_files_continues_the_earlier_event(later):
    """The second case is a repeat after the merge."""
    places = ("earlier", 70), ("own", 100), (later, 130)
    before, own, after = (seen(id_, at_s, label="car", still=True) for id_, at_s in places)
    [findings], _ = join_events(outcome(own), [before, after])
    assert findings.objects[0].event_id == "earlier"


@pytest.mark.parametrize(
    ("last_s", "look", "is_joined"), [(99, 100, True), (80, 100, False), (99, 250, False)]
)
def test_person_who_stays_is_joined_after_a_time_behind_others(last_s, look, is_joined):
    """Not if the earlier part has seen them go, or somebody else appears."""
    before = [seen("stayer", at_s) for at_s in (last_s - 10, last_s)]
    stored = [replace(each, appearance=bytes([100] * 18)) for each in before]
    again = replace(seen("a", 130, 0.15), appearance=bytes([look] * 18))
    [_, findings], _ = join_events(outcome(seen("b", 100, 0.8), again), stored)
    assert (findings.objects[0].event_id == "stayer") == is_joined
