"""Wires the endpoints on state boxes to their model and their stores."""

from kilocam.analysis.on_demand.embedding_workers import EmbeddingWorkers
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.states.boxes import StateBoxEndpoints
from kilocam.api.endpoints.states.examples import StateExampleEndpoints
from kilocam.events.reevaluation.past_states import PastStates
from kilocam.events.visual_search.state_teaching.service import StateTeaching
from kilocam.run.roles.api.stores import ApiStores


def state_box_endpoints(stores: ApiStores, workers: EmbeddingWorkers) -> list[EndpointSet]:
    """They share the worker processes of searches, so the model is loaded once."""
    lookup = stores.state_boxes
    teaching = StateTeaching(lookup.store, workers, stores.events, stores.playback, stores.database)
    return [
        StateBoxEndpoints(lookup, stores.events, stores.fleet, stores.cameras, stores.site_links),
        StateExampleEndpoints(teaching, PastStates(lookup.store, stores.operations)),
    ]
