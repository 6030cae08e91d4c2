from kilocam.run.supervisor.child_spec import restart_wait_s


def test_first_restart_is_immediate_and_later_waits_grow_with_jitter_to_a_limit() -> None:
    full_s = {0: 0, 1: 0, 2: 0.5, 3: 1, 4: 2, 5: 4, 6: 8, 7: 16, 8: 30, 9: 30, 10_000: 30}
    for failures, full in full_s.items():
        waits = {restart_wait_s(failures) for _ in range(50)}
        assert full / 2 <= min(waits) <= max(waits) <= full
        assert len(waits) > 1 or not full
