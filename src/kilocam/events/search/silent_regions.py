"""The sentence with which searches, answers and digests name the regions that did not answer."""

from collections.abc import Sequence

from kilocam.core.languages import join_all, translate_count


def describe_silent_regions(regions: Sequence[str]) -> str:
    """A sentence that names them; empty if there is none."""
    if not regions:
        return ""
    return translate_count(
        len(regions),
        "Region {names} did not answer, so what happened there is unknown.",
        "Regions {names} did not answer, so what happened there is unknown.",
        names=join_all(regions),
    )
