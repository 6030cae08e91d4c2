"""The sentences with which searches, answers and digests name the regions that are missing."""

from collections.abc import Collection, Sequence

from kilocam.core.languages import join_all, translate_count


def describe_silent_regions(regions: Sequence[str], without_plates: Collection[str] = ()) -> str:
    """Sentences that name the regions missing from an answer; empty if there is none.

    Those in `without_plates` did answer, but have number plates switched off.
    """
    silent = [each for each in regions if each not in without_plates]
    others = [each for each in regions if each in without_plates]
    sentences = (
        silent
        and translate_count(
            len(silent),
            "Region {names} did not answer, so what happened there is unknown.",
            "Regions {names} did not answer, so what happened there is unknown.",
            names=join_all(silent),
        ),
        others
        and translate_count(
            len(others),
            "Region {names} has switched number plates off.",
            "Regions {names} have switched number plates off.",
            names=join_all(others),
        ),
    )
    return " ".join(each for each in sentences if isinstance(each, str))
