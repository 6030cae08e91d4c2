"""The variables that go into an import of Frigate's settings, and the rows that come out."""

import re
from typing import Annotated, Literal

from pydantic import Field

from kilocam.core.types.api_model import ApiModel

_VARIABLE = re.compile(r"""(?:export\s+)?([\w.-]+) *= *(["']?)(.*?)\2(?: +#.*)?""")


class FrigateRow(ApiModel):
    """What becomes of a camera, or of the known plates."""

    id: str
    result: Annotated[
        Literal["added", "changed", "unchanged", "refused", ""],
        Field(description="Empty for known plates, unless they are refused."),
    ]
    text: Annotated[str, Field(description="The address without its password, or the refusal.")]
    details: list[str] = Field(default=[], description="What is imported, and what is left out.")


def parse_variables(text: str) -> dict[str, str]:
    """The values of lines such as `FRIGATE_RTSP_PASSWORD=secret`."""
    lines = (_VARIABLE.fullmatch(each.strip()) for each in text.lstrip("\ufeff").splitlines())
    return {each[1]: each[3] if each[2] else each[3].rstrip() for each in lines if each}
