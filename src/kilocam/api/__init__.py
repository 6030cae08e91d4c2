"""The HTTP API: a catalogue of typed operations, served by REST and MCP, with authentication.

Owns: operations and their schemas, who may call them, REST, live pictures, sign-in, limits, problem
details, health.
Never does: SQL, decoding, camera protocols; operations call the packages below.
Start reading at: `catalogue.py`, then `rest.py` and `operations/`.
"""

from kilocam.api.app import ApiServices, HealthSources, make_app
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import BinaryAnswer, Caller, Catalogue, Nothing, Operation
from kilocam.api.problems import Problem
from kilocam.api.rate_limit import RateLimit
from kilocam.core.types.api_model import ApiModel

__all__ = [
    "ApiModel",
    "ApiServices",
    "BinaryAnswer",
    "Caller",
    "CameraLookup",
    "Catalogue",
    "HealthSources",
    "Nothing",
    "Operation",
    "Problem",
    "RateLimit",
    "make_app",
]
