"""Reads Frigate's YAML or JSON, and remembers which keys were used. No error quotes a value."""

import json
import math
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain

import yaml

from kilocam.core import ConfigError
from kilocam.core.files import NotUtf8, decode_text

_MAX_VALUES = 1_000_000
_MAX_DEPTH, _MAX_ENTRIES = 50, 20_000
"""Of tables and lists. Frigate's settings are far below both."""
_Loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
"""The compiled one is ten times as fast."""
_Path = tuple[str, ...]
_SWITCHES = dict.fromkeys(("true", "yes", "on", "1"), True) | dict.fromkeys(
    ("false", "no", "off", "0"), False
)


@dataclass(frozen=True, slots=True)
class Setting:
    """A key of the file, which may be missing. A value of the wrong type raises `ConfigError`."""

    value: object
    path: _Path = ()
    default: Setting | None = None
    """The same key at the top of the file, from which a camera inherits."""
    used: dict[_Path, bool] = field(default_factory=dict)
    """Of the whole file. True: the value was used. False: something in it was looked up."""

    def __str__(self) -> str:
        return ".".join(self.path)

    def __getitem__(self, key: str) -> Setting:
        default = None if self.default is None else self.default[key]
        return Setting(self._children().get(key), (*self.path, key), default, self.used)

    @property
    def effective(self) -> Setting:
        """Itself, or its default if it has no value."""
        return self.default if self.value is None and self.default is not None else self

    def over(self, default: Setting) -> Setting:
        """The same key, inheriting from another one."""
        return replace(self, default=default)

    def items(self) -> dict[str, Setting]:
        """The entries of a table or a list."""
        inherited = self.default.items() if self.default is not None else {}
        return {key: self[key] for key in (*self._children(), *inherited)}

    def mark_used(self) -> None:
        """Take it off the list of `unused`."""
        self.used[self.path] = True
        if self.default is not None:
            self.default.mark_used()

    def texts(self) -> list[str]:
        """One value, or a list of them."""
        self.mark_used()
        value = self.effective.value
        values = value if isinstance(value, list) else [value]
        if any(isinstance(each, dict | list) for each in values):
            raise ConfigError(f"{self.effective} is no text: put it in quotation marks")
        return [str(each).strip() for each in values if each not in (None, "")]

    def text(self) -> str:
        """The value; that of a list has commas."""
        return ",".join(self.texts())

    def number(self, default: float = 0.0) -> float:
        """The value, which is not negative."""
        text = self.text()
        with suppress(ValueError):
            if 0 <= (number := float(text or default)) < math.inf:
                return number
        raise ConfigError(f"{self.effective} is no number from 0 on: correct it")

    def switch(self, *, default: bool) -> bool:
        """The value as true or false."""
        text = self.text().lower()
        if text and text not in _SWITCHES:
            raise ConfigError(f"{self.effective} is neither true nor false: correct it")
        return _SWITCHES.get(text, default)

    def unused(self) -> Iterator[_Path]:
        """The keys in it that nothing has used."""
        for key in self._children():
            each = Setting(self[key].value, (*self.path, key), used=self.used)
            if each.path not in self.used and each.value not in (None, "", [], {}):
                yield (key,)
            elif self.used.get(each.path) is False:
                yield from ((key, *rest) for rest in each.unused())

    def _children(self) -> dict[str, object]:
        if not isinstance(self.value, dict | list | None):
            raise ConfigError(f"{self} has a value in place of keys: check the indentation")
        self.used.setdefault(self.path, False)
        pairs = self.value.items() if isinstance(self.value, dict) else enumerate(self.value or ())
        return {str(key): value for key, value in pairs}


def read_settings(data: bytes) -> Setting:
    """The top of the file; raises `ConfigError` unless it has cameras."""
    try:
        content = _parse(decode_text(data))
    except NotUtf8 as error:
        raise ConfigError(str(error)) from None
    except (yaml.YAMLError, RecursionError) as error:  # its text quotes the line
        mark = getattr(error, "problem_mark", None)
        where = f"line {mark.line + 1} of the file" if mark else "the file"
        raise ConfigError(f"{where} is neither valid YAML nor JSON: correct it") from None
    cameras = content.get("cameras") if isinstance(content, dict) else None
    if not cameras or not isinstance(cameras, dict):
        raise ConfigError("the file has no section `cameras`: name Frigate's config.yml")
    return Setting(content)


def _parse(text: str) -> object:
    with suppress(ValueError):
        return json.loads(text)  # YAML forbids the tabs that JSON may have
    return parse_yaml(text)


def parse_yaml(text: str) -> object:
    """Tables, lists and texts; raises `yaml.YAMLError`, or `ConfigError` if there are too many."""
    _check_size(text)
    loader = _Loader(text)
    # All values stay text: a password `0123` is no number, and a camera `off` no switch.
    typed = (f"tag:yaml.org,2002:{each}" for each in ("bool", "int", "float", "timestamp"))
    as_text = dict.fromkeys(typed, yaml.SafeLoader.construct_yaml_str)
    loader.yaml_constructors = loader.yaml_constructors | as_text
    if (top := loader.get_single_node()) is None:
        return None
    if _count_values(top, {}) > _MAX_VALUES:
        raise ConfigError(f"the file's aliases expand to over {_MAX_VALUES} values: use fewer")
    return loader.construct_document(top)


def _check_size(text: str) -> None:
    """Before anything is built: the compiled loader would crash on deep nesting."""
    counts = [0]
    for event in yaml.parse(text, _Loader):
        counts[-1] += isinstance(event, yaml.NodeEvent)
        if isinstance(event, yaml.CollectionStartEvent):
            counts.append(0)
        elif isinstance(event, yaml.CollectionEndEvent):
            counts.pop()
        if len(counts) > _MAX_DEPTH or counts[-1] > _MAX_ENTRIES:
            raise ConfigError(
                "the file is nested too deeply, or has too long a list: name Frigate's config.yml"
            )


def _count_values(node: yaml.Node, known: dict[yaml.Node, int]) -> int:
    """With each alias expanded. Thirty lines of them can stand for billions of values."""
    if node not in known:
        parts = chain(*node.value) if isinstance(node, yaml.MappingNode) else node.value
        inner = () if isinstance(node, yaml.ScalarNode) else parts
        known[node] = 1 + sum(_count_values(each, known) for each in inner)
    return known[node]
