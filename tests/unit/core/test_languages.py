"""The files of languages: complete, checked, and enough to add a language."""

import ast
from pathlib import Path
from string import Formatter

import pytest
from pydantic import ValidationError
from tools.languages import find_calls, list_problems

from kilocam.ask.question_language import translate_question
from kilocam.ask.question_parser import parse_question
from kilocam.core.errors import ConfigError
from kilocam.core.languages import (
    add_colours,
    language_codes,
    language_file,
    translate,
    translate_noun,
    use_language,
)
from kilocam.core.settings.site import SiteSettings

EXAMPLE = Path(__file__).parents[3] / "examples/fr.toml"


@pytest.fixture
def french(tmp_path, monkeypatch):
    monkeypatch.setattr(language_file, "FOLDER", tmp_path)
    return tmp_path / "fr.toml"


@pytest.mark.parametrize("code", language_file.language_paths())
def test_a_file_has_all_texts_and_no_others(code):
    assert list_problems(language_file.language_paths()[code]) == []


def test_each_call_gives_the_values_of_its_text():
    for text, file, call in find_calls():
        given, function = {each.arg for each in call.keywords}, ast.unparse(call.func)
        if function != "translatable" and None not in given:
            given |= {"count"} if function == "translate_count" else set()
            assert {name for _, name, _, _ in Formatter().parse(text) if name} <= given, file


def test_the_file_of_the_manual_adds_a_language(french):
    example = EXAMPLE.read_text()
    french.write_text(example, encoding="utf-8-sig", newline="\r\n")
    assert language_codes() == ("en", "fr")
    assert SiteSettings(language="fr-CA").language == "fr"
    question = translate_question("Combien de voitures vertes hier à 14h ?", (), "en")
    assert (question.language, question.english) == ("fr", "how many green car yesterday at 14:00?")
    plan = parse_question(question.english, cameras=(), now_us=1_800_000_000_000_000)
    assert (plan.intent, plan.labels, plan.colours) == ("count", ("car",), ("green",))
    with use_language("fr"):
        thing = add_colours(translate_noun("car"), ["green"], worn=False)
        assert translate("a {thing}", thing=thing) == "une voiture verte"
        assert translate("so far") == "so far"
    assert '"so far" = ""' in list_problems(french)


@pytest.mark.parametrize(
    ("text", "keyword"),
    [
        ("[texts", "table"),
        ("[text]", "text: Extra"),
        ('nouns.car = ["voiture"]', "nouns.car"),
        ('texts."a {thing}" = "une {chose}"', "no {chose}"),
        ('texts."a {thing}" = "une {thing.form}"', "no {thing.form}"),
        ('texts."a {thing}" = "{thing:f=une|un}"', "is missing"),
        ('texts."a {thing}" = "{thing:f=une} {thing}"', "write"),
        ('questions.words.noun = {car = "auto", bus = "Auto"}', "twice"),
        ('questions.rules = ["(a -> b"]', "missing \\)"),
        ('questions.rules = ["a b"]', "replacement"),
        ('questions.rules = ["a -> $1"]', "no group"),
        ('questions.rules = ["@nuon -> b"]', "nuon"),
    ],
)
def test_a_broken_file_is_named_with_its_fault(french, text, keyword):
    french.write_text(text)
    with pytest.raises(ConfigError, match=f"fr.toml: .*{keyword}"):
        translate_question("auto", (), "fr")


@pytest.mark.parametrize("typed", ["de", "DE", "de-DE", " de_AT.UTF-8"])
def test_the_setting_takes_usual_spellings(typed):
    assert SiteSettings(language=typed).language == "de"


@pytest.mark.parametrize("typed", ["", "German", "../de"])
def test_the_setting_names_the_languages(typed):
    with pytest.raises(ValidationError, match="de, en, es"):
        SiteSettings(language=typed)


def test_values_stay_text_and_a_missing_language_is_english():
    with use_language("de"):
        assert translate("Yes. {answer}", answer="{0} {answer}") == "Ja. {0} {answer}"
    with use_language("xx"):
        assert translate("today") == "today"
