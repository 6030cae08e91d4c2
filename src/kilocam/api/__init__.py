"""The HTTP API: a catalogue of typed operations, served by REST and MCP, with authentication.

Owns: operations and their schemas, who may call them, REST, live pictures, sign-in, limits, problem
details, health.
Never does: SQL, decoding, camera protocols; operations call the packages below.
Start reading at: `catalogue.py`, then `rest.py` and `operations/`.
"""

from kilocam.api.app import ApiServices, HealthSources, make_app
from kilocam.api.catalogue import BinaryAnswer, Catalogue, Operation

__all__ = [
    "ApiServices",
    "BinaryAnswer",
    "Catalogue",
    "HealthSources",
    "Operation",
    "make_app",
]
