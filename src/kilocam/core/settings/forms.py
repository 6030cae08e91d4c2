"""The settings that the web UI may change, and the processes that read them.

A key is written as `section.key`. Its field comes from the schema, so a new key of a section below
needs no further code.
"""

import ast
import inspect
from fnmatch import fnmatchcase
from functools import cache
from itertools import pairwise
from typing import Annotated, Any, Literal

from pydantic import BaseModel, Field
from pydantic.fields import FieldInfo

from kilocam.core.settings.loading import Settings
from kilocam.core.types.api_model import ApiModel

FormName = Literal[
    "llm", "mail", "restream", "folders", "store", "speech", "detector", "address", "oidc", "backup"
]
FieldKind = Literal["text", "secret", "number", "switch", "list", "table"]
_PATTERNS: dict[str, FormName] = {
    "llm.*": "llm",
    "mail.*": "mail",
    "rtsp.*": "restream",
    "storage.path": "folders",
    "storage.encrypt": "folders",
    "storage.co*": "store",
    "analysis.speech_*": "speech",
    "site.language": "speech",
    "analysis.*": "detector",
    "http.public_url": "address",
    "http.trusted_proxies": "address",
    "oidc.*": "oidc",
    "backup.*": "backup",
}
"""The first match counts. Addresses and certificates of the web UI are missing on purpose: a wrong
one would lock the administrator out."""
FORM_SECTIONS = tuple(dict.fromkeys(each.partition(".")[0] for each in _PATTERNS))
_READERS = {
    "llm": {"api"},
    "oidc": {"api"},
    "mail": {"api", "control"},
    "rtsp": {"api", "restream"},
    "http": {"api", "control", "restream"},
    "analysis": {"api", "analyst"},
    "backup": set(),  # the supervisor reads it again by itself
}
"""The roles that read a section. All roles read the other sections."""
_KINDS: dict[str, FieldKind] = {
    "array": "list",
    "object": "table",
    "boolean": "switch",
    "string": "text",
}


class FieldSchema(ApiModel):
    """A setting, as a form needs it."""

    key: Annotated[str, Field(description="Such as `llm.model`.")]
    form: FormName
    kind: FieldKind
    description: str
    choices: Annotated[list[str], Field(description="The permitted values; empty: any.")]


def section_model(name: str) -> type[BaseModel]:
    """The class of a section."""
    return type(Settings.model_fields[name].default)


@cache
def form_keys() -> dict[str, FormName]:
    """The keys that the web UI may change, with their forms."""
    keys = (f"{name}.{key}" for name in FORM_SECTIONS for key in section_model(name).model_fields)
    return {
        key: forms[0]
        for key in keys
        if (forms := [form for pattern, form in _PATTERNS.items() if fnmatchcase(key, pattern)])
    }


def key_field(key: str) -> FieldInfo:
    """The declaration of a key; that of a secret has `repr=False`."""
    section, _, name = key.partition(".")
    return section_model(section).model_fields[name]


def form_values(settings: Settings, *, only_set: bool = False) -> dict[str, Any]:  # Any: JSON
    """The values of `form_keys`, with their secrets."""
    dumped = settings.model_dump(mode="json", include={*FORM_SECTIONS}, exclude_unset=only_set)
    flat = {f"{name}.{key}": value for name, keys in dumped.items() for key, value in keys.items()}
    return {key: flat[key] for key in form_keys() if key in flat}


def values_read_by(role: str, settings: Settings) -> dict[str, object]:
    """The process of a role must restart when one of these changes."""
    if role == "recorder":
        storage = settings.storage
        return {"encrypt": storage.encrypt, "cold": bool(storage.cold)}
    values = form_values(settings).items()
    return {k: v for k, v in values if role in _READERS.get(k.partition(".")[0], {role})}


@cache
def key_descriptions(model: type[BaseModel]) -> dict[str, str]:
    """The texts below the keys in the source. Pydantic would read them at each import."""
    body = ast.parse(inspect.getsource(model)).body[0]
    return {
        ast.unparse(field.target): " ".join(ast.literal_eval(note.value).split())
        for field, note in pairwise(body.body if isinstance(body, ast.ClassDef) else ())
        if isinstance(field, ast.AnnAssign) and isinstance(note, ast.Expr)
    }


@cache
def field_schemas() -> list[FieldSchema]:
    """The fields of all forms; reads source files."""
    found, defaults = [], form_values(Settings.model_construct())
    schemas = {name: section_model(name).model_json_schema() for name in FORM_SECTIONS}
    for key, form in form_keys().items():
        section, _, name = key.partition(".")
        schema = schemas[section]["properties"][name]
        types = {each.get("type") for each in schema.get("anyOf", [schema])}
        if isinstance(defaults[key], str):
            types.add("string")  # a duration is a number only inside
        kind: FieldKind = next((_KINDS[each] for each in _KINDS if each in types), "number")
        found.append(
            FieldSchema(
                key=key,
                form=form,
                kind=kind if key_field(key).repr else "secret",
                description=key_descriptions(section_model(section))[name],
                choices=schema.get("enum", []),
            )
        )
    return found
