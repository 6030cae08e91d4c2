"""Texts in the user's language. The English text is the key of each translation.

Each language but English is one TOML file in this folder, which is read when it is first needed.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import reduce

from kilocam.core.languages.language_file import LanguageFile, language_paths, load_language
from kilocam.core.languages.templates import NounPhrase, capitalise, fill_template

__all__ = [
    "ENGLISH",
    "NounPhrase",
    "add_colours",
    "capitalise",
    "current_language",
    "join_all",
    "language_codes",
    "name_colours",
    "parse_language",
    "translatable",
    "translate",
    "translate_count",
    "translate_noun",
    "translate_term",
    "use_language",
]

ENGLISH = "en"
_language: ContextVar[str] = ContextVar("language", default=ENGLISH)


def language_codes() -> tuple[str, ...]:
    """The languages that Kilocam has."""
    return tuple(sorted({ENGLISH, *language_paths()}))


def parse_language(text: str) -> str:
    """Return the code for `de`, `DE`, `de-AT` or `de_DE.UTF-8`.

    Raises:
        ValueError: Kilocam lacks the language.
    """
    code = text.strip().lower().replace("_", "-").partition("-")[0]
    if code not in language_codes():
        codes = ", ".join(language_codes())
        raise ValueError(f"there is no language {text[:40]!r}: write one of {codes}")
    return code


def current_language() -> str:
    """The language of `translate`."""
    return _language.get()


@contextmanager
def use_language(code: str) -> Iterator[None]:
    """Write texts in this language, in this task and in tasks that it starts.

    English stands in for a language that Kilocam lacks.
    """
    with _language.set(code if code in language_paths() else ENGLISH):
        yield


def _current_file() -> LanguageFile | None:
    code = _language.get()
    return None if code == ENGLISH else load_language(language_paths()[code])


def translate(text: str, /, **values: object) -> str:
    """Return a text in the current language, with `values` in place of their names in braces."""
    file = _current_file()
    return fill_template(file.texts.get(text, text) if file else text, values)


def translate_count(count: int, one: str, many: str, /, **values: object) -> str:
    """Like `translate`, with the form for this `{count}`."""
    return translate(one if count == 1 else many, count=count, **values)


def translatable(text: str) -> str:
    """Mark a constant that is translated where it is used."""
    return text


def translate_term(subject: str, code: str, english: str = "") -> str:
    """Return the words for a code, such as the `gap` `disk_full`; by default the code's own."""
    file = _current_file()
    term = file.terms.get(subject, {}).get(code) if file else None
    return term or english or code.replace("_", " ")


def translate_noun(label: str, english: str = "", count: int = 1) -> NounPhrase:
    """Return the noun for `count` events of a class; in English `english`, or else the label."""
    file = _current_file()
    if file is None or label not in file.nouns:
        return NounPhrase(english or label)
    one, many, gender = file.nouns[label]
    return NounPhrase(one, gender) if count == 1 else NounPhrase(many, f"{gender}s")


def join_all(parts: Sequence[str], *, either: bool = False) -> str:
    """Join words: `a and b and c`, or with `either`, `a or b or c`."""
    pair = translatable("{first} or {last}") if either else translatable("{first} and {last}")
    return reduce(lambda first, last: translate(pair, first=first, last=last), parts or [""])


def name_colours(colours: Sequence[str], *, either: bool = False) -> str:
    """Name colours: `red and blue`."""
    known = file.colours if (file := _current_file()) else {}
    return join_all([known[each][0] if each in known else each for each in colours], either=either)


def add_colours(
    thing: NounPhrase, colours: Sequence[str], *, worn: bool, either: bool = False
) -> NounPhrase:
    """Return `red car`, or if the colours are `worn`, `person in red`."""
    if not colours:
        return thing
    names = name_colours(colours, either=either)
    if worn:
        text = translate("{person} in {colours}", person=thing, colours=names)
    elif len(colours) > 1:
        text = translate("{colours} {thing}", thing=thing, colours=names)
    else:
        forms = file.colours.get(colours[0]) if (file := _current_file()) else None
        adjective = fill_template(forms[1], {"thing": thing}) if forms else names
        text = translate("{adjective} {thing}", thing=thing, adjective=adjective)
    return NounPhrase(text, thing.form)
