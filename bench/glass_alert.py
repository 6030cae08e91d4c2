"""Measures the time from breaking glass to its notification, in the browser of a running Kilocam.

    python -m bench.glass_alert CLIP [--times 6] [--talkers 2]

CLIP is a sound file of breaking glass. A quiet camera plays it again and again through G.711.
Further cameras talk without a pause, which keeps Whisper busy. `KILOCAM_PICTURES` names a folder
for screenshots. The exit status is 1 unless the open page shows each notification within 5 s.
"""

import re
import sys
import tempfile
from pathlib import Path

import numpy as np
from testlib.ledger_queries import picture_taken_us
from testlib.made_sounds import FPS, RATE, write_g711_film
from testlib.measurements import recording_kilocam
from testlib.page_user import PASSWORD, SIZES, Person, launch_chromium
from testlib.people_scenes import quiet
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, load_average, parse_options, print_result
from testlib.running_kilocam import RunningKilocam

from kilocam.analysis.model_catalogue.trial import known_speech
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us, parse_time
from kilocam.media.codecs import decode_audio_file, draw_still

_LIMIT_S = 5
_LOOP_S, _BREAK_S = 14, 4
_COUNT = "document.querySelectorAll('[data-testid=notification]').length"


def _cameras(clip: Path, talkers: int, folder: Path) -> list[CameraGroup]:
    picture, glass = next(iter(draw_still(quiet()))), decode_audio_file(clip)
    glass = glass[np.argmax(np.abs(glass) > np.abs(glass).max() / 10) :][: 3 * RATE]
    night = np.random.default_rng(0).normal(0, 1e-3, _LOOP_S * RATE).astype(np.float32)
    night[_BREAK_S * RATE :][: len(glass)] += glass
    talk = np.resize(np.pad(known_speech().pcm, (0, RATE)), len(night))
    shop = CameraGroup(source=write_g711_film(folder / "shop.mov", picture, night))
    talker = CameraGroup(source=write_g711_film(folder / "talk.mov", picture, talk))
    return [shop, *[talker] * talkers]


def _watch(it: RunningKilocam, user: Person, times: int) -> list[tuple[int, int]]:
    """For each notification: the start of its event, and when the page showed it."""
    page, link = user.page, it.post_json("/v1/users", {"name": "Ann", "role": "admin"})["link"]
    login = {"invitation": link.rpartition("/")[2], "password": PASSWORD}
    assert page.request.put(f"{it.url}/v1/session/invitation", data=login).ok
    page.goto(f"{it.url}/#/notifications")
    wait_until(lambda: it.get_json("/v1/events?class=sound")["items"], 120, "the first sound")
    rule = {"name": "Glass", "sounds": ["breaking glass"], "quiet_s": 0}
    answer = page.request.put(f"{it.url}/v1/notification-rules/glass", data=rule)
    assert answer.ok, answer.text()
    page.reload()
    since_us, shown = now_us(), []
    while len(shown) < times:
        page.wait_for_function(f"() => {_COUNT} > {page.evaluate(_COUNT)}", polling=50)
        at_us, newest = now_us(), page.request.get(f"{it.url}/v1/notifications").json()["items"][0]
        start_us = parse_time(it.get_json(f"/v1/events/{newest['event_id']}")["start"])
        if start_us > since_us:
            shown.append((start_us, at_us))
    for view in ("notifications", "review"):
        page.goto(f"{it.url}/#/{view}")
        user.sees("Breaking glass")
        for size in ("phone", "desktop"):
            page.set_viewport_size(SIZES[size])
            user.check(f"{view}-{size}")
    return shown


def _counter(metrics: str, enrichment: str, what: str) -> float:
    labels = rf'enrichment="{enrichment}".*what="{what}"'
    return sum(map(float, re.findall(rf"enrichments_total\{{.*{labels}.*\}} (\S+)", metrics)))


def main() -> int:
    options, faults = parse_options(__doc__, "clip", times=6, talkers=2), []
    with (
        tempfile.TemporaryDirectory() as folder,
        recording_kilocam(
            groups=_cameras(Path(options.clip), options.talkers, Path(folder)),
            names=["shop", *(f"talk-{n}" for n in range(options.talkers))],
            each_camera="health = false\n",  # one picture would count as frozen
        ) as it,
        launch_chromium() as browser,
        browser.new_context(viewport=SIZES["desktop"]) as context,
    ):
        shown = _watch(it, Person(context, "glass", faults), options.times)
        metrics = it.get("/metrics").decode()
        it.end_cameras()
        broken_us = [
            picture_taken_us(it.ledger, 0, _BREAK_S * FPS, near_us=each) for each, _ in shown
        ]
    delays_s = [round((at - us) / 1e6, 1) for (_, at), us in zip(shown, broken_us, strict=True)]
    loops = np.round(np.diff(broken_us) / 1e6 / _LOOP_S)
    turn_ms = _counter(metrics, "sounds", "cost_us") / _counter(metrics, "sounds", "turns") / 1000
    checks = [
        Check("load", load_average()),
        at_most("longest time from the glass to the page, s", max(delays_s), _LIMIT_S),
        at_most("missed or doubled", int(np.abs(loops - 1).sum()), 0),
        at_least("transcripts meanwhile", _counter(metrics, "audio", "said"), options.talkers),
        Check("CPU time of the sound worker for a turn, ms", round(turn_ms, 1)),
        at_most("faults of the page", len(faults), 0),
    ]
    return print_result({"delays_s": delays_s, "faults": faults}, checks)


if __name__ == "__main__":
    sys.exit(main())
