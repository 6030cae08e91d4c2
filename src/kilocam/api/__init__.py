"""The HTTP API: a catalogue of typed endpoints, served by REST and MCP, and the web UI.

Owns: endpoints and their schemas, authentication, streams, limits of input, problem details.
Never does: the work. An endpoint reads a request, calls a package below, and writes the answer.
Start reading at: `catalogue.py`, then `app.py` and `endpoints/`.
"""

from kilocam.api.app import ApiServices, make_app
from kilocam.api.catalogue import Catalogue
from kilocam.api.routes.probes import HealthSources

__all__ = ["ApiServices", "Catalogue", "HealthSources", "make_app"]
