"""An erasure is the doubt of an answer; it takes the answer away only with most of the footage."""

from dataclasses import replace

import pytest
from tests.unit.ask.recognising_home import Home
from tests.unit.ask.test_answer_kinds import House, gap
from tests.unit.ask.test_conditions import PAUSE, desk, run
from tests.unit.ask.test_service import ask

from kilocam.core import GapCause


def erased(hour: int, seconds: int):
    whole = gap(hour, hour)
    return replace(whole, end_us=whole.start_us + seconds * 10**6, cause=GapCause.ERASED)


@pytest.mark.parametrize(
    ("question", "make"),
    [
        ("was there a dog", House),
        ("how many people came", House),
        ("show me cars", House),
        ("when was the last person", House),
        ("did anybody talk", House),
        ("was Emma here", Home),
        ("was a parcel delivered", Home),
        ("did a dog bark", Home),
    ],
)
def test_erased_minute_is_the_doubt_of_a_denial(question, make):
    data = make()
    whole = ask(f"{question} yesterday?", data)
    data.gaps = (gap(-24, -23), erased(-10, 60))
    reply = ask(f"{question} yesterday?", data)
    assert (reply.headline, reply.verdict) == (whole.headline, whole.verdict)
    assert "can't tell" not in reply.answer
    assert "was erased" in reply.doubt

    data.gaps = (erased(-24, 13 * 3600),)
    reply = ask(f"{question} yesterday?", data)
    assert reply.headline == "Footage of that time was erased, so I can't tell."


def test_erased_seconds_divide_an_absence():
    data = desk()
    data.gaps = (erased(9, 1),)
    assert run(data, "any", further=PAUSE).verdict == "yes"
