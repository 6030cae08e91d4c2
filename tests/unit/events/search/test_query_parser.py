"""Parsing of questions into filters and words."""

from dataclasses import replace

import pytest
from tests.unit.events.search.test_hybrid import made_event

from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.lexicon import CLASS_GROUPS
from kilocam.events.search.query_parser import SearchQuery, parse_query
from kilocam.events.types import EventFilter

HOUR = 3_600_000_000
DAY = 24 * HOUR
NOW = 20_000 * DAY + 15 * 3_600_000_000
CAMERAS = ["gate", "front-door", "front", "cam-1"]


def ask(text: str) -> SearchQuery:
    return parse_query(text, cameras=CAMERAS, now_us=NOW)


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("people", ("person",)),
        ("Show me all the cars!", ("car",)),
        ("vehicles", CLASS_GROUPS["vehicle"]),
        ("vehicels", CLASS_GROUPS["vehicle"]),
        ("a man with a dog", ("person", "dog")),
        ("buses and lorries", ("bus", "truck")),
        ("cyclists", ("cyclist",)),
        ("puppies", ("dog",)),
        ("bycicles", ("bicycle",)),
        ("costumers", ("person",)),
        ("ppl", ("person",)),
    ],
)
def test_words_for_classes(text: str, labels: tuple[str, ...]) -> None:
    query = ask(text)
    assert query.labels == labels
    assert query.words == ()


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("собака", ("собака",)),
        ("Übung at the gate", ("übung",)),
        ("犬 at gate", ("犬",)),
        ("हिन्दी में", ("हिन्दी", "में")),
        ("می\u200cخواهم", ("می\u200cخواهم",)),
        ("🐕", ("🐕",)),
    ],
)
def test_words_of_every_script(text: str, words: tuple[str, ...]) -> None:
    assert ask(text).words == words


@pytest.mark.parametrize(
    "text",
    [
        "person  at  the gate, 8–9 am",
        "person\u00a0at the gate 8\u20119 am",
        "person at the gate \u200b8 — 9 am",
        "person at ‘the’ gate 8 − 9 am",
    ],
)
def test_typographic_characters_do_not_change_a_query(text: str) -> None:
    assert ask(text) == ask("person at the gate 8-9 am")


@pytest.mark.parametrize("marks", ['""', "“”", "„“", "«»", "″″"])
def test_all_quotation_marks_mark_phrases(marks: str) -> None:
    [phrase] = ask(f"{marks[0]}abc 123{marks[1]}").phrases
    assert phrase.runs == ("abc", "123")


