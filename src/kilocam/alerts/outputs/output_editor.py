"""Adds, changes and removes outputs. No answer has a secret or a webhook's path."""

import asyncio
import socket
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated, Literal, get_args
from urllib.parse import urlsplit

from pydantic import Field, ValidationError

from kilocam.alerts.outputs import (
    OutputState,
    OutputStatus,
    OutputStatusReader,
    check_outputs,
    cursor_name,
)
from kilocam.alerts.outputs.output_config import RESTRICTABLE_KINDS
from kilocam.alerts.outputs.stored_outputs import StoredOutput, parquet_folder, shown_target
from kilocam.core import (
    DAY_US,
    SECOND_US,
    ConfigError,
    format_duration,
    format_time,
    validator_message,
)
from kilocam.core.data_dir import DataDir
from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.settings import StreamSettings
from kilocam.core.settings.outputs import SaslMechanism
from kilocam.core.types.api_model import ApiModel, WholeList
from kilocam.fleet import AddressCipher, DecryptionFailed, Fleet, InvalidField, parse_duration_field
from kilocam.fleet.access import Caller
from kilocam.fleet.access.tenant_reach import NetworkGuard

_Kind = Literal["webhook", "mqtt", "kafka", "parquet"]
_Classes = Annotated[
    list[Annotated[str, Field(min_length=1, max_length=64)]],
    Field(max_length=100, description="Classes or groups of objects. Empty: all."),
]


class OneOutput(ApiModel):
    """An output."""

    name: Annotated[str, Field(max_length=80)]


class SetOutput(OneOutput):
    """The keys of a `[[stream]]`. Parquet files go to `outputs/NAME` in the data directory."""

    kind: _Kind
    url: Annotated[str, Field(max_length=2000, description="Empty in a change: it stays.")] = ""
    user: Annotated[str, Field(max_length=200)] = ""
    secret: Annotated[
        str, Field(max_length=2000, description="Empty in a change without `url`: it stays.")
    ] = ""
    sasl_mechanism: Annotated[SaslMechanism, Field(description="For `kafka`. Empty: `PLAIN`.")] = ""
    classes: _Classes = Field(default_factory=list)
    alerts: Annotated[bool, Field(description="Send only alerts; for `webhook`.")] = False
    unmasked: Annotated[bool, Field(description="Also send what masks and blurs hide.")] = False
    pictures: Annotated[bool, Field(description="Publish pictures; for `mqtt`.")] = False
    live: Annotated[bool, Field(description="Publish live pictures; for `mqtt`.")] = False
    switches: Annotated[bool, Field(description="Accept commands; for `mqtt`.")] = False
    discovery_prefix: Annotated[
        str, Field(max_length=100, description="For `mqtt`. Empty: `homeassistant`.")
    ] = ""
    since: Literal["", "all", "now"] = ""
    every: Annotated[str | None, Field(max_length=30, description="For `parquet`.")] = None


class StreamOut(ApiModel):
    """An output, even if it is no longer in the settings."""

    name: str
    delivered: Annotated[
        int, Field(description="Messages that the receiver acknowledged, since the output exists.")
    ]
    dead_letters: Annotated[
        int, Field(description="Messages that the receiver refused, since the output exists.")
    ]
    stored_dead_letters: Annotated[int, Field(description="Those that can be sent again.")]
    updated: Annotated[
        str, Field(description="Time of its last progress; before that, since when it is known.")
    ]
    state: Annotated[
        OutputState,
        Field(
            description="`ok`; `idle`: there was nothing to send yet; `failing`: see `last_error`; "
            "`stopped`: no machine sends it, which needs the role `streams` and this `[[stream]]`."
        ),
    ]
    last_delivered: Annotated[
        str | None, Field(description="Time of the last acknowledged message.")
    ]
    last_error: Annotated[str, Field(description="It stays when the output works again.")]
    last_error_at: str | None


class OutputOut(ApiModel):
    """An output without its secrets."""

    name: str
    in_settings: Annotated[bool, Field(description="It is, or was, in a settings file.")]
    status: StreamOut | None
    kind: Annotated[_Kind | None, Field(description="`null`: unknown on this machine.")] = None
    target: Annotated[str, Field(description="The receiver; of a webhook only the host.")] = ""
    user: str = ""
    sasl_mechanism: SaslMechanism = ""
    classes: _Classes = Field(default_factory=list)
    alerts: bool = False
    unmasked: bool = False
    pictures: bool = False
    live: bool = False
    switches: bool = False
    discovery_prefix: str = ""
    every: str | None = None


class OutputList(WholeList[OutputOut]):
    """The outputs of a tenant."""

    kinds: Annotated[list[str], Field(description="The kinds that the caller may add.")]


