"""`settings.json`, which holds the settings that were made in the web UI.

It is a file, so recording starts with them while the database is down. A change is on trial until
the supervisor has restarted the processes that read it; until then, the file has both sets of
values.
"""

import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal
from urllib.parse import urlsplit

from pydantic import BaseModel, ValidationError

from kilocam.core import ConfigError, validator_message
from kilocam.core.data_dir import DataDir
from kilocam.core.files import file_lock, write_atomic
from kilocam.core.settings import Settings
from kilocam.core.settings.forms import FORM_SECTIONS, form_keys, form_values, key_field
from kilocam.fleet.errors import DecryptionFailed, InvalidField
from kilocam.fleet.keys.address_cipher import AddressCipher

Values = Mapping[str, Any]
"""JSON values by keys such as `llm.model`."""
FixedBy = Literal["file", "environment"]
_FOLDERS = "storage.path"
_RECEIVERS = {
    "llm.api_key": ("llm.base_url", "llm.proxy"),
    "mail.secret": ("mail.host",),
    "oidc.client_secret": ("oidc.issuer",),
}
"""Whoever could change these and keep the secret could read it at a server of their own."""


class SealedValues(BaseModel):
    """Values as they are stored; `Any` is JSON."""

    values: dict[str, Any] = {}
    secrets: dict[str, str] = {}


class SettingsState(BaseModel):
    """The content of the file."""

    version: Literal[1] = 1
    accepted: SealedValues = SealedValues()
    on_trial: SealedValues | None = None
    undone: str = ""
    """Why the last change was undone."""


def find_fixed_keys(settings: Settings) -> dict[str, FixedBy]:
    """The keys that the settings file or the environment has set in `settings`."""
    variables = {name.upper() for name in os.environ}
    return {
        key: "environment"
        if {f"KILOCAM_{each}".upper() for each in (key.replace(".", "__"), key.split(".")[0])}
        & variables
        else "file"
        for key in form_values(settings, only_set=True)
    }


