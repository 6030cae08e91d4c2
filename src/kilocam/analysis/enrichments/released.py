"""`Reading` and `Describing` of `kilocam.analyse`, as earlier releases had them.

Each is a service with a runner of its own. `released_names.py` finds them.
"""

from collections import Counter
from typing import Any

from kilocam.analysis.enrichments.captions.service import CaptionService
from kilocam.analysis.enrichments.declaration import Enrichment, always_on
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions
from kilocam.analysis.enrichments.ocr.service import OcrService
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.models.manifest import models_directory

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


class Describing(_RunningService):
    """A `CaptionService` that runs by itself."""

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
        service = CaptionService(footage, clock, cutters, teller, sink, options, counts=counts)
        captions = Enrichment(
            name="captions",
            title="captions",
            service=service,
            share=lambda _: 0.05,
            overload_share=0.01,
        )
        super().__init__(captions, problem)
