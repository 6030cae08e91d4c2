"""Gets the vision-language model's verdicts on events: stored ones, and new ones."""

from collections.abc import Sequence

from kilocam.core import KilocamError
from kilocam.core.database import TenantDatabase
from kilocam.events.types import Event
from kilocam.events.visual_search.picture_checks.interfaces import PermittedPictures, VisionModel
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.events.visual_search.picture_checks.store import StoredAnswers


class EventVerdicts:
    """The verdicts for one description and caller. Methods raise `KilocamError`.

    With `is_open`, the masks of the pictures hide no part of their objects, so a "no" holds.
    """

    def __init__(
        self,
        database: TenantDatabase,
        model: VisionModel,
        pictures: PermittedPictures,
        conditions: PictureConditions,
        *,
        is_open: bool = False,
    ) -> None:
        self._doubtful = {} if is_open else pictures.masks
        self.model = model
        self.conditions = conditions
        self._pictures = pictures
        self._stored = StoredAnswers(
            database, pictures.tenant, model.reference(), conditions.questions
        )
        self.by_id: dict[str, bool | None] = {}
        """Whether an event fits; None: its picture does not tell."""
        self.sureness: dict[str, float] = {}
        """Of the events that the model has seen: the probability of "yes"."""
        self.sent_count = 0
        """Pictures that the model got."""

    async def load(self, events: Sequence[Event]) -> None:
        """Take the verdicts that need no model."""
        if self.conditions.absent:  # a mask may hide the helmet
            self.by_id |= dict.fromkeys(self._doubtful)
        for id_, answers in (await self._stored.load(events, self._pictures.masks)).items():
            self._judge(id_, answers)

    async def look(self, event: Event, *, is_urgent: bool = False) -> bool:
        """Ask the model and store its answers; returns False if the picture cannot be read."""
        try:
            crop = await self._pictures.crop(event)
        except KilocamError, OSError:
            return False
        answers: Sequence[float] = ()
        if self.conditions.can_judge(crop.object_pixels, crop.contrast):
            self.sent_count += 1
            questions = self.conditions.questions
            answers = await self.model.ask(crop.jpeg, questions, is_urgent=is_urgent)
        self._judge(event.id, answers)
        await self._stored.save(event, self._pictures.masks.get(event.id, ""), answers)
        return True

    def _judge(self, id_: str, answers: Sequence[float]) -> None:
        verdict = self.conditions.verdict(answers) if answers else None
        if answers:
            self.sureness[id_] = answers[0]
        # What the model does not see may be under a mask.
        self.by_id[id_] = (verdict or None) if id_ in self._doubtful else verdict
