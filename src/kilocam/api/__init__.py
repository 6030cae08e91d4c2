"""The HTTP API: a catalogue of typed endpoints, served by REST and MCP, with authentication.

Owns: endpoints and their schemas, who may call them, REST, live pictures, sign-in, limits, problem
details, health.
Never does: SQL, decoding, camera protocols; endpoints call the packages below.
Start reading at: `catalogue.py`, then `rest.py` and `operations/`.
"""

from kilocam.api.app import ApiServices, make_app
from kilocam.api.catalogue import Catalogue, Endpoint
from kilocam.api.routes.probes import HealthSources
from kilocam.fleet.access import BinaryAnswer

__all__ = [
    "ApiServices",
    "BinaryAnswer",
    "Catalogue",
    "Endpoint",
    "HealthSources",
    "make_app",
]