@dataclass(frozen=True, slots=True)
class StoredSettings:
    """Reads and changes the file; all methods block.

    Attributes:
        data: the data directory.
        settings: any settings with the values of the settings file and the environment.
        fixed: the keys that those have set.
        cipher: for secrets; None while there is no key file.
    """

    data: DataDir
    settings: Settings
    fixed: Mapping[str, FixedBy]
    cipher: Callable[[], AddressCipher | None]

    def read(self) -> SettingsState:
        """Raises `ConfigError` if the file cannot be used."""
        try:
            return SettingsState.model_validate_json(self.data.settings.read_bytes())
        except FileNotFoundError, NotADirectoryError:
            return SettingsState()
        except (OSError, ValueError) as error:
            cause = getattr(error, "strerror", "it is damaged, or a newer Kilocam wrote it")
            raise ConfigError(
                f"{self.data.settings} cannot be read: {cause}; restore it, or delete it"
            ) from None

    def usable(self, sealed: SealedValues) -> tuple[Settings, list[str]]:
        """The settings without the sections that are not valid any more, and the causes."""
        values, problems = self._usable_values(sealed)
        return self._merge(values), problems

    def newest(self) -> Settings:
        """The settings with a change that is still on trial."""
        state = self.read()
        return self.usable(state.on_trial or state.accepted)[0]

    def preview(self, changes: Values) -> Settings:
        """The settings after `changes`, in which None stands for the default.

        Raises:
            InvalidField: a key may not be changed, or its value is wrong.
        """
        return self._merge(self._changed(self.read(), changes))

    def change(self, changes: Values) -> None:
        """Put `changes` on trial; raises like `preview`."""
        with file_lock(self._lock):
            state = self.read()
            values = self._changed(state, changes)
            self._merge(values)
            self._write(SettingsState(accepted=state.accepted, on_trial=self._seal(values)))

    def end_trial(self, tried: SealedValues, failure: str) -> None:
        """Accept or undo a change. One that came meanwhile gets its own trial."""
        with file_lock(self._lock):
            state = self.read()
            later = None if state.on_trial == tried else state.on_trial
            accepted = state.accepted if failure else tried
            self._write(SettingsState(accepted=accepted, on_trial=later, undone=failure))

    @property
    def _lock(self) -> Path:
        return self.data.settings.with_suffix(".lock")

    def _write(self, state: SettingsState) -> None:
        write_atomic(self.data.settings, state.model_dump_json(indent=1))

    def _usable_values(self, sealed: SealedValues) -> tuple[Values, list[str]]:
        values, problems = self._unseal(sealed), []
        if lost := (sealed.secrets.keys() & form_keys().keys()) - {*values, *self.fixed}:
            problems.append(f"the key file cannot decrypt {', '.join(sorted(lost))}")
        for name in FORM_SECTIONS:
            try:
                self._merge_section(name, values)
            except InvalidField as error:
                problems.append(str(error))
                values = {k: v for k, v in values.items() if not k.startswith(f"{name}.")}
        return values, problems

    def _changed(self, state: SettingsState, changes: Values) -> dict[str, Any]:
        for key in changes:
            if key not in form_keys():
                raise InvalidField(key, f"{key[:80]!r} is none of the settings of the web UI")
            if key in self.fixed:
                place = "settings file" if self.fixed[key] == "file" else "environment"
                raise InvalidField(key, f"{key} is set in the {place}: change it there")
        before, _ = self._usable_values(state.on_trial or state.accepted)
        for secret, keys in _RECEIVERS.items():
            hosts = [(_host(before.get(key)), _host(changes.get(key))) for key in keys]
            if before.get(secret) and secret not in changes and any(b and a != b for a, b in hosts):
                raise InvalidField(secret, f"{secret} is for another server: enter it again")
        return {key: each for key, each in {**before, **changes}.items() if each is not None}

    def _merge(self, values: Values) -> Settings:
        sections = {name: self._merge_section(name, values) for name in FORM_SECTIONS}
        return self.settings.model_copy(update=sections)

    def _merge_section(self, name: str, values: Values) -> BaseModel:
        section: BaseModel = getattr(self.settings, name)
        prefix, dumped = f"{name}.", section.model_dump(mode="json", exclude_unset=True)
        changeable = form_keys().keys() - self.fixed.keys()
        given = {k.removeprefix(prefix): v for k, v in values.items() if k.startswith(prefix)}
        given |= {k: v for k, v in dumped.items() if prefix + k not in changeable}
        try:
            return section.model_validate(given)
        except ValidationError as error:
            first = error.errors(include_url=False, include_input=False)[0]
            key = ".".join(map(str, (name, *first["loc"][:1])))
            raise InvalidField(key, f"{key}: {validator_message(first)}") from None

    def _seal(self, values: dict[str, Any]) -> SealedValues:
        cipher, secrets = self.cipher(), [key for key in values if not key_field(key).repr]
        assert cipher is not None, "the API has opened the key file"
        sealed = {key: cipher.seal(text, key) for key in secrets if (text := values.pop(key))}
        if isinstance(paths := values.get(_FOLDERS), list):
            # The usual folder moves with the data directory, as after a restore.
            values[_FOLDERS] = ["" if Path(each) == self.data.footage else each for each in paths]
        return SealedValues(values=values, secrets=sealed)

    def _unseal(self, sealed: SealedValues) -> dict[str, Any]:
        values = dict(sealed.values)
        for key, text in sealed.secrets.items():
            with suppress(DecryptionFailed):
                values[key] = (cipher := self.cipher()) and cipher.unseal(text, key)
        if isinstance(paths := values.get(_FOLDERS), list):
            values[_FOLDERS] = [each or str(self.data.footage) for each in paths]
        return {k: v for k, v in values.items() if k in form_keys() and v is not None}


def _host(address: object) -> str:
    with suppress(ValueError):
        return urlsplit(str(address or "")).netloc or str(address or "")
    return str(address)
