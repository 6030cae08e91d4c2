"""Reads imported footage as it would be at another time, perhaps in another camera."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import override

from kilocam.cameras.importing.errors import ImportUnavailable
from kilocam.cameras.importing.messages import HostRequest, ShiftTrial
from kilocam.cameras.importing.stored_times import StoredTimes, TimeUse
from kilocam.core import MINUTE_US, CameraKey, CameraSession, GapCause, Piece, Span, now_us
from kilocam.recording.log import Archive, PieceRef
from kilocam.recording.types.erasures import ErasedTimes, Erasure, ErasureList, FootageMove
from kilocam.recording.types.late_footage import IMPORT_EPOCH, IMPORT_RECORDER

_PART_US = 10 * MINUTE_US


def moves_of(request: HostRequest) -> list[Erasure]:
    """The entries for the list of erasures that take the originals away."""
    move = FootageMove(target=request.target, by_us=request.shift_us, before_us=request.before_us)
    return [
        Erasure(
            id=f"{request.operation}/{number}",
            tenant=request.tenant,
            camera=request.camera,
            start_us=each.start_us,
            end_us=each.end_us,
            move=move,
        )
        for number, each in enumerate(request.spans)
    ]


class _WithoutCopy(ErasedTimes):
    """Hides the files that an interrupted attempt has written; they may overlap the originals."""

    def __init__(self, erasures: Sequence[Erasure], moves: Sequence[Erasure]) -> None:
        super().__init__([*erasures, *moves])
        self._earlier, self._move = ErasedTimes(erasures), moves[0]

    @override
    def moved_from(self, key: CameraKey, created_us: int, recorder: str) -> Sequence[Span]:
        if recorder == IMPORT_RECORDER and not self._move.takes_from(created_us, recorder):
            return [Span(start_us=0, end_us=now_us())]
        return self._earlier.moved_from(key, created_us, recorder)


class _FixedList(ErasureList):
    def __init__(self, times: ErasedTimes) -> None:
        super().__init__()
        self._times = times

    @override
    def current(self) -> ErasedTimes:
        return self._times


class ShiftedCopy:
    """The footage that a request names. Calls block, and raise `ImportingError`.

    Sessions move with their pieces. So a file that is imported at the new time finds its copy.
    """

    def __init__(
        self, archive: Archive, open_archive: Callable[[ErasureList], Archive], request: HostRequest
    ) -> None:
        """`open_archive` gives another view of the footage of `archive`."""
        if now_us() < request.before_us:
            raise ImportUnavailable("this machine's clock is behind: set a time server on it")
        known, moves = archive.erasures.current().erasures, moves_of(request)
        self._archive, self._request = archive, request
        self._originals = open_archive(_FixedList(_WithoutCopy(known, moves)))
        self.others = open_archive(_FixedList(ErasedTimes([*known, *moves])))
        """All footage but the originals."""
        self._key, self._by_us = CameraKey(request.tenant, request.camera), request.shift_us
        self.done_share = 0.0

    def try_out(self, times: StoredTimes, trial: ShiftTrial) -> Iterator[None]:
        """Compare the index with the new time, and fill in `trial`; it yields after each part."""
        trial.is_taken |= self._would_erase_other_footage()
        for marks in self._parts(self._archive):
            for mark in marks:
                if mark.epoch != IMPORT_EPOCH:
                    trial.has_other_footage = True
                    continue
                _, created_us, _, _ = mark.holding.identity
                if created_us >= self._request.before_us:
                    raise ImportUnavailable(
                        f"camera {self._key.camera!r}: some footage was imported later than this "
                        "machine's clock shows; set a time server on all machines"
                    )
                entry, by_us = mark.entry, self._by_us
                moved = entry._replace(session=entry.session + by_us, wall_us=entry.wall_us + by_us)
                use, fitted = times.judge(moved)
                trial.is_taken |= use is not TimeUse.FREE or fitted != moved
                trial.size_bytes += entry.length
            yield

    def pieces(self) -> Iterator[tuple[CameraSession, Piece]]:
        """In order of time; the packets stay as they are."""
        camera, by_us = self._request.target, self._by_us
        for marks in self._parts(self._originals):
            for session, piece in self._originals.read(e for e in marks if e.epoch == IMPORT_EPOCH):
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
                found, gaps = self.others.coverage(key, start_us + by_us, end_us + by_us)
                if found or any(each.cause is GapCause.AWAY for each in gaps):
                    return True
        return False

    def _parts(self, archive: Archive) -> Iterator[list[PieceRef]]:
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
            yield [e for e in archive.marks(key, from_us, to_us) if e.moment >= done_us]
            self.done_share, done_us = (number + 1) / len(parts), to_us
