"""The picture check: the text-image model sorts events, the vision-language model decides."""

import asyncio
import logging
import math
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace

from kilocam.core import MINUTE_US, KilocamError
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import LastingFailure
from kilocam.core.languages import translate, translate_term
from kilocam.core.llm import LlmError
from kilocam.events.types import Event
from kilocam.events.visual_search.embeddings.description_search import TextModel
from kilocam.events.visual_search.embeddings.on_demand import MAX_UNREADABLE, OnDemandEmbeddings
from kilocam.events.visual_search.picture_checks.interfaces import (
    ObjectClassifier,
    PermittedPictures,
    VisionModel,
)
from kilocam.events.visual_search.picture_checks.open_look import OpenLook
from kilocam.events.visual_search.picture_checks.opposites import opposite_question
from kilocam.events.visual_search.picture_checks.questions import (
    MAX_ABSENT,
    MAX_DESCRIPTION_LENGTH,
    PictureConditions,
    read_answer,
    word_question,
)
from kilocam.events.visual_search.picture_checks.ranking import EventRanking, PictureScore
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    CameraMoment,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.events.visual_search.picture_checks.verdicts import EventVerdicts

_log = logging.getLogger(__name__)
_POLL_S = 0.5
_FAILURE_VALID_S = 600.0
_FOOTAGE_ATTEMPTS = 5
"""The main stream may be stored a moment later than the sub stream in which an object was found."""
_UNSCORED = PictureScore(is_good=False, rank=-math.inf, is_hopeless=False)
_PictureKey = tuple[str, str, int]
"""Tenant, event and time."""


class PictureCheckService:
    """Checks pictures with the models that exist now. No method raises if a model fails.

    `fallback` is the built-in model, if `vision` is at an endpoint.
    """

    def __init__(
        self,
        database: TenantDatabase,
        texts: TextModel,
        missing: OnDemandEmbeddings,
        vision: VisionModel,
        classifier: ObjectClassifier | None = None,
        *,
        fallback: VisionModel | None = None,
    ) -> None:
        self._classifier = classifier
        self._database = database
        self._texts = texts
        self._missing = missing
        self.vision = vision
        self.fallback = fallback
        self._unreadable = Cache[_PictureKey, None](MAX_UNREADABLE)

    @property
    def model(self) -> VisionModel:
        """The vision model for yes/no questions: the fallback, if only that one can see."""
        if self.fallback and (self.vision.is_blind or not self.vision.name()):
            return self.fallback if self.fallback.name() else self.vision
        return self.vision

    def models(self) -> PictureModels:
        """The models that can judge pictures now."""
        model = self._missing.embedder.description_model()
        judges = model and self._texts.logit_scale(model)
        return PictureModels(text_image=_name(model) if judges else "", vision=self.model.name())

    async def check(
        self, pictures: PermittedPictures, request: PictureRequest, report: ReportProgress | None
    ) -> PictureResult:
        """Check as many events as the request's time allows."""
        if len(request.description) > MAX_DESCRIPTION_LENGTH:
            problem = translate("the description is too long")
            return PictureResult(unchecked_count=len(request.events), problem=problem)
        read = PictureConditions.parse if request.is_english else PictureConditions
        conditions = replace(read(request.description), is_strict=not request.is_for_alert)
        with suppress(TimeoutError):
            async with asyncio.timeout(request.limit_s):
                for model in self._try_models():
                    run = _CheckRun(
                        tenant=pictures.tenant,
                        request=request,
                        report=report,
                        unreadable=self._unreadable,
                        ranking=EventRanking(
                            self._database, self._texts, self._missing, pictures, self._classifier
                        ),
                        verdicts=EventVerdicts(self._database, model, pictures, conditions),
                        vision_name=model.name() if request.is_english else "",
                    )
                    await run.check_events()
        return run.result()

    async def check_event(
        self,
        pictures: PermittedPictures,
        event: Event,
        description: str,
        limit_s: float,
        *,
        is_open: bool = False,
    ) -> bool | None:
        """Ask the vision model before all waiting questions; None: it could not tell in time.

        `is_open`: as for `EventVerdicts`.
        """
        if not self._can_ask(description):
            return None
        conditions = PictureConditions.parse(description)
        with suppress(TimeoutError):
            async with asyncio.timeout(limit_s):
                for model in self._try_models():
                    verdicts = EventVerdicts(
                        self._database, model, pictures, conditions, is_open=is_open
                    )
                    with _noting_failure([]):
                        await _look_urgently(verdicts, event)
        return verdicts.by_id.get(event.id)

    async def ask(self, jpeg: bytes, question: str, limit_s: float) -> bool | None:
        """Answer a question about any picture; None: the model could not tell in time."""
        questions = [word_question(each) for each in (question, opposite_question(question))]
        if not self._can_ask(question) or self.model.max_pictures(questions, 0) == 0:
            return None
        with suppress(TimeoutError):
            async with asyncio.timeout(limit_s):
                for model in self._try_models():
                    with _noting_failure([]):
                        return read_answer(*await model.ask(jpeg, questions))
        return None

    async def caption_action(
        self, pictures: PermittedPictures, target: Event | CameraMoment, request: ActionRequest
    ) -> ActionCaption:
        """Answer an open question; the fallback looks if the endpoint may not or cannot."""
        caption = ActionCaption(problem="missing")
        deadline = asyncio.get_running_loop().time() + request.limit_s
        for model in (self.vision, self.fallback):
            if model and model.name() and caption.problem in ("missing", "limit", "blind"):
                caption = await _ask_openly(OpenLook(model, pictures, target, request), deadline)
        return caption

    def _try_models(self) -> Iterator[VisionModel]:
        """The present model, and then the fallback if that model has refused pictures."""
        yield (first := self.model)
        if first.is_blind and self.model is not first:
            yield self.model

    def _can_ask(self, text: str) -> bool:
        return len(text) <= MAX_DESCRIPTION_LENGTH and bool(self.model.name())


