"""The gaps that a region sends keep their causes."""

import pytest
from pydantic import TypeAdapter

from kilocam.ask import RecordedFootage
from kilocam.core import Gap, GapCause
from kilocam.sites.regions.questions.shared_footage import SharedFootage

MESSAGE = TypeAdapter(SharedFootage)


@pytest.mark.parametrize("cause", GapCause)
def test_gap_arrives_as_it_was(cause):
    gaps = (Gap(start_us=1, end_us=2, cause=cause, detail="why"),)
    sent = RecordedFootage(share=0.5, gaps=gaps, away=gaps)
    assert MESSAGE.validate_json(MESSAGE.dump_json(SharedFootage.of(sent))).footage == sent


def test_gap_of_unknown_cause_is_erased_if_it_says_so():
    gap = {"start_us": 1, "end_us": 2, "cause": "unknown", "is_erased": True}
    [read] = MESSAGE.validate_python({"share": 0.5, "gaps": [gap]}).footage.gaps
    assert read.cause is GapCause.ERASED
