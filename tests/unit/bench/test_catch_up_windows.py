"""How `bench.capacity` tells the events of catch-up from live ones."""

from testlib.consistency_check import StoredWindow
from testlib.people_scenes import CatchUpWindows


def windows(camera, *analysed):
    return [StoredWindow(camera, 10 * n, "", at) for n, at in enumerate(analysed)]


def test_window_that_a_newer_one_overtook_is_catch_up():
    found = CatchUpWindows(windows("a", 1, 900, None, 31) + windows("b", 1, 11))
    assert [at for at in range(-5, 45, 5) if found.contains("a", at)] == [10, 15]
    assert not found.contains("b", 10)


def test_slow_analysis_in_order_is_live():
    found = CatchUpWindows(windows("a", 500, 900, 900) + windows("b", 1, 11, 21))
    assert not any(found.contains("a", at) for at in (0, 10, 20))
