"""Endpoints on the settings and the log of this machine; only for its administrator."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from typing import Annotated, Any, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.llm import LlmError, llm_endpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings.forms import FieldSchema, FormName, field_schemas, form_values, key_field
from kilocam.core.types.api_model import ApiModel, Nothing, WholeList
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.settings.editor import CheckOut, SettingsEditor
from kilocam.fleet.settings.stored_settings import FixedBy

_PATH = "/v1/installation/settings"
_MIN_SECRET_LENGTH = 4
"""Hiding shorter ones would show what they are."""
_LEVELS = ("INFO", "WARNING", "ERROR", "CRITICAL")
_Keys = dict[str, Any]  # Any: JSON
_LIST_MODELS_S = 15.0


class InstallationSettings(ApiModel):
    """Sections and keys as in the settings file. Secrets are never sent back.

    A change names only its keys, and `null` restores the default.
    """

    llm: _Keys = Field(default={})
    mail: _Keys = Field(default={})
    rtsp: _Keys = Field(default={})
    storage: _Keys = Field(default={})
    analysis: _Keys = Field(default={})
    site: _Keys = Field(default={})
    http: _Keys = Field(default={})
    oidc: _Keys = Field(default={})
    backup: _Keys = Field(default={})

    def by_key(self) -> _Keys:
        """The values by keys such as `llm.model`."""
        return {f"{name}.{key}": value for name, keys in self for key, value in keys.items()}


class SettingField(FieldSchema):
    """A setting with its state."""

    value: Annotated[Any, Field(description="For a secret: whether it is set.")]
    fixed_by: Annotated[FixedBy | None, Field(description="Where it is set instead.")]


class SettingsForms(WholeList[SettingField]):
    """The fields of all forms, and the state of the last change."""

    is_applying: Annotated[bool, Field(description="Processes still restart for a change.")]
    undone: Annotated[str, Field(description="Why the last change was undone; else empty.")]
    is_shared: Annotated[bool, Field(description="Several machines: each has its own file.")]


class SettingsTrial(ApiModel):
    """A form, and changes that are not saved."""

    form: FormName
    changes: InstallationSettings = InstallationSettings()


class SettingsChecks(WholeList[CheckOut]):
    """The results; none if the form's subject is switched off."""


class LanguageModels(WholeList[str]):
    """The names that `llm.model` may have."""


class LogFilter(ApiModel):
    """Which lines to show."""

    level: Annotated[Literal["INFO", "WARNING", "ERROR"], Field(description="The lowest.")] = "INFO"
    text: Annotated[str, Field(max_length=200, description="In the process or the message.")] = ""
    limit: Annotated[int, Field(ge=1, le=2000)] = 200


class LogLine(ApiModel):
    """A line of the log, with its traceback."""

    time: str
    level: str
    process: str
    message: str


class LogLines(WholeList[LogLine]):
    """The newest lines of the answering machine, newest first."""


