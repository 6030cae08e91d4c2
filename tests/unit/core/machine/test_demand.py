"""How many processes a load needs."""

from kilocam.core.machine.demand import ProcessDemand


def follow(loads: list[float], running: int = 1) -> list[int]:
    """The processes after each second."""
    demand, counts = ProcessDemand(least=1, most=6, grow_after_s=2, shrink_after_s=4), []
    for second, load in enumerate(loads):
        running = demand.wanted(running, min(load, running), second)
        counts.append(running)
    return counts


def test_short_peaks_start_nothing() -> None:
    assert follow([0.1, 1, 0.1, 1, 0.6, 0.7, 0.7, 0.7]) == [1] * 8


def test_lasting_overload_doubles_the_processes_up_to_the_limit() -> None:
    assert follow([20] * 12) == [1, 1, 2, 2, 2, 4, 4, 4, 6, 6, 6, 6]


def test_idle_processes_end_one_at_a_time() -> None:
    assert follow([0] * 16, running=3) == [3] * 4 + [2] * 5 + [1] * 7


def test_steady_load_does_not_start_and_end_in_turns() -> None:
    for tenths in range(60):
        assert len(set(follow([tenths / 10] * 60, running=3)[30:])) == 1
