"""Wires the descriptions of incidents to their models."""

import asyncio
import logging
import os
from functools import partial

from kilocam.analysis import models_directory
from kilocam.analysis.on_demand.vision_worker import LocalVisionModel
from kilocam.core.database.exclusive_work import run_exclusively
from kilocam.core.llm import llm_endpoint
from kilocam.core.metrics import Metrics
from kilocam.events import EnrichmentStore
from kilocam.events.reports.descriptions.service import DescribingModels, IncidentDescriber
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.roles.api.wiring import ApiWiring

_log = logging.getLogger(__name__)
_IDLE_S = 60.0
_REST_UNDER_QUOTA = 3.0
"""Under a CPU quota, idle time is not free: it is missing later in the same period."""


async def open_describer(wiring: ApiWiring, built_in: VisionModel) -> IncidentDescriber:
    """Its worker for idle time starts with the first picture."""
    installation, stores = wiring.installation, wiring.stores
    idle = LocalVisionModel(models_directory(), _IDLE_S, in_idle_time=True)
    await wiring.stack.enter_async_context(idle.serving())
    has_quota = installation.limits.cores < len(os.sched_getaffinity(0))
    return IncidentDescriber(
        models=DescribingModels(
            awaited=built_in,
            idle=idle,
            connected=await _open_connected(wiring),
            per_day=installation.settings.llm.descriptions_per_day,
            rest=_REST_UNDER_QUOTA if has_quota else 0,
        ),
        review=ReviewService(stores.database),
        events=stores.events,
        store=EnrichmentStore(stores.database),
        cameras=stores.cameras,
        playback=stores.playback,
        sites=stores.site_links.directory,
        zone_of=stores.users.zone,
    )


async def describe_in_idle_time(
    installation: Installation, stores: ApiStores, describer: IncidentDescriber
) -> None:
    """Of several machines, one that has a model does it."""
    work = partial(describer.run, stores.fleet.tenant_ids)
    if not installation.is_shared:
        return await work()
    while not describer.models.has_any:  # noqa: ASYNC110 - a model can be added at any time
        await asyncio.sleep(_IDLE_S)
    url, secrets = installation.database_url, installation.database_secrets
    return await run_exclusively(url, secrets, "describing incidents", work)


def watch_descriptions(metrics: Metrics, describer: IncidentDescriber) -> None:
    """The subject of `metrics` is `analyse`, as for the other enrichments."""
    metrics.watch_counters(
        "describing",
        "Descriptions: incidents by result.",
        ("what",),
        lambda: [((what,), count) for what, count in describer.counts.items()],
    )


async def _open_connected(wiring: ApiWiring) -> VisionModel | None:
    if not (settings := wiring.installation.settings.llm).describes:
        return None
    from kilocam.core.llm.client import LanguageModel  # loads an HTTP client
    from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel

    endpoint = llm_endpoint(settings)
    _log.info("%s describes incidents", endpoint.label)
    if endpoint.is_unencrypted:
        _log.warning("pictures are sent to %s without encryption; use https", endpoint.label)
    chat = LanguageModel(endpoint, limit_s=settings.seconds_per_question, use="descriptions")
    return EndpointVisionModel(await wiring.stack.enter_async_context(chat), settings)
