"""The shared cache: limits, lifetimes, and what is not stored."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from testlib.clock import FakeClock

from kilocam.core.cache import Cache


def stored(cache: Cache, keys: str = "abcd") -> str:
    return "".join(key for key in keys if key in cache)


def test_value_used_longest_ago_goes_first():
    cache = Cache(2)
    cache.put("a", 1)
    cache.put("b", 2)
    assert cache.get("a") == 1
    cache.put("c", 3)
    assert (stored(cache), cache.get("b")) == ("ac", None)


def test_sizes_count_and_the_newest_value_stays():
    cache = Cache(10)
    for key, size in ("a", 9), ("a", 4), ("b", 3), ("c", 3):
        cache.put(key, key, size=size)
    assert stored(cache) == "abc"
    cache.put("d", "d", size=11)
    assert stored(cache) == "d"


def test_lifetime_ends_although_the_value_is_used():
    clock = FakeClock()
    cache = Cache(9, clock)
    cache.put("a", 1, lifetime_us=10)
    cache.put("b", 2)
    clock.advance(9)
    assert cache.get("a") == 1
    clock.advance(1)
    assert (cache.get("a"), cache.get("b")) == (None, 2)


def test_dropped_and_expired_values_free_their_space():
    cache = Cache(4, FakeClock())
    for key in "abc":
        cache.put(key, key.upper())
    cache.put("d", "D", lifetime_us=0)
    cache.drop("b")
    cache.drop("unknown")
    cache.drop_where(lambda value: value == "C")
    assert stored(cache) == "a"
    cache.put("b", "B", size=3)
    assert stored(cache) == "ab"


def test_made_none_is_stored_but_refused_values_and_errors_are_not():
    cache = Cache(9)
    assert cache.get_or_make("a", lambda: None) is None
    assert cache.get_or_make("a", lambda: 1) is None
    assert cache.get_or_make("b", lambda: -1, keep=lambda value: value >= 0) == -1
    with pytest.raises(ZeroDivisionError):
        cache.get_or_make("c", lambda: 1 / 0)
    assert stored(cache) == "a"


def test_making_a_value_may_use_the_cache():
    cache = Cache(9)
    assert cache.get_or_make("a", lambda: cache.get_or_make("b", lambda: 1) + 1) == 2


def test_limit_holds_with_several_threads():
    cache = Cache(50)

    def use(step: int) -> bool:
        keys = (number * step % 101 for number in range(3000))
        return all(cache.get_or_make(key, key.__neg__) == -key for key in keys)

    with ThreadPoolExecutor(4) as threads:
        assert all(threads.map(use, (1, 2, 3, 5)))
    assert sum(key in cache for key in range(101)) == 50