@dataclass(frozen=True, slots=True)
class OutputEditor:
    """Lists, adds, changes and removes a tenant's outputs for a caller.

    `statuses` also knows the outputs of the settings file.
    """

    fleet: Fleet
    cipher: AddressCipher
    data: DataDir
    statuses: OutputStatusReader
    networks: NetworkGuard

    async def list_all(self, caller: Caller) -> OutputList:
        """The outputs of the database and of the settings files."""
        states = {e.name: stream_out(e) for e in await self.statuses.statuses(caller.tenant)}
        items = {}
        for stream in self.statuses.configured:
            if stream.tenant == caller.tenant:
                status = states.pop(cursor_name(stream), None)
                item = OutputOut(name=stream.name, in_settings=True, status=status)
                items[item.name] = _with_settings(item, stream if caller.is_owner else None)
        for each in await self.fleet.documents.list(caller.tenant, StoredOutput):
            item = OutputOut(
                name=each.id, in_settings=False, status=states.pop(each.status_name, None)
            )
            items.setdefault(each.id, _with_settings(item, self._open(caller, each)))
        for name, status in states.items():
            items.setdefault(name, OutputOut(name=name, in_settings=True, status=status))
        return OutputList(items=[items[name] for name in sorted(items)], kinds=[*_kinds(caller)])

    async def add(self, caller: Caller, given: SetOutput) -> None:
        """Store a new output."""
        await self.fleet.ensure_tenant(caller.tenant, actor=caller.actor)
        for each in (await self.list_all(caller)).items:
            is_gone = each.in_settings and each.status and each.status.state == "stopped"
            if each.name.removesuffix(".alerts") == given.name and not is_gone:
                raise InvalidField("name", "an output has this name already: choose another")
        stream = await self._checked(caller, given)
        output = StoredOutput(id=given.name, restricted=not caller.is_owner)
        await asyncio.to_thread(self.data.outputs_marker.touch)
        await self.fleet.documents.put(
            caller.tenant, output.with_settings(stream, self.cipher), replace=False
        )

    async def change(self, caller: Caller, given: SetOutput) -> None:
        """Replace the settings. A stored secret never goes to a new address."""
        self._refuse_configured(caller, given.name)
        output = await self.fleet.documents.get(caller.tenant, StoredOutput, given.name)
        if not given.url and (old := self._open(caller, output)) and old.kind == given.kind:
            secret = given.secret or (old.secret if given.user == old.user else "")
            given = given.model_copy(update={"url": old.url, "secret": secret})
        else:
            output = output.replace(restricted=not caller.is_owner)
        new = output.with_settings(await self._checked(caller, given), self.cipher)
        await self.fleet.documents.change(caller.tenant, StoredOutput, new.id, lambda _: new)

    async def remove(self, caller: Caller, given: OneOutput) -> None:
        """Remove an output; its Parquet files stay."""
        self._refuse_configured(caller, given.name)
        output = await self.fleet.documents.get(caller.tenant, StoredOutput, given.name)
        await self.statuses.drop_dead_letters(caller.tenant, output)
        await self.fleet.documents.remove(caller.tenant, StoredOutput, output.id)

    def _open(self, caller: Caller, output: StoredOutput) -> StreamSettings | None:
        """Decrypt an output's settings; None if the key is lost, or the caller may not see them.

        Another tenant may not see those that the installation's owner has made for it.
        """
        if caller.is_owner or output.restricted:
            with suppress(DecryptionFailed):
                return output.settings(caller.tenant, self.cipher, self.data)
        return None

    def _refuse_configured(self, caller: Caller, name: str) -> None:
        if any(
            (each.tenant, each.name) == (caller.tenant, name) for each in self.statuses.configured
        ):
            raise InvalidField("name", f"output {name!r} is in the settings file: change it there")

    async def _checked(self, caller: Caller, given: SetOutput) -> StreamSettings:
        self._refuse_configured(caller, given.name)
        if given.kind not in _kinds(caller):
            raise InvalidField("kind", "only the operator of this installation can add this kind")
        stream = _parse(given, caller.tenant, self.data)
        if not caller.is_owner:  # only an early answer: each connection is judged again
            try:
                with suppress(socket.gaierror):
                    await self.networks.service_address(
                        caller.tenant, urlsplit(stream.url).hostname or ""
                    )
            except AddressClosed as error:
                raise InvalidField("url", str(error)) from None
        return stream


def stream_out(status: OutputStatus) -> StreamOut:
    """A status as the API gives it."""
    return StreamOut(
        name=status.name,
        delivered=status.delivered,
        dead_letters=status.letters,
        stored_dead_letters=status.stored_letters,
        updated=format_time(status.updated_us),
        state=status.state,
        last_delivered=None if status.delivered_us is None else format_time(status.delivered_us),
        last_error=status.last_error,
        last_error_at=None if status.failed_us is None else format_time(status.failed_us),
    )


def _kinds(caller: Caller) -> tuple[str, ...]:
    return get_args(_Kind) if caller.is_owner else RESTRICTABLE_KINDS


def _parse(given: SetOutput, tenant: str, data: DataDir) -> StreamSettings:
    """Apply the checks of the settings file; their texts name the key."""
    if given.every and not SECOND_US <= parse_duration_field("every", given.every) <= DAY_US:
        raise InvalidField("every", "write a time from 1s to 1d")
    path = parquet_folder(data, given.name) if given.kind == "parquet" else ""
    try:
        stream = StreamSettings(**given.model_dump(), tenant=tenant, path=path)
        check_outputs([stream])
    except ValidationError as error:
        first = error.errors(include_input=False)[0]
        text = validator_message(first).replace("stream", "output", 1)
        words = [*map(str, first["loc"]), *text.split()]
    except ConfigError as error:
        text = str(error).removeprefix(f"stream {given.name!r}: ").replace("stream", "output", 1)
        words = text.split()
    else:
        return stream
    raise InvalidField(next((e for e in words if e in SetOutput.model_fields), "kind"), text)


def _with_settings(item: OutputOut, stream: StreamSettings | None) -> OutputOut:
    if stream is None:
        return item
    every = format_duration(stream.every) if stream.every else None
    shown = stream.model_dump(
        mode="json", include=OutputOut.model_fields.keys() - {"name", "every"}
    )
    return item.model_copy(update={**shown, "target": shown_target(stream), "every": every})
