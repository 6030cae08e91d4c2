"""Reads the settings file, and explains an error in it with the line where it is."""

import difflib
import os
import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from unicodedata import name

from pydantic import BaseModel, ValidationError
from pydantic_core import ErrorDetails

from kilocam.core.errors import ConfigError, validator_message
from kilocam.core.files import NotUtf8, decode_text

Loc = tuple[int | str, ...]
_KEY = r"""(?:[\w-]+|"[^"]*"|'[^']*')"""
_HEADER = re.compile(rf"\s*\[(\[?)\s*({_KEY}(?:\s*\.\s*{_KEY})*)\s*\]")
_ASSIGNMENT = re.compile(rf"\s*({_KEY}(?:\s*\.\s*{_KEY})*)\s*=")
_TYPOGRAPHIC = re.compile("[“”„‘’‚«»\u00a0]")


@dataclass(frozen=True, slots=True)
class SettingsFile:
    """The content of a settings file; `path` is None if no file is used."""

    path: Path | None = None
    text: str = field(default="", repr=False)
    values: Mapping[str, Any] = field(default_factory=dict, repr=False)  # TOML's values

    @classmethod
    def read(cls, path: Path) -> SettingsFile:
        """Read the file without checking its values.

        Raises:
            ConfigError: the file cannot be read, or is not TOML.
        """
        try:
            text = decode_text(path.read_bytes())
        except OSError as error:
            raise ConfigError(
                f"configuration {path}: {error.strerror}; check the path and its permissions"
            ) from None
        except NotUtf8 as error:
            raise ConfigError(f"configuration {path}: {error}") from None
        try:
            return cls(path, text, tomllib.loads(text))
        except tomllib.TOMLDecodeError as error:
            raise ConfigError(
                f"configuration {path} is not valid TOML: {error}{_hint(text, str(error))}"
            ) from None

    def where(self, loc: Loc) -> str:
        """The source of a value: file and line, or environment variable."""
        variables = ["KILOCAM_" + "__".join(map(str, loc[:many])).upper() for many in (2, 1)]
        if variable := next((each for each in variables if each in os.environ), ""):
            return f"environment variable {variable}"
        if self.path is None:
            return "configuration"
        line = line_of(self.text, loc)
        return f"configuration {self.path}" + (f", line {line}" if line else "")

    def explain(self, error: ValidationError, model: type[BaseModel]) -> ConfigError:
        """The error for the first value that `model` refuses."""
        first = error.errors(include_url=False, include_input=False)[0]
        subject, rest = self._subject(first["loc"])
        key = ".".join(map(str, rest))
        parts = [self.where(first["loc"]), subject, _explain_value(first, key, model)]
        return ConfigError(": ".join(filter(None, parts)))

    def _subject(self, loc: Loc) -> tuple[str, Loc]:
        """The camera or output that a value belongs to, and the rest of the value's path."""
        if len(loc) < 2 or not isinstance(loc[1], int):
            return "", loc
        table, number = str(loc[0]), loc[1]
        entries = self.values.get(table, [])
        entry = entries[number] if number < len(entries) else {}
        known = (entry.get("id") or entry.get("name")) if isinstance(entry, Mapping) else None
        return f"{table} {known!r}" if known else f"{table} number {number + 1}", loc[2:]


def _explain_value(error: ErrorDetails, key: str, model: type[BaseModel]) -> str:
    match error["type"]:
        case "extra_forbidden":
            *parents, last = error["loc"]
            known = _keys_at(model, parents)
            near = difflib.get_close_matches(str(last), known, n=1)
            there = f"known keys here: {', '.join(sorted(known))}"
            return f"unknown key {key!r}; {f'did you mean {near[0]!r}?' if near else there}"
        case "missing":
            return f"{key} is missing: add it"
        case "string_too_short" | "too_short":
            return f"{key} is empty: write something, or leave the key out"
    message = validator_message(error)
    message = message[:1].lower() + message[1:]
    return f"{key}: {message}" if key else message


def _keys_at(model: type[BaseModel], path: Sequence[int | str]) -> list[str]:
    for part in path:
        if isinstance(part, int):
            continue
        annotation = model.model_fields[part].annotation
        for candidate in (annotation, *getattr(annotation, "__args__", ())):
            if isinstance(candidate, type) and issubclass(candidate, BaseModel):
                model = candidate
    return list(model.model_fields)


def _hint(text: str, error: str) -> str:
    """Names a typographic quotation mark or space, as word processors and web pages insert them."""
    found = re.search(r"line (\d+)", error)
    line = text.split("\n")[int(found[1]) - 1] if found else ""
    sign = _TYPOGRAPHIC.search(line)
    if sign is None:
        return ""
    return f'; it contains a {name(sign[0]).lower()}: write " and ordinary spaces'


def line_of(text: str, loc: Loc) -> int | None:
    """The line of a value in a TOML file, or that of its table if the value is missing."""
    table: Loc = ()
    counts: dict[Loc, int] = {}
    best, line_found, quoted = 0, None, False
    for number, line in enumerate(text.split("\n"), 1):
        inside, quoted = quoted, quoted ^ bool((line.count('"""') + line.count("'''")) % 2)
        if inside:
            continue
        if header := _HEADER.match(line):
            table = _parts(header[2])
            if header[1]:
                counts[table] = counts.get(table, -1) + 1
                table = (*table, counts[table])
            here = table
        elif assignment := _ASSIGNMENT.match(line):
            here = (*table, *_parts(assignment[1]))
        else:
            continue
        if len(here) > best and here == loc[: len(here)]:
            best, line_found = len(here), number
    return line_found


def _parts(key: str) -> Loc:
    return tuple(part.strip("\"'") for part in re.findall(_KEY, key))
