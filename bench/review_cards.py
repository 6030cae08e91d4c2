"""Counts the cards that Review makes of the campus film.

    python -m bench.review_cards [--seconds 300]

One camera plays the demo's campus film, in which people walk all the time, to a whole Kilocam with
real analysis. Five minutes may make at most 10 cards, and each object's event must be on a card.
"""

import sys
import time
from contextlib import AbstractContextManager
from typing import Any

from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_checks
from testlib.running_kilocam import RunningKilocam, running_kilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage, open_outdoor
from kilocam.events.reports.review.types import LEFT_OUT

MAX_CARDS = 10
_SETTLE_S = 5


def running_campus() -> AbstractContextManager[RunningKilocam]:
    """A Kilocam whose one camera shows the campus."""
    footage = DemoFootage.find(cache_directory())
    return running_kilocam(
        groups=[CameraGroup(count=1, source=open_outdoor(footage.outdoor[0], footage))]
    )


def _list_all(kilocam: RunningKilocam, path: str) -> list[Any]:
    items, after = [], ""
    while True:
        page = kilocam.get_json(f"{path}?limit=200{after}")
        items += page["items"]
        if not page["next_cursor"]:
            return items
        after = f"&cursor={page['next_cursor']}"


def _count_events(kilocam: RunningKilocam) -> int:
    return sum(each["class"] not in LEFT_OUT for each in _list_all(kilocam, "/v1/events"))


def measure(kilocam: RunningKilocam, seconds: float) -> list[Check]:
    """Let the film play from its first event on, and count when analysis has caught up."""
    kilocam.wait_ready()
    wait_until(lambda: _count_events(kilocam) > 0, 120, "the first event")
    time.sleep(seconds)
    kilocam.end_cameras()
    events = 0
    while events != (events := _count_events(kilocam)):
        time.sleep(_SETTLE_S)
    cards = _list_all(kilocam, "/v1/incidents")
    for card in cards:
        print(card["start"], card["end"], card["classes"])
    on_cards = sum(each["events"] for card in cards for each in card["classes"])
    return [
        at_least("events", events, MAX_CARDS + 1),
        at_most("cards", len(cards), MAX_CARDS),
        at_most("events on no card, or on two", abs(events - on_cards), 0),
    ]


def main() -> int:
    """Measure and print."""
    options = parse_options(__doc__, seconds=300)
    with running_campus() as kilocam:
        return print_checks(measure(kilocam, options.seconds))


if __name__ == "__main__":
    sys.exit(main())
