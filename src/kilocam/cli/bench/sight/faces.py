"""Scores the naming of faces: households are enrolled from photos, and all others are strangers.

Each picture is judged alone, with the product's limits. The agreement of several pictures and the
choice among neighbours need films, so they are not measured here.
"""

import time
from collections import defaultdict
from pathlib import Path
from statistics import fmean

from kilocam.analysis.enrichments.faces.engine import HEAD_SEARCH_SIDE, FaceEngine
from kilocam.analysis.enrichments.faces.matching import NOT_SEEN, STRANGER, FaceGallery
from kilocam.analysis.enrichments.faces.types import FacePhotoTask, FaceReading
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.sight.picture_sets import Figures, PictureSet, SetPicture
from kilocam.core import ConfigError
from kilocam.events.kinds.faces import FACE_MODEL

_Household = dict[str, list[tuple[float, ...]]]


def score_faces(pictures: PictureSet, models: Path) -> Figures:
    """Shares of the pictures, and the CPU time for one.

    Of members: `named_WIDTH`, `mixed_up` and `false_alerts` (called a stranger). Of the others:
    `strangers` (named) and `alerts_WIDTH` (called a stranger).
    """
    engine = FaceEngine(load_model(FACE_MODEL, models), PictureReader())
    households = _enrol(engine, pictures)
    probes = [each for each in pictures.pictures if each.fields["use"] != "enrol"]
    begun_s = time.process_time()
    readings = [(each.fields, _read(engine, each)) for each in probes]
    ms = (time.process_time() - begun_s) * 1000 / len(probes)
    trials = defaultdict[str, list[bool]](list)
    for (source, _), members in households.items():
        gallery = FaceGallery(members)
        for fields, reading in readings:
            if fields.get("source", "") != source:  # another studio's pictures are too easy
                continue
            verdict = (gallery.judge(reading) if reading else None) or NOT_SEEN
            person, width = str(fields["person"]), fields["face_width"]
            if person in members:
                trials[f"named_{width}"].append(verdict.person_id == person)
                trials["mixed_up"].append(verdict.person_id not in ("", person))
                trials["false_alerts"].append(verdict == STRANGER)
            else:
                trials["strangers"].append(bool(verdict.person_id))
                trials[f"alerts_{width}"].append(verdict == STRANGER)
    return {**{name: fmean(trials[name]) for name in sorted(trials, reverse=True)}, "ms": ms}


def _enrol(engine: FaceEngine, pictures: PictureSet) -> dict[tuple[str, int], _Household]:
    """A member whose photos are all refused stays a member, and is never named."""
    households = defaultdict[tuple[str, int], _Household](dict)
    for each in pictures.pictures:
        if each.fields["use"] == "enrol":
            members = households[each.fields.get("source", ""), each.fields["household"]]
            vectors = members.setdefault(str(each.fields["person"]), [])
            try:
                task = FacePhotoTask(data=each.path.read_bytes())
            except OSError as error:
                raise ConfigError(f"{each.path} cannot be read: {error.strerror}") from None
            if sample := engine.do(task).sample:
                vectors.append(sample.vector)
    return households


def _read(engine: FaceEngine, probe: SetPicture) -> FaceReading | None:
    rgb = probe.decode().decoded.rgb()
    faces = engine.detector.find(rgb, HEAD_SEARCH_SIDE)
    return engine.recogniser.read(rgb, faces[0]) if faces else None
