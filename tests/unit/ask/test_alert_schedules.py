"""Each word about time goes into an alert's schedule or its note, or the sentence is refused."""

import pytest
from tests.unit.ask.test_alert_sentences import Shop, read
from tests.unit.ask.test_service import ask

from kilocam.ask import Plan
from kilocam.core.schedules.weekly import ranges_of
from kilocam.events.errors import InvalidEventRequest

WEEKEND = "19:00-00:00 4; 00:00-00:00 56; 00:00-07:00 0"
SHOP = "18:00-08:00 01234; 13:00-00:00 5; 00:00-00:00 6"
CLOSED = "17:00-09:00 01234; 00:00-00:00 56; 00:00-09:00 0"
CLEAR = {
    "a person from Friday 19:00 until Monday 7:00": WEEKEND,
    "a person from 7pm on friday to 7am on monday": WEEKEND,
    "a person on weekdays from 1 am to 6 am and all day on weekends": (
        "01:00-06:00 01234; 00:00-00:00 56"
    ),
    "a person mon-fri 18:00-08:00, sat 13:00-24:00, sun all day": SHOP,
    "a person at night and on weekends": "18:00-06:00; 00:00-00:00 56",
    "a person at night but not on weekends": "18:00-06:00 01234",
    "a person on weekdays outside 9 to 17": "17:00-09:00 0123; 17:00-00:00 4; 00:00-09:00 0",
    "a person is outside between 22:00 and 6:00": "22:00-06:00",
    "a person before 7 am and after 7 pm": "19:00-07:00",
    "a person on weekdays at the gate after 10 pm": "22:00-06:00 01234",
    "a person around the clock": "00:00-00:00",
    "at gate on weekdays": "00:00-00:00 01234",
    "the disk is full on weekdays 9-17 and saturdays 9-12": "09:00-17:00 01234; 09:00-12:00 5",
    "eine Person von Freitag 19:00 bis Montag 7:00": WEEKEND,
    "Person werktags von 18 bis 8 Uhr, samstags ab 13 Uhr und sonntags ganztägig": SHOP,
    "Melde dich, wenn außer sonntags ein Auto kommt": "00:00-00:00 012345",
    "Avísame si hay alguien desde el viernes a las 19:00 hasta el lunes a las 7:00": WEEKEND,
    "Avísame si hay alguien por la noche excepto los domingos": "18:00-06:00 012345",
}
NOTED = {
    "a person outside 8am to 6pm and on weekends": "18:00-08:00; 00:00-00:00 56",
    "a person outside office hours": CLOSED,
    "Person außerhalb der Geschäftszeiten": CLOSED,
    "a person between 10 and 6": "10:00-18:00",
    "a person this weekend": "00:00-00:00 56",
    "a person on friday night after 1 am": "01:00-06:00 5",
    "a person mon-fri 9-12 and 14-18": "09:00-12:00 01234; 14:00-18:00 01234",
    "a person after dark except on sundays": "sunset-sunrise 012345",
    "a person from 10 pm until dawn": "22:00-sunrise",
    "Person von Sonnenuntergang bis 23 Uhr": "sunset-23:00",
    "Avísame si hay alguien del anochecer al amanecer": "sunset-sunrise",
}
REFUSED = {
    "a car or person during the day and only people at night": "two alerts",
    "a person at the gate from 9 to 19 and at the desk at any time": "two alerts",
    "a car at night or a person": "two alerts",
    "a car at night and on weekends a person": "two alerts",
    "Melde dich, wenn tagsüber ein Auto und nachts eine Person kommt": "zwei Alarme",
    "Melde dich, wenn werktags ein Auto oder nachts eine Person kommt": "zwei Alarme",
    "Avísame si hay un coche de día y una persona de noche": "dos alertas",
    "a person every other monday": "other monday",
    "a person 30 minutes after sunset": "minutes",
    "Person eine Stunde nach Sonnenuntergang": "Stunde|stunde",
    "a person from sunset to 7": "sunset to 7",
    "a person on weekends and holidays": "holidays",
    "a person from 22:00 to 06:00 UTC": "utc",
    "a person on sundays except on weekends": "which time",
    "someone says help after closing": "closing",
    "glass breaks in the first half of the night": "half of",
    "nobody has come by 9 on weekdays and by 11 on weekends": "by when",
}


def spell_times(condition):
    return "; ".join(
        f"{each.start}-{each.end} {''.join(map(str, each.days))}".removesuffix(" 0123456")
        for each in ranges_of(condition.times)
    )


@pytest.mark.parametrize(("text", "times"), [*CLEAR.items(), *NOTED.items()])
def test_times_are_read_and_guesses_are_noted(text, times):
    reading = read(text)
    assert (spell_times(reading.condition), bool(reading.note)) == (times, text in NOTED)


@pytest.mark.parametrize(("text", "why"), REFUSED.items())
def test_times_that_no_schedule_holds_are_refused(text, why):
    with pytest.raises(InvalidEventRequest, match=why):
        read(text)


def test_proposal_names_its_ranges_and_can_be_changed_and_confirmed():
    reply = ask("Tell me when a person comes between sunset and sunrise", Shop())
    assert "from sunset to sunrise" in reply.answer
    for change, times in {
        "only on weekdays": "sunset-sunrise 01234",
        "also on weekends": "sunset-sunrise 01234; 00:00-00:00 56",
        "but not on mondays": "sunset-sunrise 1234; 00:00-00:00 56",
    }.items():
        reply = ask(change, Shop(), previous=reply.plan)
        plan = Plan.model_validate_json(reply.plan.model_dump_json())
        assert spell_times(read(plan=plan).condition) == times
