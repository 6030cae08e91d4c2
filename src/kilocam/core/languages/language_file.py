"""Finds, reads and checks the files of languages; `docs/how-to/languages.md` has their format."""

import tomllib
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Self

from pydantic import BaseModel, ConfigDict, ValidationError, model_validator

from kilocam.core.errors import ConfigError, validator_message
from kilocam.core.files import decode_text
from kilocam.core.languages.templates import check_template

FOLDER = Path(__file__).parent


class _Table(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class QuestionTables(_Table):
    """How questions become English."""

    also_english: str = ""
    """Words that do not tell this language from English."""
    joints: tuple[str, ...] = ()
    """Letters between the two parts of a compound word; none if words are not joined."""
    compound_kinds: tuple[str, ...] = ()
    """Kinds of words that can be such parts."""
    corrected_kinds: tuple[str, ...] = ()
    """Kinds of words that are also recognised with a typing error."""
    short_forms: Mapping[str, str] = {}
    """Abbreviations, and frequent errors that are too short or too like a word to be corrected."""
    same_sounds: tuple[str, ...] = ()
    """Letters that people write for each other, as `v>b`."""
    relatives: tuple[str, ...] = ()
    """What people say in place of a name, as "grandma"; with an article, if it can have one."""
    unread_endings: tuple[str, ...] = ()
    """An unknown word that ends so is a time or a negation."""
    endings: Mapping[str, tuple[str, ...]] = {}
    """Inflections by kind of word: `s` is added, `o>a` replaces an ending."""
    words: Mapping[str, Mapping[str, str]] = {}
    """By kind and English meaning: words and phrases, with commas between them."""
    rules: tuple[str, ...] = ()


class LanguageFile(_Table):
    """One language. Whatever it lacks is shown in English."""

    texts: Mapping[str, str] = {}
    nouns: Mapping[str, tuple[str, str, str]] = {}
    """By class: singular, plural, gender."""
    colours: Mapping[str, tuple[str, str]] = {}
    """Name, and the adjective for a `{thing}`."""
    terms: Mapping[str, Mapping[str, str]] = {}
    """By subject and code, such as the causes of gaps."""
    questions: QuestionTables | None = None

    @model_validator(mode="after")
    def _check_templates(self) -> Self:
        adjectives = (("{thing:|}", adjective) for _, adjective in self.colours.values())
        for english, text in (*self.texts.items(), *adjectives):
            try:
                check_template(text, english)
            except ValueError as error:
                raise ValueError(f"{text!r}: {error}") from None
        return self


def language_paths() -> Mapping[str, Path]:
    """The files by their language's code. English has none."""
    return _list_folder(FOLDER)


@cache
def _list_folder(folder: Path) -> Mapping[str, Path]:
    return {path.stem: path for path in sorted(folder.glob("[a-z]*.toml"))}


@cache
def load_language(path: Path) -> LanguageFile:
    """Read a file once.

    Raises:
        ConfigError: it is broken.
    """
    with report_broken_file(path):
        return LanguageFile.model_validate(tomllib.loads(decode_text(path.read_bytes())))


@contextmanager
def report_broken_file(path: Path) -> Iterator[None]:
    """Turn errors about a file's contents into a `ConfigError` that names the file."""
    try:
        yield
    except (OSError, ValueError) as error:
        problem = str(error)
        if isinstance(error, ValidationError):
            first = error.errors()[0]
            place, message = ".".join(map(str, first["loc"])), validator_message(first)
            problem = f"{place}: {message}" if place else message
        raise ConfigError(f"language file {path}: {problem}; correct or remove the file") from None