@dataclass(eq=False, repr=False)
class SettingsEndpoints(EndpointSet):
    """The endpoints. `read_log` blocks, and `redact` hides what looks like a secret."""

    editor: SettingsEditor
    read_log: Callable[[], Sequence[dict[str, str]]]
    redact: Callable[[str], str]

    @endpoint(
        name="get_settings",
        summary="Get the settings that the web UI can change, without secrets.",
        method="GET",
        path=_PATH,
        needs=Role.ADMIN,
        in_system=True,
    )
    async def get(self, caller: Caller, _given: Nothing) -> InstallationSettings:
        """With a change that is still being applied."""
        caller.need_installation("settings")
        values, _ = await asyncio.to_thread(self.editor.shown)
        sections: dict[str, _Keys] = {}
        for key, value in values.items():
            section, _, name = key.partition(".")
            sections.setdefault(section, {})[name] = value
        return InstallationSettings(**sections)

    @endpoint(
        name="change_settings",
        summary="Change settings; the processes that read them restart.",
        method="PATCH",
        path=_PATH,
        needs=Role.ADMIN,
        in_system=True,
        audits_itself=True,
    )
    async def change(self, caller: Caller, given: InstallationSettings) -> InstallationSettings:
        """The audit log gets the keys without their values."""
        caller.need_installation("settings")
        if self.editor.stored.settings.is_shared:
            text = "several machines share this installation: change the settings file of each"
            raise Problem(409, "conflict", text)
        if changes := given.by_key():
            await self.editor.change(changes)
            caller.audit("change_settings", detail=f'name="{", ".join(changes)}"')
        return await self.get(caller, Nothing())

    @endpoint(
        name="get_settings_forms",
        summary="Get the settings as fields of forms, and the state of the last change.",
        method="GET",
        path=f"{_PATH}/forms",
        needs=Role.ADMIN,
        in_system=True,
    )
    async def forms(self, caller: Caller, _given: Nothing) -> SettingsForms:
        """All forms."""
        caller.need_installation("settings")
        stored = self.editor.stored
        state = await asyncio.to_thread(stored.read)
        values, secrets = await asyncio.to_thread(self.editor.shown)
        return SettingsForms(
            items=[
                SettingField(
                    **dict(each),
                    value=values.get(each.key, each.key in secrets),
                    fixed_by=stored.fixed.get(each.key),
                )
                for each in await asyncio.to_thread(field_schemas)
            ],
            is_applying=state.on_trial is not None,
            undone=state.undone,
            is_shared=stored.settings.is_shared,
        )

    @endpoint(
        name="test_settings",
        summary="Run the checks of `kilocam doctor` for a form; that for mail sends a message.",
        method="POST",
        path=f"{_PATH}/test",
        needs=Role.ADMIN,
        in_system=True,
        stream=lambda self: self._test_stepwise,
    )
    async def test(self, caller: Caller, given: SettingsTrial) -> SettingsChecks:
        """Nothing is saved."""
        caller.need_installation("settings")
        async with aclosing(self.editor.test(given.form, given.changes.by_key())) as checks:
            return SettingsChecks(items=[each async for each in checks])

    async def _test_stepwise(
        self, caller: Caller, given: SettingsTrial
    ) -> AsyncGenerator[tuple[str, str]]:
        """Keepalives begin with the first event, and a language model may take minutes."""
        caller.need_installation("settings")
        await asyncio.to_thread(self.editor.stored.preview, given.changes.by_key())
        yield "step", "{}"
        yield "answer", (await self.test(caller, given)).model_dump_json()

    @endpoint(
        name="list_language_models",
        summary="List the models of a language model server, with unsaved settings.",
        method="POST",
        path=f"{_PATH}/language-models",
        needs=Role.ADMIN,
        in_system=True,
        repeats=True,
    )
    async def language_models(self, caller: Caller, given: InstallationSettings) -> LanguageModels:
        """No model need be chosen yet."""
        caller.need_installation("settings")
        stored = self.editor.stored
        any_model = {} if "llm.model" in stored.fixed else {"llm.model": "models"}
        llm = (await asyncio.to_thread(stored.preview, given.by_key() | any_model)).llm
        try:
            async with LanguageModel(llm_endpoint(llm), limit_s=_LIST_MODELS_S) as server:
                return LanguageModels(items=await server.list_models() if llm.base_url else [])
        except LlmError as error:
            raise InvalidField("llm.base_url", str(error)) from None

    @endpoint(
        name="get_log",
        summary="Get the newest lines of this machine's log, without secrets.",
        method="GET",
        path="/v1/installation/log",
        needs=Role.ADMIN,
        in_system=True,
    )
    async def log(self, caller: Caller, given: LogFilter) -> LogLines:
        """Requests are left out."""
        caller.need_installation("the lines of the log")
        return LogLines(items=await asyncio.to_thread(self._find_lines, given))

    def _find_lines(self, wanted: LogFilter) -> list[LogLine]:
        """Secrets go before the filter, or it would tell them letter by letter."""
        known = form_values(self.editor.stored.settings).items()
        secrets = [v for k, v in known if not key_field(k).repr and len(v) >= _MIN_SECRET_LENGTH]
        levels, found = _LEVELS[_LEVELS.index(wanted.level) :], []
        for each in (line for line in self.read_log() if line["level"] in levels):
            text = self.redact(f"{each['message']}\n{each.get('exception', '')}".strip())
            for secret in secrets:
                text = text.replace(secret, "***")
            if wanted.text.casefold() in f"{each['process']} {text}".casefold():
                fields = {name: each[name] for name in ("time", "level", "process")}
                found.append(LogLine(**fields, message=text))
            if len(found) == wanted.limit:
                break
        return found
