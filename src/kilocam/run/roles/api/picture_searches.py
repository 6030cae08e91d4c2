"""Wires the searches that compare pictures to their models and to the database."""

import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager

from kilocam.alerts.check_queue import MAX_CHECK_S
from kilocam.analysis import models_directory
from kilocam.analysis.enrichments.second_detector.crop_classifier import CropClassifier
from kilocam.analysis.on_demand.embedding_workers import EmbeddingWorkers, embedding_workers
from kilocam.analysis.on_demand.vision_worker import (
    LocalVisionModel,
    SharedVisionModel,
    share_vision_model,
)
from kilocam.ask.service import ASK_TIMEOUT_S
from kilocam.core import SystemClock
from kilocam.core.llm import llm_endpoint
from kilocam.core.settings import LlmSettings
from kilocam.events import SimilarityIndex
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.events.visibility.similar_objects import SimilarObjects
from kilocam.events.visual_search.embeddings.description_search import DescriptionSearch
from kilocam.events.visual_search.embeddings.nearest_vectors import NearestVectors
from kilocam.events.visual_search.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.same_object import SameObjectSearch
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel
from kilocam.events.visual_search.picture_checks.service import PictureCheckService
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores

_log = logging.getLogger(__name__)
_ANSWER_S = 2.0
"""Left for the answer of an endpoint that was busy."""
_MEMORY_DIVISOR = 16
"""Copies of embeddings take at most 1/16 of the memory in the first API process, and as much in all
further ones together."""


@asynccontextmanager
async def picture_searches(
    installation: Installation,
    stores: ApiStores,
    problem: Callable[[], Awaitable[str]],
    *,
    is_first: bool,
) -> AsyncIterator[tuple[DescriptionSearch, SimilarObjects, PictureChecks, EmbeddingWorkers]]:
    """Search by description, similarity search, picture check, and their embedding workers.

    `problem` is that of the analyst's model.
    """
    database, clock = stores.database, SystemClock()
    limits = installation.limits
    copy_bytes = (
        limits.memory_bytes // _MEMORY_DIVISOR // (1 if is_first else limits.api_processes - 1)
    )
    async with embedding_workers(
        models_directory(), installation.settings.analysis.likeness, stores.footage, clock
    ) as workers:
        missing = OnDemandEmbeddings(database, workers, clock)
        nearest = NearestVectors(database, clock, copy_bytes)
        descriptions = DescriptionSearch(database, workers, missing, nearest, clock)
        similarity = SimilarObjects(
            index=SimilarityIndex(database),
            same_objects=SameObjectSearch(database, missing),
            cameras=stores.cameras,
            problem=problem,
            encode=workers.encode_picture,
            documents=stores.fleet.documents,
        )
        async with missing.serving(), nearest.copying(), AsyncExitStack() as stack:
            built_in = await _open_built_in_model(installation, stack, is_first=is_first)
            endpoint = await _open_endpoint(installation.settings.llm, stack)
            checks = PictureCheckService(
                database,
                workers,
                missing,
                endpoint or built_in,
                CropClassifier.load(),
                fallback=built_in if endpoint else None,
            )
            pictures = PictureChecks(checks, stores.cameras, stores.playback)
            yield descriptions, similarity, pictures, workers


async def _open_endpoint(settings: LlmSettings, stack: AsyncExitStack) -> VisionModel | None:
    """The endpoint, if it may get pictures."""
    if not settings.checks_pictures:
        return None
    from kilocam.core.llm.client import LanguageModel  # loads an HTTP client
    from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel

    endpoint = llm_endpoint(settings)
    _log.info("pictures for questions and alerts are sent to %s", endpoint.label)
    limit_s, patience_s = max(ASK_TIMEOUT_S, settings.seconds_per_question), MAX_CHECK_S - _ANSWER_S
    chat = LanguageModel(endpoint, limit_s=limit_s, use="picture checks", patience_s=patience_s)
    return EndpointVisionModel(await stack.enter_async_context(chat), settings)


async def _open_built_in_model(
    installation: Installation, stack: AsyncExitStack, *, is_first: bool
) -> VisionModel:
    """It answers whenever it is installed; its worker starts with the first picture."""
    data = installation.data
    if not is_first:
        return SharedVisionModel(models_directory(), data.vision_socket)
    model = LocalVisionModel(models_directory())
    await stack.enter_async_context(model.serving())
    if installation.limits.api_processes > 1:
        stack.push_async_callback((await share_vision_model(model, data.vision_socket)).close)
    return model
