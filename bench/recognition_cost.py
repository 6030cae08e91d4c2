"""What do parcels, states, faces and sounds cost on films without a parcel or a change of state?

    python -m bench.recognition_cost FILMS [--photo FACE.jpg]

FILMS is a folder for `kilocam bench visits`. It is played twice, each time for about 7 minutes.
Both runs have SigLIP2 and DETR. In the first, each camera also recognises faces, watches its lower
half for parcels, and has a taught box where its first visitor passes. The box learns its second
state from a gate that is painted into the view before the films begin.

The films are played without sound, so the sound model has nothing to do in either run.
"""

import asyncio
import sys
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import cycle, islice
from pathlib import Path

import numpy as np
from testlib.model_cache import added_models
from testlib.pasted_parcels import draw_parcel_areas, empty_pictures
from testlib.report import Check, at_least, at_most, parse_options, print_result

from kilocam.analysis.models.manifest import STRONG_MODEL
from kilocam.analysis.pictures import box_slices
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.cli.bench.lost_packets import camera_id
from kilocam.cli.bench.visits.labels import LabelledFilm, read_film_set
from kilocam.cli.bench.visits.programme import Pace, cut_film
from kilocam.cli.bench.visits.run import FilmRun, RunSteps, play_films
from kilocam.client import AsyncClient
from kilocam.core import format_time, parse_time
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.media.codecs import MediaFile, PictureArray, VideoEncoding, encode_media

USUAL, OTHER = "open", "closed"
_LESSON_S, _FPS = 8, 2
_EXAMPLES_S = {8: OTHER, 10: OTHER, 12: USUAL, 14: USUAL}
"""In the second round of the lesson, when all cameras are recorded."""


def passed_box(film: LabelledFilm) -> Box:
    """A box in the middle of the first visitor's way."""
    areas = (visit.area for take in film.takes for visit in take.visits)
    left, top, right, bottom = next(areas, (0, 0, 1, 1))
    x, y = (left + right) / 2 - 0.1, (top + bottom) / 2 - 0.15
    return min(max(x, 0), 0.8), min(max(y, 0), 0.7), 0.2, 0.3


def paint_gate(scene: PictureArray, box: Box) -> PictureArray:
    """A copy of a picture with bars across a box."""
    painted = scene.copy()
    gate = painted[box_slices(box, scene.shape[1], scene.shape[0])]
    is_bar = np.arange(gate.shape[1]) * 15 // gate.shape[1] % 2 == 0
    gate[:, is_bar] = gate[: len(gate) // 10] = 30 if gate.mean() > 100 else 160
    return painted


def lesson(folder: Path, film: LabelledFilm) -> MediaFile:
    """The empty scene; its first half has the gate."""
    count = _LESSON_S * _FPS
    pictures = list(islice(cycle(islice(empty_pictures(folder, film), 0, None, 5)), count))
    pictures[: count // 2] = [paint_gate(e, passed_box(film)) for e in pictures[: count // 2]]
    height, width = pictures[0].shape[:2]
    encoding = VideoEncoding(width=width, height=height, fps=Fraction(_FPS))
    return encode_media(film.name, pictures, encoding=encoding)


@dataclass
class Recognition:
    """Switches all on, and notes whether it has worked."""

    folder: Path
    films: Sequence[LabelledFilm]
    photo: str
    last_states: Counter[str] = field(default_factory=Counter)

    async def teach(self, client: AsyncClient) -> None:
        """The cameras are removed afterwards. Their boxes stay, and hold when the ids come back."""
        groups = [CameraGroup(source=lesson(self.folder, e), phase_s=0) for e in self.films]
        async with Simulator(SimulatedFleet(groups=groups)) as simulator:
            epochs_us = [each.timeline.epoch_us for each in simulator.cameras]
            for number in range(len(groups)):
                await client.add_camera(id=camera_id(number), url=simulator.url(number))
            await asyncio.sleep(max(epochs_us) / 1e6 + 2 * _LESSON_S - time.time())
        for number, film in enumerate(self.films):
            camera, states = camera_id(number), [{"name": USUAL}, {"name": OTHER}]
            box = await client.add_state_box(
                id=camera, name="gate", box=list(passed_box(film)), states=states
            )
            for at_s, state in _EXAMPLES_S.items():
                at = format_time(epochs_us[number] + round((at_s + 0.7) * 1e6))
                await client.put_state_example(id=camera, box_id=box["id"], state=state, at=at)
            await client.remove_camera(id=camera)

    async def switch_on(self, client: AsyncClient) -> None:
        """Parcels and faces."""
        await draw_parcel_areas(client)
        cameras = [camera_id(number) for number in range(len(self.films))]
        await client.set_face_settings(cameras=cameras, accept_notice=True)
        if self.photo:
            photo = await asyncio.to_thread(Path(self.photo).read_bytes)
            await client.enrol_from_photo(name="Anna", body=photo)

    async def note_states(self, client: AsyncClient) -> None:
        """A box that is always unknown would change no state either."""
        self.last_states.update(e["state"] for e in (await client.list_state_boxes())["items"])


def cameras_with(run: FilmRun, label: str) -> list[str]:
    """The film of each event of a class after the lead, apart from those of the usual state."""
    names = {camera_id(n): film.labels.name for n, film in enumerate(run.played)}
    return [
        f"{names[each['camera']]} {each['state']}"
        for each in run.log.of_class(label)
        if each["state"] != USUAL and parse_time(each["end"]) / 1e6 >= run.since_s
    ]


def main() -> int:
    """Print the figures of both runs, and the checks."""
    options = parse_options(
        __doc__,
        "films",
        only=("", "names of films, with commas"),
        lead=80.0,
        rest=60.0,
        photo=("", "of a person to enrol"),
    )
    folder, pace = Path(options.films), Pace(lead_s=options.lead, rest_s=options.rest)
    film_set = read_film_set(folder)
    labels = film_set.select(options.only.split(",") if options.only else [])
    films, all_on = (
        [cut_film(folder, e) for e in labels],
        Recognition(folder, labels, options.photo),
    )
    steps = RunSteps(
        before_cameras=all_on.teach, with_cameras=all_on.switch_on, at_end=all_on.note_states
    )
    with added_models(DESCRIPTION_MODEL, STRONG_MODEL, "faces"):
        run = play_films(films, pace, print, steps)
        plain = play_films(films, pace, print, RunSteps())
    on, off = (each.report(film_set.labels).figures() for each in (run, plain))
    parcels, changes = cameras_with(run, PACKAGE), cameras_with(run, STATE)
    faces = Counter(each["face"] or "no verdict" for each in run.log.of_class("person"))
    checks = [
        at_most("parcel events", len(parcels), 1),
        at_most("changes of state", len(changes), 0),
        Check(f"boxes that are {USUAL} at the end", f"{all_on.last_states[USUAL]} of {len(films)}"),
        at_least("visits found", on["found"], off["found"]),
        at_most("CPU time, on by off", round(on["cpu_s"] / off["cpu_s"], 3), 1.2),
    ]
    result = {"off": off, "on": on, "parcels": parcels, "changes": changes, "faces": faces}
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())
