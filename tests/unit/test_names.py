"""Files, classes and functions have the words of the glossary."""

import re
from pathlib import Path

SOURCE = Path(__file__).parents[2] / "src/kilocam"
DEFINITION = re.compile(r"^ *(?:class|def|async def) (\w+)[(:\[]", re.MULTILINE)
AVOIDED = (
    "ears", "glance", "glances", "keeper", "likeness", "parcel", "patience", "seams", "senses",
    "shelf", "sought", "told", "unheld", "unsought", "utterance", "withheld",
)  # fmt: skip
RELEASED = {"likeness_problem", "likeness", "NotSoughtOut"}
"""Fields and schemas that other programs know."""
ABOUT_DELIVERIES = (
    "ask/", "cli/bench/sight/", "core/types/camera_rules.py", "analysis/enrichments/parcels/",
    "events/store/lasting_events.py", "fleet/rules.py", "alerts/sending/tenant_home.py",
    "analysis/analyst/",
)  # fmt: skip
"""Here a parcel is what a courier brings. Elsewhere it would be the wrong word for a piece."""


def words_of(name: str) -> set[str]:
    """The words of a name in snake case or camel case."""
    return {word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)}


def test_names_have_no_avoided_words():
    found = []
    for file in sorted(SOURCE.rglob("*.py")):
        if "node_modules" in file.parts:
            continue
        defined = [file.stem, *DEFINITION.findall(file.read_text())]
        is_about_deliveries = str(file.relative_to(SOURCE)).startswith(ABOUT_DELIVERIES)
        avoided = {*AVOIDED} - ({"parcel"} if is_about_deliveries else set())
        found += [
            f"{file.relative_to(SOURCE)}: {name}"
            for name in defined
            if name not in RELEASED and words_of(name) & avoided
        ]
    assert found == [], "use the words of docs/explanation/glossary.md"


def test_words_of_names():
    assert words_of("NotSoughtOut") == {"not", "sought", "out"}
    assert words_of("told_of_HTTP") == {"told", "of", "http"}
