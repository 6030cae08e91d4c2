"""Video analysis: which windows are analysed, when, and which objects they show.

Contains the scheduler, motion detection, object detection and tracking, camera health, canary
trials and the pool of worker processes. `enrichments` has the models that add to its events, and
`model_catalogue` installs them.

That code stores no results and opens no footage files. `analyst` connects it to both, and
`on_demand` runs models for requests. Start reading at `service.py`; `docs/design/analysis.md` gives
the reasons.

The public names are listed in `exports.py` and loaded on first use. A worker process needs none of
them, and starts in half the time without the services, the bus and the settings.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kilocam.analysis.exports import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        return getattr(import_module("kilocam.analysis.exports"), name)
