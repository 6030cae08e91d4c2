"""Compares a face with those of the enrolled people. Distances are those of unit vectors."""

from dataclasses import dataclass

import numpy as np

from kilocam.analysis.enrichments.faces.types import FaceReading
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_NOT_SEEN, FACE_STRANGER
from kilocam.events.kinds.faces import FaceVectors

MAX_KNOWN_DISTANCE = 0.32
MIN_STRANGER_DISTANCE = 0.4
"""About the distance that the model was trained to keep between two people."""
MIN_LEAD = 0.02
"""Over the next person: of two who look alike, none is named."""


@dataclass(frozen=True, slots=True)
class FaceVerdict:
    """The attributes `face` and `person_id`."""

    face: str
    person_id: str = ""


STRANGER, NOT_SEEN = FaceVerdict(FACE_STRANGER), FaceVerdict(FACE_NOT_SEEN)


class FaceGallery:
    """A person is as near as the nearest of their vectors, or the mean of them."""

    def __init__(self, vectors: FaceVectors) -> None:
        self._people = {
            person_id: np.array([*own, np.mean(own, axis=0)], np.float32)
            for person_id, own in vectors.items()
            if own
        }
        for rows in self._people.values():
            rows[-1] /= np.linalg.norm(rows[-1])

    def judge(self, reading: FaceReading) -> FaceVerdict | None:
        """What one picture says; `NOT_SEEN` if it only resembles somebody.

        None if a poor picture resembles nobody, which says nothing.
        """
        vector = np.array(reading.vector, np.float32)
        distances = (
            (float(np.linalg.norm(rows - vector, axis=1).min()), person_id)
            for person_id, rows in self._people.items()
        )
        (nearest, person_id), (second, _), *_ = [*sorted(distances), *[(np.inf, "")] * 2]
        if nearest >= MIN_STRANGER_DISTANCE:
            return STRANGER if reading.is_clear else None
        if nearest <= min(MAX_KNOWN_DISTANCE, second - MIN_LEAD):
            return FaceVerdict(FACE_KNOWN, person_id)
        return NOT_SEEN
