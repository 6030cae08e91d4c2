"""The classifier of states, with drawn doors and embeddings that know only day and night."""

import numpy as np
import pytest
from bench.drawn_doors import HEIGHT, KINDS, WIDTH, draw_door, film
from PIL import Image

from kilocam.cli.bench.sight.states import LabelledBox, judge_states
from kilocam.events.visual_search.states.appearance import GREY_SIDE, BoxAppearance
from kilocam.events.visual_search.states.classifier import StateClassifier
from kilocam.events.visual_search.states.default_words import default_words

SCENE, NIGHT, OPEN, OTHER, UNUSED = np.eye(32)[:5]
GROUND = np.full((HEIGHT, WIDTH, 3), 130, np.float32)
STATES = ("open", "closed")


def appearance(canvas, meaning, dice, *, is_night=False):
    grey = Image.fromarray(film(canvas, is_night=is_night, dice=dice)).convert("L")
    vector = SCENE + 0.5 * is_night * NIGHT + meaning + dice.normal(0, 0.01, 32)
    unit = (vector / np.linalg.norm(vector)).astype(np.float32)
    return BoxAppearance(unit, grey.resize((GREY_SIDE, GREY_SIDE)).tobytes())


def doors(kind="gate", seed=0, openness=0.0):
    dice, found = np.random.default_rng(seed), []
    for number, state in enumerate(STATES * 4):
        canvas = draw_door(kind, GROUND, is_open=state == "open", dice=dice)
        meaning = OPEN * openness * (state == "open")
        found.append((state, appearance(canvas, meaning, dice, is_night=number >= 4)))
    return found


@pytest.mark.parametrize("kind", KINDS)
def test_edges_tell_open_from_closed_by_day_and_night(kind):
    stored = [(state, BoxAppearance.from_bytes(seen.to_bytes())) for state, seen in doors(kind)]
    classifier = StateClassifier(stored)
    assert tuple(classifier.classify(seen).state for _, seen in doors(kind, 1)) == STATES * 4


def test_a_third_state_is_told_apart():
    raised = [("raised", seen) for state, seen in doors("barrier") if state == "open"]
    verdicts = StateClassifier([*doors(), *raised]).leave_one_out()
    assert tuple(each.state for each in verdicts) == STATES * 4 + ("raised",) * 4


def test_a_state_between_two_others_is_told_apart():
    dice = np.random.default_rng(3)
    canvas = draw_door("garage", GROUND, is_open=True, dice=dice)
    canvas[:80] = draw_door("garage", GROUND, is_open=False, dice=dice)[:80]
    half = [("half", appearance(canvas, 0, dice, is_night=n >= 2)) for n in range(4)]
    verdicts = StateClassifier([*doors("garage"), *half]).leave_one_out()
    assert tuple(each.state for each in verdicts) == STATES * 4 + ("half",) * 4


def test_an_unfamiliar_look_is_unknown_and_doubted():
    wall = appearance(GROUND, 0.5 * OTHER, np.random.default_rng(2))
    verdict = StateClassifier(doors()).classify(wall)
    assert (verdict.state, verdict.is_doubtful) == (None, True)


def test_only_words_that_the_examples_confirm_count():
    examples, seen = doors(openness=0.2), doors(seed=1, openness=0.2)[0][1]
    assert StateClassifier(examples, {"open": OPEN, "closed": UNUSED}).uses_words
    for words in {"open": UNUSED, "closed": OPEN}, {"open": UNUSED, "closed": OTHER}:
        verdict = StateClassifier(examples, words).classify(seen)
        assert verdict == StateClassifier(examples).classify(seen)


def test_leaving_out_finds_a_wrongly_sorted_example():
    wrong = ("closed", doors(seed=1)[0][1])
    assert StateClassifier([*doors(), wrong]).leave_one_out()[-1].state == "open"


def test_too_few_or_contradicting_examples_give_unknown():
    seen = doors()[0][1]
    for states in (), ("open",), STATES:
        assert StateClassifier([(each, seen) for each in states]).classify(seen).state is None


def test_default_words_follow_the_names():
    assert default_words("Bay 3", ["Frei", "belegt"])["belegt"] == "a parked car"
    assert default_words("Garage", ["open", "closed"])["closed"] == "a closed garage door"
    assert default_words("flag", ["red", "green"]) == {}


def test_the_score_counts_boxes_that_lack_examples_as_not_right():
    boxes = [LabelledBox("1", str(n), *each, 0) for n, each in enumerate(doors())]
    boxes += [each._replace(name="2") for each in boxes if each.state == "open"]
    figures = judge_states(boxes, lambda _: UNUSED)
    assert (figures["open"], figures["closed"], figures["wrong"]) == (0.5, 1, 0)
    assert figures["lacking_examples"] == pytest.approx(1 / 3)
