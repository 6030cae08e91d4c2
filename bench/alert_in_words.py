"""Measures an alert that is made from a sentence, through a running Kilocam with its real models.

    python -m bench.alert_in_words FOLDER [--tag umbrella]

FOLDER is a set of described pictures, as for `kilocam bench sight`. Eleven of them move across an
empty street, one after the other, on a simulated RTSP camera. They are the first ones in which the
detector sees one person: one with the tag, and ten without. The vision model has no part in this
choice. Each appears just after a key frame. A user asks for the alert and confirms it.

It takes three and a half minutes. The exit status is 1 unless the notification is in the user's
inbox within 10 s of the appearance, and the model has rejected each of the others that got an
event. The goal is that all ten get one.
"""

import asyncio
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from pathlib import Path

import httpx
import numpy as np
from testlib.consistency_check import open_transaction
from testlib.ledger_queries import picture_taken_us
from testlib.model_cache import added_models
from testlib.people_scenes import FPS, HEIGHT, WIDTH, quiet
from testlib.report import (
    Check,
    at_least,
    at_most,
    load_average,
    parse_options,
    print_result,
    within,
)
from testlib.running_kilocam import RunningKilocam, running_kilocam

from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.picture_detection import detect_whole
from kilocam.analysis.models.manifest import models_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.sight.picture_sets import PictureSet, SetPicture, read_set
from kilocam.core import now_us
from kilocam.core.database import Row
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.media.codecs import VideoEncoding, draw_still, encode_media

_LIMIT_S = 10
_OTHERS, _FITTING = 10, 5
"""The number of people who do not fit, and of those that come before the one who does."""
_DETECTED = 9
"""Of those who do not fit, the last release detects so many."""
_START_S, _TURN_S, _SHOWN_S = 40, 12, 6
_FILM_S = _START_S + (_OTHERS + 1) * _TURN_S
_SIDE = 256
_EARLY_US = 500_000
_EVENTS = """
    select e.id::text as id, e.start as start_us, c.fits, c.attempts, a.not_checked
    from event e left join alert_check c on c.event = e.id left join alert a on a.event = e.id
    where e.class = 'person' order by e.start
"""


def _choose(pictures: PictureSet, tag: str) -> list[SetPicture]:
    _, detector = make_default_detector(models_directory())

    def shows_one_person(picture: SetPicture) -> bool:
        found, _ = detect_whole(detector, picture.decode(), None)
        return sum(each.label == "person" and each.score >= THRESHOLD for each in found) == 1

    people = [(each, each.objects[0]) for each in pictures.pictures]
    tagged = (each for each, person in people if tag in person["tags"])
    others = (each for each, person in people if tag not in (*person["tags"], *person["maybe"]))
    chosen = list(islice(filter(shows_one_person, others), _OTHERS))
    chosen[_FITTING:_FITTING] = islice(filter(shows_one_person, tagged), 1)
    if len(chosen) <= _OTHERS:
        sys.exit(f"{pictures.name} needs one person with the tag {tag!r} and {_OTHERS} without")
    return chosen


def _first_frame(turn: int) -> int:
    return (_START_S + turn * _TURN_S) * FPS + 1


def _draw(chosen: Sequence[SetPicture]) -> Iterator[np.ndarray]:
    """People come from the left and the right in turns."""
    people = []
    for picture in (each.decode() for each in chosen):
        scale = _SIDE / max(picture.width, picture.height)
        people.append(picture.rgb(round(picture.width * scale), round(picture.height * scale)))
    for number, frame in enumerate(draw_still(replace(quiet(), seconds=_FILM_S))):
        turn, step = divmod(number - _first_frame(0), _TURN_S * FPS)
        if turn >= 0 and step < _SHOWN_S * FPS:
            height, width, _ = people[turn].shape
            top, left = (HEIGHT - height) // 2, WIDTH - width - step if turn % 2 else step
            frame[top : top + height, left : left + width] = people[turn]
        yield frame


