"""The times at which a camera's masks do not fit, from its turns, positions and shifts."""

import pickle

from kilocam.core.types.camera_rules import REDACT_ALL
from kilocam.core.types.turned_away import OPEN_END_US, TurnedAway, masks_during
from kilocam.fleet.views import history as module
from kilocam.fleet.views.history import MAX_CHANGES, Position, ViewHistory

S = 1_000_000
MASKS = [50 * S]
YARD, GATE = Position(0, 0, 0), Position(0.5, 0, 0)


def hidden(history, masks=MASKS):
    stored = ViewHistory.model_validate_json(history.model_dump_json())
    return [(a // S, None if b == OPEN_END_US else b // S) for a, b in stored.turned_away(masks)]


def visit(history, at_s, preset):
    return history.turn(at_s * S, None).head_for(preset)


def rest(history, position, at_s, left_s=None):
    """Two readings, a second apart."""
    moved = history.report(position, at_s * S, left_us=left_s and left_s * S, is_steady=False)
    return moved.report(position, (at_s + 1) * S, left_us=None, is_steady=True)


def test_known_preset_brings_the_view_back():
    away = visit(ViewHistory(id="a").with_preset("yard"), 100, "gate")
    assert (hidden(away), hidden(away, [])) == ([(99, None)], [])
    assert hidden(visit(away, 200, "other")) == [(99, None)]
    assert hidden(visit(away, 200, "yard")) == [(99, 208)]
    assert hidden(visit(away.without_preset("yard"), 200, "yard")) == [(99, None)]


def test_each_mask_fits_only_the_view_in_which_it_was_saved():
    moved = ViewHistory(id="a").turn(100 * S, S)
    assert hidden(moved, [200 * S]) == [(0, 103)]
    assert hidden(moved, [50 * S, 200 * S]) == [(0, None)]
    assert hidden(moved.confirm(300 * S)) == [(99, 103)]


def test_mask_that_is_saved_right_after_a_turn_belongs_to_its_end():
    masks = [101 * S]
    at_yard = visit(rest(ViewHistory(id="a"), YARD, 60), 100, "yard")
    away = rest(visit(at_yard.arrived_for(masks), 103, "gate"), GATE, 110, left_s=109)
    assert hidden(away, masks)[-1] == (102, None)
    back = rest(visit(away, 200, "yard"), Position(0, 0.5, 0), 203, left_s=202)
    assert hidden(back, masks)[-1] == (102, 204)


def test_position_shows_turns_by_others_and_the_return():
    away = rest(rest(ViewHistory(id="a"), YARD, 60), GATE, 101, left_s=100)
    assert hidden(away) == [(99, None)]
    assert hidden(away.shift(105 * S)) == [(99, None)]
    assert hidden(rest(away, Position(0.001, 0, 0), 201, left_s=200)) == [(99, 202)]


def test_turn_while_nobody_watched_is_dated_from_the_last_reading():
    assert hidden(rest(rest(ViewHistory(id="a"), YARD, 60), GATE, 500)) == [(60, None)]


def test_position_that_never_changes_is_not_believed():
    moved = rest(ViewHistory(id="a"), YARD, 60).turn(100 * S, S)
    assert hidden(rest(moved, YARD, 200)) == [(99, None)]


def test_shifted_picture_stays_hidden_when_it_becomes_the_usual_one():
    shifted = ViewHistory(id="a").shift(100 * S).shift(100 * S)
    assert hidden(shifted.end_shift(200 * S, view_since_us=S)) == [(89, 200)]
    assert hidden(shifted.end_shift(700 * S, view_since_us=100 * S)) == [(89, None)]


def test_long_history_hides_more_but_never_less(monkeypatch):
    history = ViewHistory(id="a").with_preset("yard")
    for at_s in range(100, 2100, 100):
        history = visit(visit(history, at_s, "gate"), at_s + 30, "yard")
    masks = [150 * S]
    monkeypatch.setattr(module, "MAX_CHANGES", 30)
    short = history.shortened(masks)
    assert len(short.changes) <= 30
    kept = hidden(short, masks)
    assert all(any(a <= c and d <= b for a, b in kept) for c, d in hidden(history, masks))
    assert kept[-1] == (1999, 2038)


def test_masks_depend_on_the_time():
    masks = pickle.loads(pickle.dumps(("people", TurnedAway([(10, 20)]))))
    assert masks != ("people", TurnedAway([(10, 21)]))
    assert masks_during(masks, 9) == masks_during(masks, 20, 30) == ("people",)
    assert masks_during(masks, 10) == masks_during(masks, 0, 30) == ("people", *REDACT_ALL)


def test_mask_of_a_central_server_fits_no_view_once_its_stay_is_forgotten():
    history = ViewHistory(id="a").turn(100 * S, S).turn(110 * S, S)
    for number in range(MAX_CHANGES // 2):
        history = history.turn((200 + 100 * number) * S, S)
    assert hidden(history, masks=[105 * S])[0] == (0, 103)
    assert hidden(history.shortened([]), masks=[105 * S]) == [(0, None)]


def test_turns_that_a_site_has_forgotten_stay_hidden():
    copy, later = ViewHistory(id="a").turn(100 * S, S), ViewHistory(id="a").turn(500 * S, S)
    for _ in range(2):
        copy = copy.follow_site(later.changes, (), ())
        assert hidden(copy, masks=[50 * S]) == [(99, 103), (499, None)]
