"""The variables that go into an import of Frigate's settings, and the rows that come out."""

import re
from contextlib import suppress
from typing import Annotated, Literal

import yaml
from pydantic import Field

from kilocam.cameras.setup.frigate.settings_file import parse_yaml
from kilocam.core import ConfigError
from kilocam.core.types.api_model import ApiModel

_VARIABLE = re.compile(r"""(?:export\s+|- +)?([\w.-]+) *= *(["']?)(.*?)\2(?: +#.*)?""")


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
    """The values of lines such as `FRIGATE_RTSP_PASSWORD=secret`, or `NAME: value` in YAML."""
    values = {}
    for line in text.lstrip("\ufeff").splitlines():
        if found := _VARIABLE.fullmatch(line.strip()):
            values[found[1]] = found[3] if found[2] else found[3].rstrip()
            continue
        # A camera that needs an unreadable line names its variable.
        with suppress(yaml.YAMLError, ConfigError):
            if isinstance(pairs := parse_yaml(line.strip()), dict):
                values |= {name: each for name, each in pairs.items() if isinstance(each, str)}
    return values