def _confirm(it: RunningKilocam, user: httpx.Client, sentence: str) -> str:
    """Return the description that the model has to see."""
    link = it.post_json("/v1/users", {"name": "Ann", "role": "operator"})["link"]
    accepted = {"invitation": link.rpartition("/")[2], "password": "correct horse"}
    user.put("/v1/session/invitation", json=accepted).raise_for_status()
    proposal = user.post("/v1/ask", json={"question": sentence}).raise_for_status().json()
    if proposal["refused"]:
        sys.exit(proposal["answer"])
    made = user.post("/v1/alerts", json={"name": sentence, "plan": proposal["plan"]})
    return str(made.raise_for_status().json()["description"])


def _watch_inbox(user: httpx.Client, until_us: int) -> dict[str, int]:
    """When each notification was first there, by its event."""
    received: dict[str, int] = {}
    while now_us() < until_us:
        for each in user.get("/v1/notifications").raise_for_status().json()["items"]:
            received.setdefault(each["event_id"], now_us())
        time.sleep(0.2)
    return received


async def _read_events(it: RunningKilocam) -> list[Row]:
    async with open_transaction(it) as transaction:
        return await transaction.fetch(_EVENTS)


def _outcome(event: Row) -> str:
    if event["not_checked"] is not None:
        return "alert, not checked" if event["not_checked"] else "alert"
    return "rejected" if event["fits"] is False else "undecided"


def _measure(it: RunningKilocam, chosen: Sequence[SetPicture], sentence: str) -> int:
    begun_us = now_us()
    it.wait_ready()
    with httpx.Client(base_url=it.url, timeout=60, trust_env=False) as user:
        description, confirmed_us = _confirm(it, user, sentence), now_us()
        received = _watch_inbox(user, begun_us + (_FILM_S + _LIMIT_S) * 1_000_000)
    events = asyncio.run(_read_events(it))
    it.end_cameras()
    shown_us = [
        picture_taken_us(it.ledger, 0, frame, near_us=begun_us + frame * 1_000_000 // FPS)
        for frame in map(_first_frame, range(len(chosen)))
    ]
    turns = [
        [each for each in events if 0 <= each["start_us"] + _EARLY_US - at_us < _TURN_S * 1e6]
        for at_us in shown_us
    ]
    outcomes = {e.path.name: [*map(_outcome, turn)] for e, turn in zip(chosen, turns, strict=True)}
    fitting = turns.pop(_FITTING)
    sent = [received[e["id"]] for e in fitting if _outcome(e) == "alert" and e["id"] in received]
    delay_s = (min(sent) - shown_us[_FITTING]) / 1e6 if sent else 0
    false_count = sum(e["not_checked"] is not None and e not in fitting for e in events)
    rejected_count = sum({*map(_outcome, turn)} == {"rejected"} for turn in turns)
    detected_count = sum(map(bool, turns))
    checks = [
        Check("load", load_average()),
        at_least("confirmed before the first person, s", (shown_us[0] - confirmed_us) // 10**6, 0),
        within("from the appearance to the inbox, s", round(delay_s, 1), _LIMIT_S),
        at_least("others that were detected", detected_count, _DETECTED)._replace(
            goal=str(_OTHERS)
        ),
        at_least("of these, checked and rejected", rejected_count, detected_count),
        Check("checks of their pictures", sum(each["attempts"] or 0 for each in events)),
        at_most("alerts for others", false_count, 0),
    ]
    result = {"sentence": sentence, "description": description, "fits": chosen[_FITTING].path.name}
    return print_result(result, checks, events={k: "; ".join(v) for k, v in outcomes.items()})


def main() -> int:
    options = parse_options(__doc__, "folder", tag="umbrella")
    pictures = read_set(Path(options.folder))
    chosen = _choose(pictures, options.tag)
    wanted = pictures.fields["queries"][options.tag]["en"].removeprefix("a ")
    encoding = VideoEncoding(
        width=WIDTH, height=HEIGHT, fps=Fraction(FPS), bitrate_kbps=512, key_interval_s=2.0
    )
    camera = CameraGroup(source=encode_media("people", _draw(chosen), encoding=encoding), phase_s=0)
    with (
        added_models(VISION_MODEL),
        running_kilocam(groups=[camera], names=["gate"], extra='[llm]\nmodel = "local"\n') as it,
    ):
        return _measure(it, chosen, f"Tell me when a {wanted} is at the gate")


if __name__ == "__main__":
    sys.exit(main())
