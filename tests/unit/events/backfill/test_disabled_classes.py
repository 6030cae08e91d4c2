"""Disabled classes: names, estimates and their mention in answers."""

import pytest

from kilocam.ask.coverage import describe_disabled_classes
from kilocam.core import ConfigError
from kilocam.events import OBJECT_LABELS, enabled_labels
from kilocam.events.backfill.requests import DisabledClassSpan, estimate_cost

M = 60_000_000
SAMPLE = {
    "stretches": 10, "windows": 1000, "looks": 400, "changed": 200,
    "key_us": 10_000.0, "whole_us": 50_000.0,
}  # fmt: skip


def test_enabled_classes_accept_search_names() -> None:
    assert enabled_labels(()) == OBJECT_LABELS
    assert enabled_labels(("bag", "dog")) == {"backpack", "suitcase", "handbag", "dog"}
    with pytest.raises(ConfigError, match=r"'vehicles'.*'vehicle'"):
        enabled_labels(("vehicles",))


def test_estimate_uses_sample_and_earlier_requests() -> None:
    first = estimate_cost(20, SAMPLE, {}, moving=0.5, share=0.5)
    assert (first.windows, first.looks) == (2000, 800)
    assert first.core_s == pytest.approx((800 * 10 + 0.5 * 400 * 40) / 1000)
    assert first.wall_s == 2 * first.core_s
    later = estimate_cost(20, SAMPLE, {"looked": 100, "cost_us": 3_000_000}, moving=0.5, share=0.5)
    assert later.core_s == pytest.approx(800 * 0.03)


def test_answer_names_disabled_classes() -> None:
    def off(label: str, start: int, end: int) -> DisabledClassSpan:
        return DisabledClassSpan(camera="gate", label=label, start_us=start * M, end_us=end * M)

    left_out = [off("dog", 0, 5), off("dog", 10, 15), off("cat", 20, 25)]
    said = describe_disabled_classes(left_out, ("dog",), 2 * M, 30 * M)
    assert said.startswith("dog was not looked for from 1970-01-01 00:02 to 00:15")
    assert describe_disabled_classes(left_out, (), 2 * M, 30 * M).startswith(
        "cat and dog were not looked for"
    )
    assert not describe_disabled_classes(left_out, ("dog",), 16 * M, 30 * M)
    assert not describe_disabled_classes(left_out, None, 0, 30 * M)
