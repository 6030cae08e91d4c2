"""`Reading` and `Describing` of `kilocam.analyse`, as earlier releases had them.

Each is a service with a runner of its own. `released_names.py` finds them.
"""

from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Any, override

from kilocam.analysis.enrichments.declaration import Enrichment, EnrichmentService, always_on
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions
from kilocam.analysis.enrichments.ocr.service import OcrService
from kilocam.analysis.enrichments.released_crops import CropTask
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.models.manifest import models_directory
from kilocam.core import CameraKey
from kilocam.core.llm import PictureQuestion
from kilocam.events.kinds.analysis_results import CaptionReservation

# `Any` in this file: the services state the types of the arguments.


class _RunningService:
    def __init__(self, enrichment: Enrichment, problem: str) -> None:
        self._service = enrichment.service
        self._service.problem = problem
        runner = EnrichmentRunner([enrichment], models_directory(), self._service.clock)
        self.run, self.looked, self.dropped = runner.run, runner.looked, runner.dropped

    def __getattr__(self, name: str) -> Any:
        return getattr(self._service, name)


class Reading(_RunningService):
    """An `OcrService` that runs by itself."""

    def __init__(  # noqa: PLR0917 - released
        self,
        footage: Any,
        readers: Any,
        sink: Any,
        clock: Any,
        options: Any = None,
        is_on: Any = always_on,
        stored_texts: Any = None,
        counts: Any = None,
        problem: str = "",
    ) -> None:
        service = OcrService(
            footage,
            clock,
            readers,
            sink,
            options or OcrOptions(),
            stored_texts,
            counts=Counter() if counts is None else counts,
        )
        ocr = Enrichment(
            name="ocr",
            title="OCR",
            service=service,
            switch=is_on,
            share=lambda shares: shares.ocr,
            overload_share=0.01,
        )
        super().__init__(ocr, problem)


@dataclass(eq=False)
class _CaptionService(EnrichmentService[AnalysisSummary]):
    """The newest moving object of each camera waits."""

    cutters: Any
    teller: Any
    sink: Any
    options: Any
    _waiting: dict[CameraKey, AnalysisSummary] = field(default_factory=dict)

    @override
    def looked(self, summary: AnalysisSummary) -> None:
        if new := tuple(each for each in summary.objects if each.opens and not each.still):
            self._waiting[summary.key] = replace(summary, objects=new)

    @override
    async def take(self) -> AnalysisSummary | None:
        return self._waiting.popitem()[1] if self._waiting else None

    @override
    async def run(self, request: AnalysisSummary) -> None:
        key, seen = request.key, request.objects[0]
        footage = await self.read_picture(key, seen.best.at_us)
        task = CropTask(key=key, at_us=seen.best.at_us, box=seen.best.box, footage=footage)
        jpeg = (await self.compute(self.cutters, task)).jpeg
        day = datetime.fromtimestamp(self.clock.wall_us() / 1e6, UTC).date()
        reserved = await self.sink.reserve_caption(key, seen.event_id, day, self.options.budget)
        if reserved is CaptionReservation.GIVEN:
            text = f"Briefly describe what the {seen.label} looks like and does."
            answer = await self.teller.ask(PictureQuestion(text=text, jpeg=jpeg, most_tokens=160))
            await self.sink.save_caption(
                key, seen.event_id, " ".join(answer.split()), self.options.model
            )
            self.counts["described"] += 1


class Describing(_RunningService):
    """Gives each new object a caption of its first picture. Kilocam itself describes incidents."""

    def __init__(  # noqa: PLR0917 - released
        self,
        footage: Any,
        cutters: Any,
        teller: Any,
        sink: Any,
        clock: Any,
        options: Any,
        counts: Any = None,
        problem: str = "",
    ) -> None:
        counts = Counter() if counts is None else counts
        service = _CaptionService(footage, clock, cutters, teller, sink, options, counts=counts)
        captions = Enrichment(
            name="captions",
            title="captions",
            service=service,
            share=lambda _: 0.05,
            overload_share=0.01,
        )
        super().__init__(captions, problem)
