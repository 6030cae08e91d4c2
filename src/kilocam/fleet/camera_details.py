"""Names, groups, labels and detected objects of cameras, also of those in the settings file."""

import re
import unicodedata
from contextlib import suppress
from typing import Annotated

from blake3 import blake3
from pydantic import AfterValidator, Field, StringConstraints

from kilocam.core import ConfigError, check_id
from kilocam.fleet.documents import Document


def _check_line(text: str) -> str:
    if any(unicodedata.category(each) in {"Cc", "Cs", "Zl", "Zp"} for each in text):
        raise ValueError("it contains a line break or another control character: leave that out")
    return unicodedata.normalize("NFC", " ".join(text.split()))  # also no-break spaces


def _check_tag(text: str) -> str:
    if "," in text:
        raise ValueError("commas separate names: leave the comma out")
    return text


OptionalName = Annotated[
    str, StringConstraints(strip_whitespace=True, max_length=100), AfterValidator(_check_line)
]
DisplayName = Annotated[
    str,
    StringConstraints(strip_whitespace=True, min_length=1, max_length=100),
    AfterValidator(_check_line),
]
"""One line of any characters."""
Tags = Annotated[
    tuple[Annotated[DisplayName, AfterValidator(_check_tag)], ...], Field(max_length=50)
]


class CameraDetails(Document):
    """How people call and sort a camera. Permissions can depend on groups, but not on labels."""

    KIND = "camera details"
    MAX_COUNT = 100_000

    name: OptionalName = ""
    groups: Tags = ()
    labels: Tags = ()
    classes: Tags = ()
    """Objects to detect; empty: those of the settings."""


def convert_id(name: str) -> str:
    """The name itself in lower case if that is a valid id, so that automations keep working."""
    with suppress(ConfigError):
        return check_id("camera", name.lower())
    return id_from_name(name)


def id_from_name(name: str) -> str:
    """`Front Door` becomes `front-door`, which searches understand; other scripts add a hash."""
    decomposed = unicodedata.normalize("NFKD", name.casefold())
    plain = "".join(each for each in decomposed if not unicodedata.combining(each))
    words = "-".join(re.findall("[a-z0-9]+", plain))
    if 0 < len(words) <= 63 and all(each.isascii() for each in plain if each.isalnum()):
        return words
    return f"{words[:50] or 'camera'}-{blake3(decomposed.encode()).hexdigest(3)}"
