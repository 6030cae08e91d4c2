"""Finds the language of a question, and rewrites the question in the English that the parser reads.

The words and rules of each language are in its file in `core/languages`. A language is chosen only
if more words speak for it than for English. Names, quoted text and shared words speak for none.
"""

import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from kilocam.core.languages import ENGLISH, translate, use_language
from kilocam.core.languages.dictionary import (
    QuestionDictionary,
    find_name,
    load_dictionary,
    split_words,
)
from kilocam.core.languages.language_file import language_paths, report_broken_file
from kilocam.core.languages.rewrite_rules import (
    UNKNOWN,
    UNREAD,
    QuestionWord,
    Words,
    apply_rules,
    join_english,
)
from kilocam.core.names import NamedCamera, fold_name, name_spellings
from kilocam.events.search.query_parser import normalise_characters
from kilocam.events.search.vocabulary import COMMON_WORDS, word_set
from kilocam.fleet.names.zone_name import spell_zone

_MAX_LENGTH = 500
"""The parser refuses longer questions."""
_ENGLISH_WORDS = word_set("""
    a an the at in on by of to as is am are was were be do does did has have had can could will it
    its i me my we our you your this that these those no not but or and any all some anyone anybody
    somebody someone who what whats when where why near next over off let know find see men one two
    three four five six ten pm cam ok okay yes
""")
"""Beside those of the parser and the meanings in the files of languages."""
_ENGLISH_SPEECH = frozenset({"say", "says", "said", "saying", "mention", "mentioned", "reads"})
"""What follows may be in any language."""
_OTHER_LANGUAGES = word_set("""
    combien voiture voitures personne personnes quelquun aujourdhui avec une sont dans devant
    nuit homme femme chien quand quoi sest moi soir matin etait ont cette qui il colis velo
    quante quanti oggi ieri qualcuno uomo persone macchina macchine notte stanotte stamattina della
    nel nella alla che successo sono rosso rossa davanti mostrami avvisami giacca furgone zaino
    quantas quantos quando ontem hoje alguem pessoa pessoas homem mulher noite manha uma nao foi
    aconteceu vermelho vermelha branco preto caminhao garagem houve veio esteve pela cao sem resumo
    hoeveel vandaag gisteren iemand mensen vrouw een het zijn heeft vannacht gebeurd wanneer bij
    voordeur oprit hond fiets geweest niet zonder afgelopen witte zwarte
    ile czy wczoraj dzisiaj ktos osob bylo sie samochod kolik vcera dnes nekdo
    hur hvor hvad hva vad idag igar nagon noen nogen bilar biler och
    kac bugun kisi araba geldi oldu berapa kemarin quantes avui ahir algu cotxe cotxes
""")
"""Frequent in French, Italian, Portuguese, Dutch and further languages with Latin letters."""
_OTHER_WEIGHT = 4
"""Related languages share most words, so one that is not shared outweighs several."""
_MIN_STRANGE_WORDS = 4
"""A question with this number of words that no known language has, and few that one has, counts as
being in another language."""
_ARTICLE = re.compile(r'"[^"]*"|\b(a)(?= (?:[aeio]|um|un[^i]))')


@dataclass(frozen=True, slots=True, kw_only=True)
class TranslatedQuestion:
    """A question for the parser."""

    english: str
    """The question as it was typed, if it is English or of a language that Kilocam lacks."""
    language: str
    """Empty for a language that Kilocam lacks."""
    unknown_words: tuple[str, ...] = ()
    """Words of `english` that are not translated; only a multilingual model can read them."""
    refusal: str = ""
    """Why `english` must not be answered, in `language`: a time or negation was not understood."""
    words: Words = field(default=(), compare=False, repr=False)
    """Word by word, before the rules."""
    typed_time: str = field(default="", compare=False)

    def typed_for(self, english: str) -> str:
        """What the user has typed for an English word."""
        fitting = (e.typed for e in self.words if english in f"{e.english} {e.base}".split())
        exact = (each.typed for each in self.words if each.english == english)
        return next(filter(None, (*exact, *fitting)), english)


