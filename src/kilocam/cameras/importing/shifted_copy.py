"""Reads imported footage as it would be at another time, perhaps in another camera."""

from collections.abc import Iterator
from dataclasses import replace

from kilocam.cameras.importing.errors import ImportUnavailable
from kilocam.cameras.importing.messages import HostRequest, ShiftTrial
from kilocam.cameras.importing.stored_times import StoredTimes, TimeUse
from kilocam.core import MINUTE_US, CameraKey, CameraSession, GapCause, Piece
from kilocam.recording.log import Archive, PieceRef
from kilocam.recording.types.late_footage import IMPORT_EPOCH

_PART_US = 10 * MINUTE_US


class ShiftedCopy:
    """The footage that a request names. Calls block, and raise `ImportingError`.

    Sessions move with their pieces. So a file that is imported at the new time finds its copy.
    """

    def __init__(self, archive: Archive, request: HostRequest) -> None:
        self._archive, self._request = archive, request
        self._key, self._by_us = CameraKey(request.tenant, request.camera), request.shift_us
        self.done_share = 0.0

    def try_out(self, times: StoredTimes, trial: ShiftTrial) -> Iterator[None]:
        """Compare the index with the new time, and fill in `trial`; it yields after each part."""
        trial.is_taken |= self._would_erase_other_footage()
        for marks in self._parts():
            for mark in marks:
                if mark.epoch != IMPORT_EPOCH:
                    trial.has_other_footage = True
                    continue
                entry, by_us = mark.entry, self._by_us
                moved = entry._replace(session=entry.session + by_us, wall_us=entry.wall_us + by_us)
                use, fitted = times.judge(moved)
                trial.is_taken |= use not in (TimeUse.FREE, TimeUse.SAME) or fitted != moved
                trial.size_bytes += entry.length
            yield

    def pieces(self) -> Iterator[tuple[CameraSession, Piece]]:
        """In order of time; the packets stay as they are."""
        camera, by_us = self._request.target, self._by_us
        for marks in self._parts():
            for session, piece in self._archive.read(e for e in marks if e.epoch == IMPORT_EPOCH):
                number, started_us = session.session + by_us, session.started_us + by_us
                yield (
                    replace(session, camera=camera, session=number, started_us=started_us),
                    piece._replace(
                        camera=camera,
                        session=number,
                        wall_us=piece.wall_us + by_us,
                        key_us=piece.key_us and piece.key_us + by_us,
                    ),
                )

    def _would_erase_other_footage(self) -> bool:
        """Erased parts are erased at their new time too, so that time must be free as well."""
        erased, key, by_us = self._archive.erasures.current(), self._key, self._by_us
        for span in self._request.spans:
            for part in erased.within(key, span.start_us, span.end_us):
                start_us, end_us = max(part.start_us, span.start_us), min(part.end_us, span.end_us)
                found, gaps = self._archive.coverage(key, start_us + by_us, end_us + by_us)
                if found or any(each.cause is GapCause.AWAY for each in gaps):
                    return True
        return False

    def _parts(self) -> Iterator[list[PieceRef]]:
        key, parts = self._key, list[tuple[int, int]]()
        for wanted in self._request.spans:
            spans, gaps = self._archive.coverage(key, wanted.start_us, wanted.end_us)
            if any(each.cause is GapCause.AWAY for each in gaps):
                raise ImportUnavailable(
                    f"camera {key.camera!r}: some of the footage is on a machine or in an object "
                    "store that does not answer; try again when it is back"
                )
            parts += [
                (at_us, min(at_us + _PART_US, each.end_us))
                for each in spans
                for at_us in range(each.start_us, each.end_us, _PART_US)
            ]
        done_us = 0
        for number, (from_us, to_us) in enumerate(parts):
            yield [e for e in self._archive.marks(key, from_us, to_us) if e.moment >= done_us]
            self.done_share, done_us = (number + 1) / len(parts), to_us
