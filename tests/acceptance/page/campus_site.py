"""A Kilocam whose past is the campus film, with the people of `bench/labels/campus.json` as events.

Three cameras each see another part of the film's picture. There is no analyst, so the events are
the same in each run; pictures, clips and embeddings come from the stored footage.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from fractions import Fraction
from itertools import islice, pairwise
from pathlib import Path

from testlib.footage import FootageSpec, Outage, store_footage
from testlib.page_user import KilocamProcess
from testlib.postgres import open_directory
from testlib.recorder_harness import simulated_cameras, wait_until
from tests.acceptance.page.shared_system import RunningServer

from kilocam.analysis import Contribution, TimedBox, WindowResult, cache_directory, event_id
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.client import Client
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.events import WindowWriter
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media

FILM_S, _FIRST_PICTURE, _WIDTH, _HEIGHT = 16, 540, 640, 360
VIEWS = {"front-door": (0, 216), "yard": (60, 200), "car-park": (128, 110)}
"""The top left corner of each camera's part."""
_LABELS = Path(__file__).parents[3] / "bench/labels/campus.json"


@dataclass(frozen=True)
class CampusSite(RunningServer):
    client: Client


@dataclass(frozen=True)
class Visit:
    """A camera shows the film from `at_us` on; the people of two of its seconds are events."""

    camera: str
    at_us: int
    second: int

    @property
    def key(self) -> CameraKey:
        return CameraKey("default", self.camera)

    @property
    def start_us(self) -> int:
        return self.at_us + self.second * 1_000_000

    def people(self) -> dict[str, Contribution]:
        """By their identity in the labels."""
        found = {}
        for number, track in enumerate(json.loads(_LABELS.read_text())["tracks"]):
            if track["kind"] == "person" and (boxes := tuple(self._boxes(track["boxes"]))):
                event = event_id(self.key, self.start_us, number)
                found[track["id"]] = Contribution(
                    event_id=event, opens=True, label="person", still=False, boxes=boxes
                )
        return found

    def _boxes(self, labelled) -> Iterator[TimedBox]:
        left, top = VIEWS[self.camera]
        for picture in range(self.second * 10, self.second * 10 + 20, 5):
            x, y, w, h = labelled.get(str(_FIRST_PICTURE + picture), (-1, 0, 0, 0))
            if left <= x <= left + _WIDTH - w and top <= y <= top + _HEIGHT - h:
                box = (x - left) / _WIDTH, (y - top) / _HEIGHT, w / _WIDTH, h / _HEIGHT
                yield TimedBox(at_us=self.at_us + picture * 100_000, box=box, score=0.6 + h / 500)


def _film(camera: str, fps: int, shrink: int = 1) -> MediaFile:
    footage, (left, top) = DemoFootage.find(cache_directory()), VIEWS[camera]
    last = _FIRST_PICTURE + FILM_S * 10
    pictures = islice(decode_pictures(footage.outdoor[0]), _FIRST_PICTURE, last, 10 // fps)
    encoding = VideoEncoding(
        width=_WIDTH // shrink,
        height=_HEIGHT // shrink,
        fps=Fraction(fps),
        bitrate_kbps=250 * fps // shrink**3,
    )
    cut = (each[top : top + _HEIGHT, left : left + _WIDTH].copy() for each in pictures)
    key = f"part {left} {top}"
    return encode_media("campus", cut, encoding=encoding, cache=footage.folder, cache_key=key)


def _footage(camera: str, visits: Sequence[Visit]) -> FootageSpec:
    starts = sorted({each.at_us for each in visits if each.camera == camera})
    after_s = [(each - starts[0]) / 1e6 for each in starts]
    return FootageSpec(
        key=CameraKey("default", camera),
        start_us=starts[0],
        seconds=after_s[-1] + FILM_S,
        film=_film(camera, 2),
        fps=2,
        loop_s=FILM_S,
        width=_WIDTH,
        height=_HEIGHT,
        outages=tuple(Outage(from_s=a + FILM_S, to_s=b) for a, b in pairwise(after_s)),
    )


def _settings() -> str:
    behind = (datetime.now(UTC).hour - 7 + 12) % 24 - 12  # it is after seven in the morning there
    return f'[site]\ntimezone = "Etc/GMT{behind:+d}"\n[storage]\nkeep = "99999d"\n'


def _add_cameras(client: Client, cameras) -> None:
    ids = [*VIEWS, *(f"gate-{n}" for n in range(1, cameras.count - len(VIEWS) + 1))]
    rows = "".join(
        f"{id_},{id_.replace('-', ' ').capitalize()},{cameras.url(n)},"
        f"{'Office' if n < 40 else 'Harbour'}\n"
        for n, id_ in enumerate(ids)
    )
    client.import_cameras(body=f"id,name,url,groups\n{rows}".encode())

    def are_recorded() -> bool:
        states = [each["status"]["state"] for each in client.get_status(limit=500)["items"]]
        return states.count("recording") == len(ids)

    wait_until(are_recorded, 180, "all cameras are recorded")


@contextmanager
def campus_site(visits: Sequence[Visit], camera_count: int = 3) -> Iterator[CampusSite]:
    """All cameras are recorded; the first three have the footage of `visits`."""
    films = [_film(camera, 1, shrink=2) for camera in VIEWS]
    groups = [CameraGroup(source=films[n % len(films)]) for n in range(camera_count)]
    with open_directory() as folder, simulated_cameras(groups, folder) as cameras:
        config, data = folder / "kilocam.toml", folder / "data"
        (data / "footage").mkdir(parents=True)
        store_footage(data / "footage", *(_footage(camera, visits) for camera in VIEWS))
        config.write_text(_settings())
        kilocam = KilocamProcess(
            [
                "up",
                "--config",
                str(config),
                "--data",
                str(data),
                "--http",
                "127.0.0.1:0",
                "--roles",
                "recorder,control,api",
            ],
            folder / "up.log",
        )
        try:
            url = kilocam.wait_line(r"^ready (\S+)")
            with Client(url, (data / "admin-token").read_text().strip()) as client:
                _add_cameras(client, cameras)
                yield CampusSite(url, data, client)
        finally:
            kilocam.stop()


def store_events(site: RunningServer, visits: Sequence[Visit], most: int = 10_000) -> int:
    """Write them as an analyst does; returns their number."""

    async def write(database, _keyring) -> int:
        writer, count = WindowWriter(database, "test"), 0
        for visit in visits:
            at_us, people = visit.start_us, tuple(visit.people().values())[: most - count]
            window = Window(
                tenant="default", camera=visit.camera, start_us=at_us, end_us=at_us + 2_000_000
            )
            await writer.write(
                WindowResult(
                    window=window,
                    version="test",
                    partition=visit.key.partition,
                    looked_us=at_us,
                    position=StreamPosition(7, at_us),
                    objects=people,
                    changed=None,
                    stages={},
                )
            )
            count += len(people)
        return count

    return site.write(write)