async def _look_urgently(verdicts: EventVerdicts, event: Event) -> None:
    await verdicts.load([event])
    for _ in range(_FOOTAGE_ATTEMPTS):
        if event.id in verdicts.by_id or await verdicts.look(event, is_urgent=True):
            return
        await asyncio.sleep(_POLL_S)


async def _ask_openly(look: OpenLook, deadline: float) -> ActionCaption:
    problems: list[str] = []
    if not look.model.is_blind:
        with suppress(TimeoutError), _noting_failure(problems):
            async with asyncio.timeout_at(deadline):
                return await look.ask()
    if look.model.is_blind:
        return ActionCaption(problem="blind")
    return replace(look.sent, problem="failed" if problems else "late")


@dataclass(slots=True, kw_only=True)
class _CheckRun:
    """One request. It has a result whenever it is cancelled."""

    tenant: str
    request: PictureRequest
    report: ReportProgress | None
    unreadable: Cache[_PictureKey, None]
    """Without it, asking again would spend its time on the same events without footage."""
    ranking: EventRanking
    verdicts: EventVerdicts
    vision_name: str
    """Empty: the text-image model decides alone."""
    _max_pictures: int = 0
    _problems: list[str] = field(default_factory=list)
    _begun_s: float = field(default_factory=time.monotonic)

    async def check_events(self) -> None:
        await self._begin()
        reported = -1
        while not self._has_enough(result := self.result()):
            judged = len(result.confirmed) + result.rejected_count
            if self.report is not None and judged != reported:
                reported = judged
                self.report(result)
            events = self._next_events()
            if not events and not self.ranking.waiting:
                return
            await asyncio.gather(*map(self._look, events))
            with _noting_failure(self._problems):
                await self.ranking.update(0 if events else _POLL_S)
        self.ranking.end()

    async def _begin(self) -> None:
        events, verdicts = self.request.events, self.verdicts
        if self.vision_name and events:
            gone = (each.id for each in events if self._key(each) in self.unreadable)
            verdicts.by_id |= dict.fromkeys(gone)
            with _noting_failure(self._problems):
                await verdicts.load(events)
                questions = verdicts.conditions.questions
                most = verdicts.model.max_pictures(questions, self.request.spent_tokens)
                self._max_pictures = len(events) if most is None else most - self.request.sent_count
        if not self._has_enough(self.result()):
            undecided = [each for each in events if verdicts.by_id.get(each.id) is None]
            # A text-image model that starts slowly leaves half of the time to the other one.
            with suppress(TimeoutError), _noting_failure(self._problems):
                async with asyncio.timeout(self.request.limit_s / 2 if self.vision_name else None):
                    await self.ranking.begin(verdicts.conditions, undecided)

    def result(self) -> PictureResult:
        events, verdicts = self.request.events, self.verdicts.by_id
        undecided = [each for each in events if verdicts.get(each.id) is None]
        confirmed = tuple(each for each in events if verdicts.get(each.id))
        likely = tuple(filter(self._is_likely, undecided))
        unchecked = [e for e in undecided if not (self._is_likely(e) or self._is_ruled_out(e))]
        models = [_name(self.ranking.model)] if self.ranking.scores and self.ranking.judges else []
        kept = {each.id for each in (*confirmed, *likely, *unchecked)}
        unsure = tuple(each.id for each in undecided if self._is_possible(each))
        has_judged = unsure or len(undecided) < len(events)
        return PictureResult(
            confirmed=confirmed,
            clearest=max(confirmed, key=lambda e: self.verdicts.sureness[e.id], default=None),
            likely=likely,
            rejected_count=len(events) - len(kept),
            rejected_ids=tuple(each.id for each in events if each.id not in kept),
            unsure_ids=unsure,
            unchecked_count=len(unchecked),
            unclear_count=sum(each.id in verdicts for each in unchecked),
            sent_count=self.verdicts.sent_count,
            models=(*models, self.vision_name) if has_judged else tuple(models),
            problem=self._problems[-1] if self._problems else "",
        )

    def _score(self, event: Event) -> PictureScore:
        score = self.ranking.scores.get(event.id, _UNSCORED)
        is_spared = score.is_hopeless and self.request.is_for_alert
        return score._replace(is_hopeless=False) if is_spared else score

    def _is_likely(self, event: Event) -> bool:
        return self._score(event).is_good and not self.verdicts.conditions.absent

    def _is_possible(self, event: Event) -> bool:
        """Whether one of the models sees a sign of it, after the vision model could not tell."""
        yes = self.verdicts.sureness.get(event.id)
        return yes is not None and (yes >= MAX_ABSENT or self._score(event).is_hopeful)

    def _is_ruled_out(self, event: Event) -> bool:
        score = self._score(event)
        asked = self.verdicts.conditions
        decides = self.ranking.judges and not (self.vision_name or asked.absent or asked.label)
        return not score.is_good if decides and score is not _UNSCORED else score.is_hopeless

    def _is_open(self, event: Event) -> bool:
        """Whether a model may still say something about an event."""
        if not self.vision_name:
            return event.id in self.ranking.waiting
        return event.id not in self.verdicts.by_id and not self._score(event).is_hopeless

    def _has_enough(self, result: PictureResult) -> bool:
        request, matches = self.request, result.confirmed if self.vision_name else result.likely
        if not request.enough or len(matches) < request.enough:
            return False
        earlier = request.events[: request.events.index(matches[request.enough - 1])]
        return not (request.in_order and any(map(self._is_open, earlier)))

    def _next_events(self) -> list[Event]:
        """The events for the vision model; none if better ones may turn up soon."""
        request, sent_count = self.request, self.verdicts.sent_count
        # The first picture goes alone, so that a model that cannot see gets only one.
        count = self.verdicts.model.parallel_count if sent_count and not request.enough else 1
        events = list(filter(self._is_open, request.events))
        if not request.in_order:
            events.sort(key=self._score, reverse=True)
        events = events[: max(0, min(count, self._max_pictures - sent_count))]
        if not self.ranking.waiting or time.monotonic() > self._begun_s + request.limit_s / 2:
            return events
        if request.in_order:
            return [each for each in events if each.id not in self.ranking.waiting]
        return [each for each in events if self._score(each).is_good]

    async def _look(self, event: Event) -> None:
        with _noting_failure(self._problems):
            if not await self.verdicts.look(event):
                self.verdicts.by_id[event.id] = None
                self.unreadable.put(self._key(event), None, lifetime_us=2 * MINUTE_US)
            return
        self._max_pictures = 0  # the model has failed

    def _key(self, event: Event) -> _PictureKey:
        return self.tenant, event.id, event.best_us


@contextmanager
def _noting_failure(problems: list[str]) -> Iterator[None]:
    """Log a failure and go on. Users get no address of an endpoint and no path."""
    try:
        yield
    except KilocamError as error:
        _log.warning("pictures cannot be checked: %s", error)
        if not isinstance(error, LlmError):  # an endpoint reports itself
            failure = LastingFailure("task_failing", "models", "checking pictures")
            failure.report(f"{error}; run kilocam doctor", valid_s=_FAILURE_VALID_S)
        problems.append(
            translate(
                "the model gave no usable answer ({reason})",
                reason=translate_term("model", error.trouble, error.trouble),
            )
            if isinstance(error, LlmError)
            else translate("a model does not work; run kilocam doctor")
        )


def _name(reference: str) -> str:
    return reference.partition("@")[0]