@pytest.mark.parametrize(
    ("text", "span"),
    [
        ("today", (20_000 * DAY, NOW)),
        ("yesterday", (19_999 * DAY, 20_000 * DAY)),
        ("yesturday", (19_999 * DAY, 20_000 * DAY)),
        (
            "between 23:50 yesterday and 00:10 today",
            (20_000 * DAY - HOUR // 6, 20_000 * DAY + HOUR // 6),
        ),
        ("from yesterday 11 pm to today 1 am", (20_000 * DAY - HOUR, 20_000 * DAY + HOUR)),
        ("in the last 10 minutes", (NOW - 600_000_000, NOW)),
        ("past 2 hrs", (NOW - 7_200_000_000, NOW)),
        ("last hour", (NOW - 3_600_000_000, NOW)),
        ("in the last two hours", (NOW - 7_200_000_000, NOW)),
        ("last half hour", (NOW - 1_800_000_000, NOW)),
        ("in the last 24h", (NOW - DAY, NOW)),
        ("over the last few days", (NOW - 5 * DAY, NOW)),
        ("in the last week", (NOW - 7 * DAY, NOW)),
        ("past week", (NOW - 7 * DAY, NOW)),
        ("last week", (19_989 * DAY, 19_996 * DAY)),
        ("during last month", (19_967 * DAY, 19_997 * DAY)),
        ("on 2024-10-01", (19_997 * DAY, 19_998 * DAY)),
        ("on 2 october", (19_998 * DAY, 19_999 * DAY)),
        ("2nd of oct 2024", (19_998 * DAY, 19_999 * DAY)),
        ("October 2, 2024", (19_998 * DAY, 19_999 * DAY)),
        ("on 5 october", (19_635 * DAY, 19_636 * DAY)),
        ("on the 29th of february", (19_782 * DAY, 19_783 * DAY)),
        ("on friday", (20_000 * DAY, NOW)),
        ("last friday", (19_993 * DAY, 19_994 * DAY)),
        ("on thursday", (19_999 * DAY, 20_000 * DAY)),
        ("on 2030-01-01", (21_915 * DAY, 21_915 * DAY + 1)),
        ("since monday", (19_996 * DAY, NOW)),
        ("this week", (19_996 * DAY, NOW)),
        ("this month", (19_997 * DAY, NOW)),
        ("overnight", (19_999 * DAY + 18 * HOUR, 20_000 * DAY + 6 * HOUR)),
        ("between ten and eleven", (20_000 * DAY + 10 * HOUR, 20_000 * DAY + 11 * HOUR)),
        ("at eight yesterday", (19_999 * DAY + 31 * HOUR // 4, 19_999 * DAY + 33 * HOUR // 4)),
        ("yesterday after five pm", (19_999 * DAY + 17 * HOUR, 20_000 * DAY)),
        ("at two", (20_000 * DAY + 7 * HOUR // 4, 20_000 * DAY + 9 * HOUR // 4)),
        ("since last week", (19_989 * DAY, NOW)),
        ("yesterday evening", (19_999 * DAY + 17 * HOUR, 20_000 * DAY)),
        ("since yesterday evening", (19_999 * DAY + 17 * HOUR, NOW)),
        ("this morning", (20_000 * DAY + 6 * HOUR, 20_000 * DAY + 12 * HOUR)),
        ("last night", (19_999 * DAY + 18 * HOUR, 20_000 * DAY + 6 * HOUR)),
        ("at night", (19_999 * DAY + 18 * HOUR, 20_000 * DAY + 6 * HOUR)),
        ("tonight", (20_000 * DAY + 18 * HOUR, 20_000 * DAY + 18 * HOUR + 1)),
        ("monday night", (19_996 * DAY + 18 * HOUR, 19_997 * DAY + 6 * HOUR)),
        ("on friday evening", (19_993 * DAY + 17 * HOUR, 19_994 * DAY)),
        ("in the evening of 2 october", (19_998 * DAY + 17 * HOUR, 19_999 * DAY)),
        ("yesterday at 5 pm", (19_999 * DAY + 67 * HOUR // 4, 19_999 * DAY + 69 * HOUR // 4)),
        ("at 2pm", (20_000 * DAY + 55 * HOUR // 4, 20_000 * DAY + 57 * HOUR // 4)),
        ("2024-10-01 10:00", (19_997 * DAY + 39 * HOUR // 4, 19_997 * DAY + 41 * HOUR // 4)),
        ("after 17:30", (19_999 * DAY + 35 * HOUR // 2, NOW)),
        ("yesterday after 17:30", (19_999 * DAY + 35 * HOUR // 2, 20_000 * DAY)),
        ("since 5 p.m.", (19_999 * DAY + 17 * HOUR, NOW)),
        ("before 8", (20_000 * DAY, 20_000 * DAY + 8 * HOUR)),
        ("yesterday before midnight", (19_999 * DAY, 20_000 * DAY)),
        ("between 2 and 4 am", (20_000 * DAY + 2 * HOUR, 20_000 * DAY + 4 * HOUR)),
        ("from 9 to 5", (20_000 * DAY + 9 * HOUR, NOW)),
        ("between 11 and 1 pm", (20_000 * DAY + 11 * HOUR, 20_000 * DAY + 13 * HOUR)),
        ("between 10 pm and 2 am", (19_999 * DAY + 22 * HOUR, 20_000 * DAY + 2 * HOUR)),
        ("1-3 am", (20_000 * DAY + HOUR, 20_000 * DAY + 3 * HOUR)),
        ("on 2 october between 8 and 9", (19_998 * DAY + 8 * HOUR, 19_998 * DAY + 9 * HOUR)),
        ("between 8 and 9 yesterday evening", (19_999 * DAY + 20 * HOUR, 19_999 * DAY + 21 * HOUR)),
        ("last night after 2", (20_000 * DAY + 2 * HOUR, 20_000 * DAY + 6 * HOUR)),
        ("after 8 in the evening", (19_999 * DAY + 20 * HOUR, 20_000 * DAY)),
        ("at 3 in the morning", (20_000 * DAY + 11 * HOUR // 4, 20_000 * DAY + 13 * HOUR // 4)),
    ],
)
def test_time_expressions(text: str, span: tuple[int, int]) -> None:
    query = ask(f"person {text} at the gate")
    assert (query.from_us, query.to_us) == span
    assert query.words == ()


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("31 february", "31 february"),
        ("on 29 february 2025", "29 february 2025"),
        ("0 may", r"\b0 may\b"),
        ("2024-02-31", "31 february 2024"),
        ("2024-13-01", "2024-13-01"),
        ("on 24.11.2026", "'24.11.2026'"),
        ("a while ago", "'ago'"),
        ("good morning", "'morning'"),
        ("tomorrow", "'tomorrow'"),
        ("at 25:10", "'at 25:10'"),
        ("at 0 pm", "'at 0 pm'"),
        ("yesterday morning at 5 pm", "'at 5 pm'"),
        ("at half past 5", "'half past'"),
        ("at 5 and 6", "'at 5 and 6'"),
        ("earlier than 5 pm", "'than 5 pm'"),
        ("late last night", "'late last night'"),
        ("early in the morning", "'early in the morning'"),
        ("every monday", "'every monday'"),
        ("between 8 and 9 october", "'between 8 and 9 october'"),
        ("yesterday, not this morning", "'this morning'"),
        ("in february", "'february'"),
        ("last 1.5 hours", "'last 1.5 hours'"),
        ("12 to 14 march", "'12 to 14 march'"),
        ("in the last week at 10:30", "'at 10:30'"),
        ("2024-10-01T10:00", "'2024-10-01t10:00'"),
        ("at 2024-10-01T10:00:00.5+02:00", "'2024-10-01t10:00:00.5\\+02:00'"),
        ("in nov 2025", "'nov 2025'"),
        ("march 2025", "'march 2025'"),
        ("in may, 2025", "'may, 2025'"),
        ("in oct", "'oct'"),
        ("on tue", "'tue'"),
        ("on sun", "'on sun'"),
        ("before 2 october", "'before 2 october'"),
        ("until yesterday", "'until yesterday'"),
        ("after 2024-10-01", "'after 2024-10-01'"),
        ("yesterday and today", "'today'"),
        ("on 2 october or 3 october", "'3 october'"),
    ],
)
def test_unreadable_time_is_refused(text: str, told: str) -> None:
    with pytest.raises(InvalidEventRequest, match=told):
        ask(f"person {text} at the gate")


def test_camera_name_may_contain_a_word_of_time() -> None:
    query = parse_query("person at the night yard", cameras=["night-yard"], now_us=NOW)
    assert query.cameras == ("night-yard",)
    query = parse_query("person on sun terrace", cameras=["sun-terrace"], now_us=NOW)
    assert query.cameras == ("sun-terrace",)


@pytest.mark.parametrize(
    ("text", "cameras"),
    [
        ("gate", ("gate",)),
        ("somebody at the front door", ("front-door",)),
        ("front-door", ("front-door",)),
        ("front and front door", ("front-door", "front")),
        ("cam 1", ("cam-1",)),
        ("garden", ()),
    ],
)
def test_cameras_are_recognised_by_name(text: str, cameras: tuple[str, ...]) -> None:
    assert ask(text).cameras == cameras


def test_words_in_quotation_marks_are_phrases() -> None:
    query = ask('someone said "good morning" or “Stop!” at the gate, "" "abc-123"')
    assert [phrase.runs for phrase in query.phrases] == [
        ("good", "morning"),
        ("stop",),
        ("abc", "123"),
    ]
    assert (query.labels, query.cameras, query.words) == (("speech",), ("gate",), ())
    assert query.from_us is None


def test_other_words_are_kept_for_full_text_search() -> None:
    assert ask("a red car with XYZ-123 at the gate yesterday").words == ("red", "xyz-123")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("did anyone mention a dog at the gate", ("dog",)),
        ("was a child mentioned", ("child",)),
        ("what did they say about the man or his car", ("about", "man", "his", "car")),
        ("did the man at the gate say something", ("something",)),
    ],
)
def test_topic_of_speech_is_no_object_class(text: str, words: tuple[str, ...]) -> None:
    query = ask(text)
    assert (query.labels, query.words) == (("speech",), words)


def test_contradicting_filters_match_nothing() -> None:
    assert ask("cars").narrow(EventFilter(labels=("person",))) is None
    assert ask("at the gate").narrow(EventFilter(cameras=("front",))) is None
    narrowed = ask("cars at the gate today").narrow(
        EventFilter(labels=("vehicle",), from_us=5, to_us=NOW - 1)
    )
    assert narrowed == EventFilter(
        labels=("car",), cameras=("gate",), from_us=20_000 * DAY, to_us=NOW - 1
    )


@pytest.mark.parametrize("text", ["", "?!", "the", "\0\n", "x" * 100_000, "last last last"])
def test_nonsense_gives_an_empty_query(text: str) -> None:
    assert len(ask(text).words) <= 16


@pytest.mark.parametrize("word", ["ladder", "coats", "beard"])
def test_clothes_and_bags_are_not_misspelt_classes(word: str) -> None:
    assert ask(f"people with {word}").labels == ("person",)
    assert ask(word).words == (word,)


@pytest.mark.parametrize("word", ["spraying", "staying", "littering", "swaying", "singing"])
def test_similar_words_do_not_mean_speech_or_text(word: str) -> None:
    query = parse_query(f"someone {word}", cameras=(), now_us=0)
    assert query.labels == ("person",)
    assert query.words == (word,)


@pytest.mark.parametrize(
    ("text", "word"),
    [("cars without people", "without"), ("people but not at the gate", "but"),
     ("no cars yesterday", "no"), ("do not enter", ""), ("sign that says no parking", "")],
)  # fmt: skip
def test_exclusion_words_are_found(text: str, word: str) -> None:
    assert ask(text).exclusion_word == word


def test_main_colour_scores_higher() -> None:
    query = ask("person in red")
    surer = replace(made_event(1), colours=("black", "red"), score=0.95)
    red = replace(made_event(2), colours=("red", "black"), score=0.6)
    assert query.score(red, 1) > query.score(surer, 1) > 0
