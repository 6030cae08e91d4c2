"""Endpoints that add, change and remove outputs. No answer has a secret or a webhook's path."""

import asyncio
import socket
from contextlib import suppress
from typing import Annotated, Literal, get_args
from urllib.parse import urlsplit

from pydantic import Field, ValidationError

from kilocam.alerts.outputs import OutputStatusReader, check_outputs, cursor_name
from kilocam.alerts.outputs.output_config import RESTRICTABLE_KINDS
from kilocam.alerts.outputs.stored_outputs import StoredOutput, parquet_folder, shown_target
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.outputs.outputs import StreamOut, stream_out
from kilocam.core import ConfigError, format_duration
from kilocam.core.data_dir import DataDir
from kilocam.core.network.network_rule import AddressClosed
from kilocam.core.settings import StreamSettings
from kilocam.core.settings.outputs import SaslMechanism
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.core.units import DAY_US, SECOND_US
from kilocam.fleet import AddressCipher, Fleet, InvalidField, Keyring, Role, parse_duration_field
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.tenant_reach import NetworkGuard
from kilocam.fleet.errors import DecryptionFailed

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
    pictures: Annotated[bool, Field(description="Publish pictures; for `mqtt`.")] = False
    switches: Annotated[bool, Field(description="Accept commands; for `mqtt`.")] = False
    discovery_prefix: Annotated[
        str, Field(max_length=100, description="For `mqtt`. Empty: `homeassistant`.")
    ] = ""
    since: Literal["", "all", "now"] = ""
    every: Annotated[str | None, Field(max_length=30, description="For `parquet`.")] = None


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
    pictures: bool = False
    switches: bool = False
    discovery_prefix: str = ""
    every: str | None = None


class OutputList(ApiModel):
    """The outputs of a tenant."""

    items: list[OutputOut]
    next_cursor: None = None
    kinds: Annotated[list[str], Field(description="The kinds that the caller may add.")]


class OutputSettingEndpoints(EndpointSet):
    """The endpoints; `statuses` also has the outputs of the settings file."""

    def __init__(
        self,
        fleet: Fleet,
        keyring: Keyring,
        data: DataDir,
        statuses: OutputStatusReader,
        networks: NetworkGuard,
    ) -> None:
        self._fleet = fleet
        self._cipher = AddressCipher(keyring)
        self._data = data
        self._configured = statuses.configured
        self._networks = networks
        self._statuses = statuses

    @endpoint(
        name="list_outputs",
        summary="List outputs with their settings and their state.",
        method="GET",
        path="/v1/outputs",
        needs=Role.ADMIN,
    )
    async def list_all(self, caller: Caller, _given: Nothing) -> OutputList:
        """The outputs of the database and of the settings files."""
        states = {e.name: stream_out(e) for e in await self._statuses.statuses(caller.tenant)}
        items = {}
        for stream in self._configured:
            if stream.tenant == caller.tenant:
                status = states.pop(cursor_name(stream), None)
                item = OutputOut(name=stream.name, in_settings=True, status=status)
                items[item.name] = _with_settings(item, stream if caller.is_owner else None)
        for each in await self._fleet.documents.list(caller.tenant, StoredOutput):
            item = OutputOut(
                name=each.id, in_settings=False, status=states.pop(each.status_name, None)
            )
            items.setdefault(each.id, _with_settings(item, self._open(caller, each)))
        for name, status in states.items():
            items.setdefault(name, OutputOut(name=name, in_settings=True, status=status))
        return OutputList(items=[items[name] for name in sorted(items)], kinds=[*_kinds(caller)])

    @endpoint(
        name="add_output",
        summary="Add an output; it begins within seconds.",
        method="POST",
        path="/v1/outputs",
        needs=Role.ADMIN,
        status=204,
    )
    async def add(self, caller: Caller, given: SetOutput) -> Nothing:
        """Store a new output."""
        await self._fleet.ensure_tenant(caller.tenant, actor=caller.actor)
        for each in (await self.list_all(caller, Nothing())).items:
            is_gone = each.in_settings and each.status and each.status.state == "stopped"
            if each.name.removesuffix(".alerts") == given.name and not is_gone:
                raise InvalidField("name", "an output has this name already: choose another")
        stream = await self._checked(caller, given)
        output = StoredOutput(id=given.name, restricted=not caller.is_owner)
        await asyncio.to_thread(self._data.outputs_marker.touch)
        await self._fleet.documents.put(
            caller.tenant, output.with_settings(stream, self._cipher), replace=False
        )
        return Nothing()

    @endpoint(
        name="change_output",
        summary="Change an output; it continues where it was.",
        method="PUT",
        path="/v1/outputs/{name}",
        needs=Role.ADMIN,
        status=204,
    )
    async def change(self, caller: Caller, given: SetOutput) -> Nothing:
        """Replace the settings. A stored secret never goes to a new address."""
        self._refuse_configured(caller, given.name)
        output = await self._fleet.documents.get(caller.tenant, StoredOutput, given.name)
        if not given.url and (old := self._open(caller, output)) and old.kind == given.kind:
            secret = given.secret or (old.secret if given.user == old.user else "")
            given = given.model_copy(update={"url": old.url, "secret": secret})
        else:
            output = output.replace(restricted=not caller.is_owner)
        new = output.with_settings(await self._checked(caller, given), self._cipher)
        await self._fleet.documents.change(caller.tenant, StoredOutput, new.id, lambda _: new)
        return Nothing()

    @endpoint(
        name="remove_output",
        summary="Remove an output with its dead letters.",
        method="DELETE",
        path="/v1/outputs/{name}",
        needs=Role.ADMIN,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneOutput) -> Nothing:
        """Remove an output; its Parquet files stay."""
        self._refuse_configured(caller, given.name)
        output = await self._fleet.documents.get(caller.tenant, StoredOutput, given.name)
        await self._statuses.drop_dead_letters(caller.tenant, output)
        await self._fleet.documents.remove(caller.tenant, StoredOutput, output.id)
        return Nothing()

    def _open(self, caller: Caller, output: StoredOutput) -> StreamSettings | None:
        """The settings, unless their key is lost, or the owner has made them for a tenant."""
        if caller.is_owner or output.restricted:
            with suppress(DecryptionFailed):
                return output.settings(caller.tenant, self._cipher, self._data)
        return None

    def _refuse_configured(self, caller: Caller, name: str) -> None:
        if any((each.tenant, each.name) == (caller.tenant, name) for each in self._configured):
            raise InvalidField("name", f"output {name!r} is in the settings file: change it there")

    async def _checked(self, caller: Caller, given: SetOutput) -> StreamSettings:
        self._refuse_configured(caller, given.name)
        if given.kind not in _kinds(caller):
            raise InvalidField("kind", "only the operator of this installation can add this kind")
        stream = _parse(given, caller.tenant, self._data)
        if not caller.is_owner:  # only an early answer: each connection is judged again
            try:
                with suppress(socket.gaierror):
                    await self._networks.service_address(
                        caller.tenant, urlsplit(stream.url).hostname or ""
                    )
            except AddressClosed as error:
                raise InvalidField("url", str(error)) from None
        return stream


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
        text = first["msg"].removeprefix("Value error, ").replace("stream", "output", 1)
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
        mode="json",
        include=OutputOut.model_fields.keys() - {"name", "every"},
    )
    return item.model_copy(update={**shown, "target": shown_target(stream), "every": every})
