"""The endpoint that lists models, with the results of the canary."""

from collections.abc import Awaitable, Callable
from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role
from kilocam.fleet.access.caller import Caller


class AgreementOut(ApiModel):
    """Agreement of two models about one kind of object; either may be wrong."""

    known: Annotated[
        int, Field(description="Objects that the model in use detects with a high score.")
    ]
    missed: Annotated[int, Field(description="Of these, objects that the canary does not detect.")]
    found: Annotated[int, Field(description="Objects that the canary detects with a high score.")]
    extra: Annotated[
        int, Field(description="Of these, objects that the model in use does not detect.")
    ]


class TrialOut(ApiModel):
    """The trial of a canary beside the model in use."""

    beside: Annotated[str, Field(description="Model in use: NAME@VERSION.")]
    verdict: Literal["undecided", "promoted", "rolled back"]
    why: str
    begun: str
    decided: str | None
    looks: Annotated[int, Field(description="Pictures that both models analysed.")]
    failed: Annotated[int, Field(description="Pictures at which the canary crashed or hung.")]
    kinds: dict[str, AgreementOut]
    cost_us: Annotated[int, Field(description="CPU time of the model in use.")]
    candidate_cost_us: int


class ModelOut(ApiModel):
    """A version of a model."""

    name: str
    version: str
    sha256: str
    licence: str
    source: str
    runtime: str
    input: list[int]
    classes: list[str]
    role: Literal[
        "current",
        "canary",
        "rolled back",
        "promoted",
        "replaced",
        "reader",
        "listener",
        "likeness",
        "idle",
    ]
    trial: TrialOut | None


class ModelList(ApiModel):
    """All models of the machine that runs the analysis."""

    items: list[ModelOut]
    next_cursor: str | None = None
    problem: Annotated[
        str,
        Field(
            description="Reason why nothing is analysed, or why a model cannot be used. Empty: no "
            "problem."
        ),
    ] = ""
    likeness_problem: Annotated[
        str,
        Field(
            description="Reason why similarity search does not work. Empty: it works, or is "
            "switched off."
        ),
    ] = ""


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
