"""Wires a caller's reads, and the models that searches and questions use."""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.alerts.health.service import HealthService
from kilocam.alerts.notifications.rules import RuleConditions
from kilocam.analysis.on_demand.embedding_workers import EmbeddingWorkers
from kilocam.api.app import PROBLEMS
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.endpoints.system.models import ModelEndpoints
from kilocam.api.problems import ProblemTranslator
from kilocam.ask.caller_data import RequestRules
from kilocam.ask.reads.caller_reads import CallerReads
from kilocam.ask.reads.local_reads import ReadSources
from kilocam.ask.reads.types import HealthProblem
from kilocam.core import SystemClock
from kilocam.events import BackfillRequestStore, RuleHitStore
from kilocam.events.reports.charts.caller_charts import CallerCharts
from kilocam.events.reports.charts.service import ChartService
from kilocam.events.reports.descriptions.service import IncidentDescriber
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.story.facts import PathStore
from kilocam.fleet import load_camera_rules
from kilocam.fleet.access import Caller
from kilocam.run.roles.api.describing import open_describer
from kilocam.run.roles.api.notifying import Notifying
from kilocam.run.roles.api.picture_searches import picture_searches
from kilocam.run.roles.api.question_answering import question_service
from kilocam.run.roles.api.wiring import ApiWiring
from kilocam.sites.regions.questions.regional_reads import RegionalReadsOpener


@dataclass(frozen=True, slots=True)
class Questions:
    """The reads, their sources, and the endpoints that need the models."""

    reads: CallerReads
    sources: ReadSources
    workers: EmbeddingWorkers
    models: ModelEndpoints
    asking: AskEndpoints
    describer: IncidentDescriber


async def open_questions(
    wiring: ApiWiring, notifying: Notifying, health: HealthService
) -> Questions:
    """The workers of the models start when they are first needed."""
    installation, stores = wiring.installation, wiring.stores
    database, fleet, cameras = stores.database, stores.fleet, stores.cameras
    models = ModelEndpoints(wiring.read_model_status)
    descriptions, similarity, pictures, workers = await wiring.stack.enter_async_context(
        picture_searches(
            installation, stores, models.likeness_problem, is_first=wiring.server.is_first
        )
    )
    answers = await wiring.stack.enter_async_context(
        question_service(installation, is_first=wiring.server.is_first)
    )
    sources = ReadSources(
        fleet=fleet,
        statuses=notifying.health,
        cameras=cameras,
        events=stores.events,
        descriptions=descriptions,
        similarity=similarity,
        backfills=BackfillRequestStore(database, installation.limits.shares.divide(1).backfill),
        hits=RuleHitStore(database, load_camera_rules),
        paths=PathStore(database),
        playback=stores.playback,
        digests=DigestCache(DigestService(database, installation.settings.site.zone), fleet),
        charts=CallerCharts(ChartService(database, SystemClock()), fleet, cameras),
        searches=stores.searches,
        pictures=pictures,
        abilities=notifying.service.abilities,
        state_boxes=stores.state_boxes.store,
    )
    across_sites = RegionalReadsOpener(stores.regions, sources, stores.state_boxes)
    reads = CallerReads(sources, stores.site_links.directory.sites, across_sites)

    async def list_problems(caller: Caller) -> Sequence[HealthProblem]:
        return (await health.overview(caller)).problems

    request_rules = RequestRules(
        wiring.services.limit,
        ProblemTranslator(PROBLEMS).problem,
        lambda caller, alert: notifying.rules.preview(
            caller, RuleConditions(name="preview", **dict(alert))
        ),
        list_problems,
    )
    asking = AskEndpoints(answers, reads, request_rules, stores.users.zone)
    describer = await open_describer(wiring, pictures.built_in)
    return Questions(reads, sources, workers, models, asking, describer)
