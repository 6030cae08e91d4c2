"""Properties of the embedding queue for any order of requests."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from kilocam.analysis.enrichments.best_pictures import MIN_SCORE_GAIN, BestPicture, BestPictureQueue
from kilocam.core import Window
from kilocam.events.kinds.analysis_results import Contribution, TimedBox

MOST = 3
WINDOW = Window(tenant="default", camera="gate", start_us=0, end_us=2)
STEPS = st.lists(
    st.one_of(
        st.tuples(st.integers(0, 6), st.integers(40, 100)),
        st.sampled_from(["keep", "lose"]),
    ),
    max_size=60,
)


def _request(event: int, score: int) -> BestPicture:
    box = TimedBox(at_us=0, box=(0.1, 0.1, 0.1, 0.1), score=score / 100)
    return BestPicture(
        window=WINDOW,
        contribution=Contribution(
            event_id=str(event), opens=True, label="car", still=False, boxes=(box,)
        ),
    )


@given(STEPS)
def test_every_request_ends_once_and_embeddings_need_a_score_gain(
    steps: list[tuple[int, int] | str],
) -> None:
    counts: Counter[str] = Counter()
    queue = BestPictureQueue(counts, MOST)
    taken = 0
    made: dict[str, float] = {}
    for step in steps:
        if isinstance(step, tuple):
            queue.add(_request(*step))
        elif (request := queue.take()) is not None:
            taken += 1
            event = request.contribution.event_id
            assert (
                request.score
                >= made.get(event, 0) + (MIN_SCORE_GAIN if event in made else 0) - 1e-9
            )
            if step == "keep":
                queue.mark_saved(request)
                made[event] = request.score
        assert len(queue) <= MOST
        ends = counts["replaced"] + counts["crowded_out"] + taken + len(queue)
        assert counts["wished"] == ends