def translate_question(
    text: str,
    cameras: Sequence[NamedCamera],
    default: str,
    names: Sequence[str] = (),
    *,
    detects: bool = True,
) -> TranslatedQuestion:
    """Translate a question into plain English.

    Args:
        text: the question.
        cameras: their names and groups are not translated.
        default: the language if the words do not tell.
        names: further names that are not translated, such as zones.
        detects: False if the language is known to be `default`.

    Raises:
        ConfigError: the file of a language is broken.
    """
    if len(text) > _MAX_LENGTH or (default == ENGLISH and not detects):
        return TranslatedQuestion(english=text, language=default)
    plain = normalise_characters(text)
    words = split_words(plain.rstrip(".!? "))
    paths = language_paths()
    dictionaries = {code: load_dictionary(path) for code, path in paths.items()}
    all_names = {*names, *(n for each in cameras for n in (each.id, each.name, *each.groups))}
    all_names.update(*map(spell_zone, names))
    spellings = {key: name.lower() for name in sorted(all_names) for key in name_spellings(name)}
    english_words = _english_words(*dictionaries.values())
    telling = _telling_words(words, spellings)
    language = default
    if detects:
        language = _detect_language(telling, dictionaries, english_words, default)
    if language not in dictionaries:
        unknown = () if language else tuple(each.typed for each in telling)
        return TranslatedQuestion(english=text, language=language, unknown_words=unknown)
    dictionary = dictionaries[language]
    with report_broken_file(paths[language]):
        rules = dictionary.compile_rules()
    words = [dictionary.guess(each) for each in dictionary.look_up(words, spellings)]
    result = apply_rules(rules, words)
    english = _ARTICLE.sub(lambda found: "an" if found[1] else found[0], join_english(result))
    left = dict.fromkeys(typed for each in result for typed in each.find(UNKNOWN))
    return TranslatedQuestion(
        english=re.sub(r" (?=[,.;:])", "", english) + "?" * plain.endswith("?"),
        language=language,
        unknown_words=tuple(each for each in left if each.isalpha() and each not in english_words),
        refusal=_describe_unread(result, language),
        words=words,
        typed_time=" ".join(typed for each in result for typed in each.find("time")),
    )


def _describe_unread(words: Words, language: str) -> str:
    unread = [typed for each in words for typed in each.find(UNREAD)]
    if not unread:
        return ""
    with use_language(language):
        return translate(
            'I don\'t understand "{words}" here. Please use other words, and name times as in '
            "'yesterday evening', 'since monday' or 'between 8:00 and 10:00'.",
            words=" ".join(filter(None, unread)),
        )


@cache
def _english_words(*dictionaries: QuestionDictionary) -> frozenset[str]:
    words = _ENGLISH_WORDS.union(COMMON_WORDS, *(each.english_words for each in dictionaries))
    return frozenset(map(fold_name, words)) | {f"{each}s" for each in words if len(each) > 2}


def _telling_words(words: Words, names: Mapping[str, str]) -> list[QuestionWord]:
    """Return the words that can tell the language."""
    found: list[QuestionWord] = []
    while words and not (found and found[-1].typed in _ENGLISH_SPEECH):
        length, _ = find_name(words, names)
        if not length and words[0].kind == UNKNOWN and words[0].source.isalpha():
            found.append(words[0])
        words = words[length or 1 :]
    return found


def _detect_language(
    words: Words,
    dictionaries: Mapping[str, QuestionDictionary],
    english: frozenset[str],
    default: str,
) -> str:
    """Return the code of the language; empty for one that Kilocam lacks."""
    scores: dict[str, tuple[int, bool, int]] = {}
    strange = {each.source for each in words} - english
    fits_default = False
    for code, dictionary in dictionaries.items():
        found = dictionary.look_up(words, {})
        unknown = [each.source for each in found if each.kind == UNKNOWN]
        known = [each.typed for each in found if each.kind != UNKNOWN and each.typed]
        own_count = sum(
            each not in dictionary.also_english and not english.issuperset(each.split())
            for each in known
        )
        english_count = sum(each in english for each in unknown)
        other_count = sum(map(_is_of_other_language, unknown))
        is_sparse = len(unknown) >= max(_MIN_STRANGE_WORDS, 2 * len(known))
        if own_count > english_count + _OTHER_WEIGHT * other_count and not is_sparse:
            scores[code] = -len(unknown), code == default, own_count
        fits_default |= code == default and not english_count
        strange &= set(unknown)
    if scores:
        return max(scores, key=scores.__getitem__)
    english_count = sum(each.source in english and len(each.source) > 2 for each in words)
    if other_count := sum(map(_is_of_other_language, strange)):
        is_mostly_english = 2 * sum(each.source in english for each in words) >= len(words)
        return ENGLISH if is_mostly_english and english_count >= other_count else ""
    strange_count = sum(len(each) > 2 for each in strange)
    if strange_count >= _MIN_STRANGE_WORDS and english.isdisjoint(each.source for each in words):
        return ""
    return default if fits_default else ENGLISH


def _is_of_other_language(word: str) -> bool:
    return word in _OTHER_LANGUAGES or any("LATIN" not in unicodedata.name(e, "") for e in word)
