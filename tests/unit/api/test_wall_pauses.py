"""How a busy server slows the single pictures of walls."""

from kilocam.api.endpoints.health.wall import choose_pause_ms


def test_machine_with_free_cores_asks_for_no_pause():
    assert choose_pause_ms(0.05, cores=4, load=3.5) == 0


def test_pause_grows_with_the_cost_and_shrinks_with_the_cores():
    small, large = (choose_pause_ms(cpu_s, cores=2, load=5) for cpu_s in (0.004, 0.05))
    assert 0 < small < large
    assert 0.05 / (large / 1000) <= 0.01 * 2
    assert choose_pause_ms(0.05, cores=32, load=40) < large / 10
