import dataclasses

from kilocam.events.kinds.analysis_results import Contribution, StageCount, TimedBox


def _at(second: int, score: float) -> TimedBox:
    return TimedBox(at_us=second * 1_000_000, box=(0.1, 0.1, 0.1, 0.1), score=score)


def test_best_picture_has_the_highest_score() -> None:
    contribution = Contribution(
        event_id="e",
        opens=True,
        label="person",
        still=False,
        boxes=(_at(1, 0.5), _at(2, 0.9), _at(3, 0.7)),
    )
    assert (contribution.first_us, contribution.best.at_us, contribution.last_us) == (
        1_000_000,
        2_000_000,
        3_000_000,
    )


def test_stage_counts_add_up() -> None:
    one = StageCount(seen=1, passed=1, cost_us=10)
    assert one + dataclasses.replace(one, passed=0) == StageCount(seen=2, passed=1, cost_us=20)
