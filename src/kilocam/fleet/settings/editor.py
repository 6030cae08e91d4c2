"""Shows, tests and changes the settings of the web UI."""

import asyncio
import json
import os
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import aclosing, suppress
from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import Field

from kilocam.core import format_duration, parse_duration
from kilocam.core.child_process import start_process
from kilocam.core.settings import Settings
from kilocam.core.settings.forms import FormName, form_values, key_field
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet.errors import InvalidField
from kilocam.fleet.settings.stored_settings import StoredSettings, Values

_END_S = 5.0
_TRIAL_S = 900.0
"""Four questions to a language model on a CPU take minutes."""


class CheckOut(ApiModel):
    """A check of `kilocam doctor`."""

    name: str
    ok: bool
    text: str
    remedy: Annotated[str, Field(description="What to do if it has failed.")] = ""


@dataclass(frozen=True, slots=True)
class SettingsEditor:
    """The settings of one machine.

    Attributes:
        stored: those that the web UI has made.
        command: runs the checks; see `cli/settings_trial.py`.
        config_of: gives that process its settings.
    """

    stored: StoredSettings
    command: Sequence[str]
    config_of: Callable[[Settings], Mapping[str, object]]

    def shown(self) -> tuple[dict[str, Any], set[str]]:  # Any: JSON
        """The newest values as users write them, and the keys of secrets that are set. Blocks."""
        values = form_values(self.stored.newest())
        secrets = {key: values.pop(key) for key in [*values] if not key_field(key).repr}
        for key, value in values.items():
            if isinstance(value, str) and isinstance(key_field(key).default, int):
                values[key] = format_duration(parse_duration(value))
        paths = values["storage.path"] or str(self.stored.data.footage)
        values["storage.path"] = [paths] if isinstance(paths, str) else paths
        return values, {key for key, text in secrets.items() if text}

    async def change(self, changes: Values) -> None:
        """Put the changes on trial; raises `InvalidField` for those that cannot work."""
        async with aclosing(self.test("", changes)) as obstacles:
            async for each in obstacles:
                raise InvalidField(each.name, "; ".join(filter(None, (each.text, each.remedy))))
        await asyncio.to_thread(self.stored.change, changes)

    async def test(self, form: FormName | str, changes: Values) -> AsyncGenerator[CheckOut]:
        """The checks of a form with unsaved changes; without a form, the obstacles to them."""
        settings = await asyncio.to_thread(self.stored.preview, changes)
        config = await asyncio.to_thread(self.config_of, settings)
        keys = [key for key, value in changes.items() if value not in (None, "")]
        request = {"parent": os.getpid(), "config": config, "form": form, "keys": keys}
        process = await start_process(self.command)
        limit = asyncio.get_running_loop().call_later(_TRIAL_S, process.kill)
        try:
            process.stdin.write(json.dumps(request).encode())
            process.stdin.close()
            async for line in process.stdout:
                yield CheckOut.model_validate_json(line)
            if await process.wait():
                text, remedy = "the check has failed or took too long", "see the log"
                yield CheckOut(name=form, ok=False, text=text, remedy=remedy)
        finally:
            limit.cancel()
            process.kill()
            with suppress(TimeoutError):  # a disk that hangs may hold it
                async with asyncio.timeout(_END_S):
                    await process.wait()
