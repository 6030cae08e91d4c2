"""The base of the JSON forms that other programs send and get."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

Ids = Annotated[str, Field(max_length=63)]
Micro = Annotated[
    int, Field(ge=0, lt=32_503_680_000_000_000, description="Microseconds since 1970 UTC.")
]
"""Before the year 3000: later times cannot be shown or stored."""


class ApiModel(BaseModel):
    """Base of all inputs and outputs; unknown fields are refused."""

    model_config = ConfigDict(
        extra="forbid", frozen=True, validate_by_name=True, validate_by_alias=True
    )


class Nothing(ApiModel):
    """No input, or no output."""
