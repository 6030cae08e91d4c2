"""Wires the operations on state boxes to their model and their stores."""

from kilocam.api.catalogue import OperationSet
from kilocam.api.operations.states.boxes import StateBoxOperations
from kilocam.api.operations.states.examples import StateExampleOperations
from kilocam.api.operations.states.past import StatePastOperations
from kilocam.roles.api.embedding_workers import EmbeddingWorkers
from kilocam.roles.api.stores import ApiStores
from kilocam.visual_search.state_teaching.service import StateTeaching


def state_box_operations(stores: ApiStores, workers: EmbeddingWorkers) -> list[OperationSet]:
    """They share the worker processes of searches, so the model is loaded once."""
    lookup = stores.state_boxes
    past = StatePastOperations(lookup.store, stores.operations)
    teaching = StateTeaching(lookup.store, workers, stores.events, stores.playback, stores.database)
    return [
        StateBoxOperations(lookup, stores.events, stores.fleet, stores.cameras, stores.site_links),
        StateExampleOperations(teaching, past),
        past,
    ]
