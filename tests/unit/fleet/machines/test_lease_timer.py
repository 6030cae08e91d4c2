from kilocam.fleet.machines.lease_timer import LEASE_S, LeaseTimer


def renew(timer: LeaseTimer, names: str, start_s: int, end_s: int) -> None:
    for now_s in range(start_s, end_s):
        for name in names:
            timer.renew(name, now_s)


def running() -> LeaseTimer:
    timer = LeaseTimer()
    renew(timer, "ab", 0, 21)
    return timer


def test_lease_ends_while_others_are_renewed_and_begins_again():
    timer = running()
    renew(timer, "a", 21, 21 + int(LEASE_S))
    assert not timer.ended
    timer.renew("a", 21 + LEASE_S)
    assert timer.ended == {"b"}
    timer.renew("b", 22 + LEASE_S)
    assert not timer.ended


def test_no_lease_ends_because_the_queue_was_away():
    timer = running()
    renew(timer, "a", 500, 510)
    assert not timer.ended
    renew(timer, "a", 510, 515)
    assert timer.ended == {"b"}


def test_ended_lease_stays_ended_over_an_outage():
    timer = running()
    renew(timer, "a", 21, 30)
    timer.renew("a", 500)
    assert timer.ended == {"b"}
