"""The base of the JSON forms that other programs send and get."""

from pydantic import BaseModel, ConfigDict


class ApiModel(BaseModel):
    """Base of all inputs and outputs; unknown fields are refused."""

    model_config = ConfigDict(
        extra="forbid", frozen=True, validate_by_name=True, validate_by_alias=True
    )
