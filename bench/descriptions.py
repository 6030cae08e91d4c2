"""Imports labelled films, waits for their descriptions, and lists them for judging.

    python -m bench.descriptions FILMS [FILMS ...] --keep FOLDER [--without-model]

FILMS are folders as for `kilocam bench visits`, or with whole MP4 files. Each film is imported into
its own camera at noon; of one with takes, the empty part and the first take. `--keep` stores the
analysed footage, so that later runs only describe it.

Judge each incident against what `labels/incidents.toml` says of its film, and against its pictures.
"""

import argparse
import json
import os
import sys
import tempfile
import time
import tomllib
from datetime import UTC, datetime
from pathlib import Path

import httpx
from bench.answers.week import Clip, Week, running_week, store_week
from testlib.report import Check, print_checks
from testlib.requirements import cache_of_tests

from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.events.kinds.model_states import LARGE_VISION_MODEL

_NOON = datetime(2027, 1, 3, 12, tzinfo=UTC)
_QUIET_S = 60
"""Without a further description for so long, all are done."""


def list_clips(folder: Path) -> list[Clip]:
    """One for each film that shows something."""
    films = json.loads((folder / "labels.json").read_text())["films"]
    return [
        Clip(camera=each["name"], film=each["name"], take=0, start=_NOON, folder=folder)
        for each in films
        if each.get("takes", True)
    ]


def wait_for_descriptions(http: httpx.Client) -> list[dict]:
    """The incidents, once the model has looked at no further one for a while."""
    looked, changed_s = 0, time.monotonic()
    while True:
        cards = http.get("/v1/incidents", params={"limit": 200}).raise_for_status().json()["items"]
        count = sum(any(e["described_by"] for e in each["pictures"]) for each in cards)
        if count > looked:
            looked, changed_s = count, time.monotonic()
        if time.monotonic() > changed_s + _QUIET_S:
            return cards
        time.sleep(10)


def main() -> int:
    """Returns the exit status."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("films", type=Path, nargs="+")
    parser.add_argument("--keep", type=Path, required=True)
    parser.add_argument("--without-model", action="store_true")
    options = parser.parse_args()
    os.environ.setdefault("KILOCAM_CACHE", str(cache_of_tests()))
    clips = [clip for folder in options.films for clip in list_clips(folder)]
    week = Week(now=_NOON.replace(hour=23), timezone="UTC", footage=clips)
    log = Path(tempfile.mkdtemp(prefix="kilocam-descriptions-")) / "kilocam.log"
    store_week(week, options.films[0], options.keep, log)
    models = () if options.without_model else (LARGE_VISION_MODEL,)
    with running_week(week, options.keep, "", log, models) as server, server.connect() as http:
        meter = UsageMeter([server.pid])
        cards, cpu_s = wait_for_descriptions(http), meter.stop().cpu_s
    shows = tomllib.loads((Path(__file__).parent / "labels/incidents.toml").read_text())
    for card in sorted(cards, key=lambda each: each["cameras"]):
        reading = card["description"]
        print(f"{card['cameras'][0]}: {shows.get(card['cameras'][0], '')}")
        print("  story:", " ".join(each["text"] for each in card["story"]))
        print("  model:", f"{reading['title']}: {reading['text']}" if reading else "")
    described = sum(bool(each["description"]) for each in cards)
    figures = {"incidents": len(cards), "described": described, "CPU of Kilocam, s": round(cpu_s)}
    return print_checks([Check(*each) for each in figures.items()])


if __name__ == "__main__":
    sys.exit(main())
