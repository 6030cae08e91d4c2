"""The endpoint that lists models, with the results of the canary."""

from collections.abc import Awaitable, Callable

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.model_report import ModelList


class ModelEndpoints(EndpointSet):
    """The endpoint on models.

    Args:
        read: returns the analyst's report, a `ModelList` as JSON; None before the first one.
    """

    def __init__(self, read: Callable[[], Awaitable[str | None]]) -> None:
        self._read = read

    async def likeness_problem(self) -> str:
        """Why there is no similarity search; empty if there is, or before the first report."""
        text = await self._read()
        return ModelList.model_validate_json(text).likeness_problem if text is not None else ""

    @endpoint(
        name="list_models",
        summary="List the models, and the canary with its results.",
        method="GET",
        path="/v1/models",
        needs=Role.VIEWER,
        in_system=True,
    )
    async def list(self, caller: Caller, given: Nothing) -> ModelList:  # noqa: ARG002 - for all
        """All models; they are the same for every tenant."""
        text = await self._read()
        if text is None:
            return ModelList(items=[], problem="no analyst process has reported its models yet")
        return ModelList.model_validate_json(text)
