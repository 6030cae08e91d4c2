"""Which language a question has, and what stays as it was typed. Plans are in `bench/labels`."""

import unicodedata

import pytest
from bench.plans import FILES, read_file

from kilocam.ask.question_language import translate_question
from kilocam.core.languages import language_codes
from kilocam.core.names import NamedCamera, spell_out_umlauts

CAMERAS = [
    NamedCamera(id="c1", name="Einfahrt", groups=("Große Halle",)),
    NamedCamera(id="c2", name="Nacht"),
    NamedCamera(id="c3", name="Puerta de la cocina"),
    NamedCamera(id="c4", name="Tor"),
]


def read(text, default="en"):
    return translate_question(text, CAMERAS, default, ["roter-teppich"])


@pytest.mark.parametrize("path", [e for e in FILES if "typed" not in e.name], ids=lambda e: e.stem)
def test_labelled_sentences_have_the_language_of_their_file(path):
    language = path.stem if path.stem in language_codes() else "en"
    texts = {text for each in read_file(path) for text in each.texts}
    assert [text for text in texts if translate_question(text, (), "en").language != language] == []


@pytest.mark.parametrize("default", language_codes())
@pytest.mark.parametrize(
    "text",
    ["was a man in the van?", "man with a hat", "a hose on the patio", "did the dog die", "red car",
     "person at Puerta de la cocina", "did someone say hola buenos días amigo",
     "people at the café", 'find "wir sind heute nicht da"', "was there a sign with 出口"],
)  # fmt: skip
def test_english_stays_english(text, default):
    assert (read(text, default).language, read(text, default).english) == ("en", text)


@pytest.mark.parametrize("default", language_codes())
@pytest.mark.parametrize(
    "text",
    ["今天有几辆车？", "Сколько машин было вчера?", "Combien de voitures hier soir ?",
     "Quante persone sono venute ieri?", "un uomo con una giacca verde", "mulher de vestido azul",
     "Quantos carros passaram esta semana?", "Was er gisteren iemand in de tuin?",
     "voiture rouge", "Kuinka monta autoa eilen kävi?"],
)  # fmt: skip
def test_other_languages_are_not_guessed(text, default):
    assert (read(text, default).language, read(text, default).english) == ("", text)


@pytest.mark.parametrize("default", language_codes())
@pytest.mark.parametrize("text", ["", "?", "Taxi", "Einfahrt", "B-AB 123", "x" * 5000])
def test_the_default_decides_if_no_word_does(text, default):
    assert read(text, default).language == default


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ("Hunde in der Einfahrt", "in the einfahrt"),
        ("Hunde in der Auffahrt", "in the einfahrt"),
        ("Hunde in Grosse Halle", "in große halle"),
        ("Hunde letzte Nacht", "last night"),
        ("Hunde bei Kamera Nacht", "camera nacht"),
        ("Hunde in der Zone roter Teppich", "zone roter-teppich"),
        ("perros en la puerta de la cocina", "puerta de la cocina"),
        ("Ist das Tor offen?", "is the gate open at the tor"),
        ("Zeig Schilder mit „Heute kein Zug“", '"heute kein zug"'),
        ("Wann war M-AN 12 gestern da?", "m-an 12"),
        ("wann kam das kennzeichen b ab 123", "b ab 123"),
        ("¿Cuándo vino 1234 DEL?", "1234 del"),
        ("hat jemand Hilfe gesagt", 'say "hilfe"'),
        ("Hat gestern jemand guten Morgen gesagt?", 'say "guten morgen" yesterday'),
        ("Hat jemand über das Paket gesprochen?", 'say "paket"'),
        ("¿Mencionó alguien el coche rojo ayer?", '"coche rojo" yesterday'),
    ],
)
def test_names_plates_and_spoken_words_are_not_translated(text, part):
    question = read(text)
    assert part in question.english
    assert not question.unknown_words
    assert not question.refusal


def test_unknown_words_are_listed():
    question = read("Frau mit grünem Dudelsäckchen")
    assert question.english == "woman with green dudelsäckchen"
    assert question.unknown_words == ("dudelsäckchen",)


@pytest.mark.parametrize(
    "spell",
    [str.upper, spell_out_umlauts, lambda text: unicodedata.normalize("NFD", f"\ufeff{text}\r\n")],
)
def test_spellings_do_not_matter(spell):
    text = "Männer mit weißer Mütze gestern früh an der Haustür"
    assert read(spell(text)) == read(text)
