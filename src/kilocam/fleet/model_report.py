"""The models as an analyst process reports them. `GET /v1/models` passes the report on."""

from typing import Annotated, Literal

from pydantic import Field

from kilocam.core.types.api_model import ApiModel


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
