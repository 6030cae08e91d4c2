"""Decides who the person of one event is, and when to look again. Does no I/O; keeps no vector."""

from collections import Counter, deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

from kilocam.analysis.enrichments.faces.matching import NOT_SEEN, STRANGER, FaceVerdict
from kilocam.analysis.enrichments.faces.person_pictures import best_boxes, is_apart
from kilocam.core import SECOND_US, CameraKey
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER

NAME_VOTES, STRANGER_VOTES = 2, 3
GONE_US = 12 * SECOND_US
"""The tracker ends an event so long after its last box."""
PATIENCE_US = 20 * SECOND_US
"""Somebody who stays is `not_seen` after this time, until the face shows."""
_PAUSES_S = (0, 1, 1, 2, 2, 4, 4, 4, 8, 8, 8, 16)
"""After each task. A task then has several new pictures, and a long stay costs little."""
_NEARER = 1.25
"""A box that is so much higher than all that were tried ends the pause."""
_THOROUGH_TASKS = 4
"""Later tasks drop the pictures that they pass over."""
_CHECKS_AFTER_MEETING = 4
"""Tasks that look whether a named person is still the same."""
_MAX_WAITING, _MAX_REMEMBERED = 12, 32


@dataclass(slots=True, kw_only=True, eq=False)
class FaceVote:
    """One person's event. Its own times are monotonic, those of pictures are not."""

    key: CameraKey
    event_id: str
    opened_us: int
    seen_us: int = 0
    retry_us: int = 0
    """Nothing is due before this time, after a failure."""
    stored: str | None = None
    """The event's `face`; None until it is loaded."""
    waiting: list[TimedBox] = field(default_factory=list)
    """The best first."""
    task_count: int = 0
    named: FaceVerdict | None = None
    """The name that this vote has stored, until it takes it back."""
    _has_met: bool = False
    """Since a name or `stranger` was stored, the tracker may have swapped it with somebody."""
    _checks_left: int = 0
    _is_mixed: bool = False
    """The event shows two people, so it never gets a name again."""
    _next_us: int = 0
    _height: float = 0.0
    _tried_us: deque[int] = field(default_factory=lambda: deque(maxlen=_MAX_REMEMBERED))
    _votes: dict[int, tuple[FaceVerdict, Box | None]] = field(default_factory=dict)

    @property
    def is_settled(self) -> bool:
        """Whether no further picture is wanted."""
        return self._is_mixed or (self.stored == FACE_KNOWN and not self._checks_left)

    def meet(self) -> None:
        """Note that the person's box overlaps that of another person."""
        self._has_met |= self.stored in (FACE_KNOWN, FACE_STRANGER)
        if self.named:
            self._votes.clear()
            self._checks_left, self._next_us = _CHECKS_AFTER_MEETING, 0

    def note_stored(self, verdict: FaceVerdict) -> None:
        """Note the event's new `face`."""
        self._is_mixed = self.stored == FACE_KNOWN
        self.stored, self.named = verdict.face, verdict if verdict.face == FACE_KNOWN else None
        if self.named or self._is_mixed:
            self.waiting = []

    def offer(self, boxes: Iterable[TimedBox], now_us: int) -> None:
        """Add new pictures; a window may be offered several times."""
        new = (each for each in boxes if is_apart(each.at_us, self._tried_us))
        self.waiting, self.seen_us = best_boxes([*self.waiting, *new], _MAX_WAITING), now_us

    def wants_task(self, now_us: int) -> bool:
        """Whether the best picture that waits is due."""
        if not self.waiting:
            return False
        return now_us >= self._next_us or self.waiting[0].box[3] >= _NEARER * self._height

    def end_task(self, boxes: Sequence[TimedBox], now_us: int) -> None:
        """Note that these pictures were tried."""
        self._next_us = now_us + _PAUSES_S[min(self.task_count, len(_PAUSES_S) - 1)] * SECOND_US
        self.task_count += 1
        is_confirmed = self.named is not None and self._agreement() == self.named
        self._checks_left = 0 if is_confirmed else max(0, self._checks_left - 1)
        self._height = max(self._height, *(each.box[3] for each in boxes))
        self._tried_us.extend(each.at_us for each in boxes)
        kept = self.waiting if self.task_count < _THOROUGH_TASKS else ()
        self.waiting = [each for each in kept if is_apart(each.at_us, self._tried_us)]

    def add(self, at_us: int, verdict: FaceVerdict | None, box: Box | None = None) -> None:
        """Count what one picture says."""
        self._tried_us.append(at_us)
        if verdict and is_apart(at_us, self._votes):
            self._votes[at_us] = verdict, box
            if len(self._votes) > _MAX_REMEMBERED:
                del self._votes[min(self._votes)]

    def boxes_for(self, verdict: FaceVerdict) -> list[Box]:
        """Where the face was in the pictures that have said this."""
        return [box for each, box in self._votes.values() if box and each == verdict]

    def drop_votes(self, is_erased: Callable[[int], bool]) -> None:
        """Forget what erased pictures have said."""
        self._votes = {at_us: each for at_us, each in self._votes.items() if not is_erased(at_us)}

    def forget_votes(self) -> None:
        """Begin again, because the verdict was refused: its person may have been removed."""
        self._votes.clear()
        self.stored = self.named = None

    def news(self, now_us: int) -> FaceVerdict | None:
        """The verdict, if it is yet to be stored."""
        verdict = self._agreement()
        if verdict and self._has_met:  # a wrong name is worse than none
            if self.named in (None, verdict):
                return None
            return verdict if verdict == STRANGER else NOT_SEEN
        if verdict:
            return verdict if verdict.face != self.stored else None
        if self.stored or self.wants_task(now_us):
            return None
        if now_us - self.seen_us >= GONE_US:
            return None if self.waiting else NOT_SEEN
        return NOT_SEEN if now_us - self.opened_us >= PATIENCE_US else None

    def _agreement(self) -> FaceVerdict | None:
        counts = Counter(verdict for verdict, _ in self._votes.values())
        strange, doubtful = counts.pop(STRANGER, 0), counts.pop(NOT_SEEN, 0)
        if not counts:
            return STRANGER if strange >= STRANGER_VOTES * max(1, doubtful) else None
        [(named, count)] = counts.most_common(1)
        return named if count >= NAME_VOTES and 2 * count > counts.total() + strange else None
