"""The catalogue of typed endpoints, which REST and MCP serve.

An endpoint declares its input, its output and the role that it needs. REST and MCP only translate
their protocol, so limits and errors are the same for both.
"""

from collections.abc import (
    AsyncGenerator,
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import nullcontext
from dataclasses import dataclass, replace
from typing import Annotated, Any, get_type_hints

from pydantic import BaseModel, Field
from pydantic.fields import FieldInfo
from pydantic_core import to_json

from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel
from kilocam.events.visibility.audience import for_caller
from kilocam.fleet import Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach, sees_unmasked
from kilocam.sites.forwarding.dispatcher import Dispatcher, Runs

MAX_BODY_BYTES = 1 << 20
"""Enough for JSON; endpoints that accept media have their own limit."""
REGION_FIELD = FieldInfo(
    annotation=str,
    default="",
    description="Only the cameras of this site or region; `_central`: those recorded here.",
)
_AUDITED_VALUES = frozenset({
    "id", "name", "role", "grants", "enabled", "cameras", "groups", "keep", "clip", "link",
    "expires_in", "query", "question", "mode", "masked", "dry_run", "version", "classes",
    "camera", "group", "keep_events", "keep_key_frames", "before_event", "after_event", "network",
    "preset", "plates", "routes", "title", "timezone", "seen", "max_bytes", "site",
    "event_id", "right_class", "dismissed",
    "accept_notice", "viewers_see_names", "outputs_get_names", "box_id", "state", "file_name",
    "unmasked",
})  # fmt: skip
"""Fields whose values the audit log shows. Others may be secret, so it only names them."""
_AUDITED_AT_REGIONS = frozenset({"query", "question"})
"""A plate or a name in them may be one that must stay in its region."""
_NAMED_AT_REGIONS = ("/v1/cases", "/v1/operations")
"""For the same reason, these objects of a region appear by their id."""


NarrowToRegion = Callable[[Caller, str], Awaitable[Caller]]


class RegionalAnswer(ApiModel):
    """An answer to which regions contribute."""

    silent_regions: Annotated[
        Sequence[str],
        Field(description="Regions that did not answer. What happened there is unknown."),
    ] = ()


async def close_body(body: AsyncIterable[object]) -> None:
    """Release the source of a body, also if the body was not read to its end."""
    close = getattr(body, "aclose", None)
    if close is not None:
        await close()


Body = Callable[[], Awaitable[bytes]]
"""Reads the body of a request, when the endpoint needs it."""
BodyStream = Callable[[], tuple[int, AsyncIterator[bytes]]]
"""Gives the size of a large body, and its bytes as they arrive."""


@dataclass(frozen=True, kw_only=True)
class _Terms:
    """What an endpoint says about itself. `Any`: its output.

    Attributes:
        name: Such as `list_cameras`; the id in REST and MCP.
        summary: One line for people and language models.
        method, path: For REST; `{id}` in the path is a field of the input.
        needs: The lowest role that may call it.
        reach: For which cameras the caller needs it.
        runs: Which server answers if a site is concerned.
        takes_region: REST narrows it to one site with `?region=`.
        status: HTTP status of success.
        media_type: The media type of a `BinaryAnswer`.
        in_system: Whether it also works in the tenant `SYSTEM`.
        tool: Whether MCP offers it to language models.
        writes: The tool adds something; a repeated call adds nothing. Other tools only read.
        repeats: Clients call it all the time, so the audit log notes it once in ten minutes.
        audits_itself: It stores its entry of the audit log in the transaction of its change.
        needs_body: False if REST also takes a request without a body.
        in_header: Fields of the input that REST takes as headers, by their alias.
        accepts: Media types of the request body if it is not JSON. The input's field `body` reads
            it; all other fields are in the query.
        body_bytes: The largest size of such a body.
        streams_body: The field `body` is a `BodyStream`, and the endpoint limits its size.
        location: The header `Location` of the created object.
        subject: The name of what the input only identifies, for the audit log.
        gives_status: Another type of output, the state of operations, with its own media type.
    """

    name: str
    summary: str
    method: str
    path: str
    needs: Role
    reach: Reach = Reach.TENANT
    runs: Runs = "here"
    takes_region: bool = False
    status: int = 200
    media_type: str = "application/json"
    in_system: bool = False
    tool: bool = False
    writes: bool = False
    repeats: bool = False
    audits_itself: bool = False
    needs_body: bool = True
    in_header: tuple[str, ...] = ()
    accepts: tuple[str, ...] = ()
    body_bytes: int = MAX_BODY_BYTES
    streams_body: bool = False
    location: Callable[[Any], str] | None = None
    subject: Callable[[Any], str] | None = None
    gives_status: type[BaseModel] | None = None


@dataclass(frozen=True, kw_only=True)
class Endpoint[In: BaseModel, Out](
    _Terms,
):
    """An endpoint of the API.

    Attributes:
        takes, gives: Types of input and output; `BinaryAnswer` if the output is not JSON.
        call: The function.
        stream: Like `call`, as server-sent events for slow endpoints: pairs of a name and JSON,
            with the answer last. It is cancelled if the client disconnects.
        begin: In place of `call` for `Prefer: respond-async`; see `LongCalls.starter`.
    """

    takes: type[In]
    gives: type[Out]
    call: Callable[[Caller, In], Awaitable[Out]]
    stream: Callable[[Caller, In], AsyncGenerator[tuple[str, str]]] | None = None
    begin: Callable[[Caller, In], Awaitable[BaseModel]] | None = None

    def authorise(self, caller: Caller, given: Mapping[str, object]) -> Caller:
        """The caller with its role for this input; raises if it may not call the endpoint."""
        if self.reach is Reach.CAMERA:
            caller = caller.for_camera(str(given.get("id")))
        caller.need(self.needs, self.name, in_system=self.in_system, reach=self.reach)
        return caller

    async def run(self, caller: Caller, given: In) -> Out:
        """Call it for an authorised caller, with its masks, and note a success in the audit log."""
        with nullcontext() if sees_unmasked(caller) else for_caller(caller):
            result = await self.call(caller, given)
        subject = self.subject(result) if self.subject else ""
        self.audit(caller, given, getattr(result, "name", ""), subject)
        if caller.silent_regions and isinstance(result, RegionalAnswer):
            return result.model_copy(update={"silent_regions": sorted(caller.silent_regions)})
        return result

    def audit(self, caller: Caller, given: In, title: str = "", subject: str = "") -> None:
        """Note changes, searches, pictures and files, but neither lists nor reports of sites.

        `title` is the name of the changed object, whose id may tell a reader nothing.
        """
        if self.audits_itself:
            return
        reads = self.method == "GET"
        if self.needs is Role.SITE or (reads and self.gives is not BinaryAnswer):
            return
        values = {name: value for name, value in given if name in given.model_fields_set}
        camera = str(values.pop("id")) if self.reach is Reach.CAMERA else ""
        if caller.asked_regions and self.path.startswith(_NAMED_AT_REGIONS):
            values["name"] = values.get("id") or f"{min(caller.asked_regions)}.…"
            title = subject = ""
        if title and title != values.get("id"):
            values["name"] = title
        parts = [f"subject={to_json(subject).decode()}"] if subject else []
        shown = _AUDITED_VALUES - _AUDITED_AT_REGIONS if caller.asked_regions else _AUDITED_VALUES
        for name, value in values.items():
            if name in {"start", "end"} and isinstance(value, int):
                parts.append(f"{name}={format_time(value)}")
            elif name in shown:
                parts.append(f"{name}={to_json(value).decode()}")
            elif name == "password":
                parts += ["password=true"] if value else []
            elif not reads:
                parts.append(name)
        repeats = reads or (self.tool and not self.writes) or self.repeats
        caller.audit(self.name, camera, " ".join(parts), repeats=repeats)


class Catalogue:
    """All endpoints, by name. Without a dispatcher, each runs here."""

    def __init__(self, dispatcher: Dispatcher | None = None) -> None:
        self._dispatcher = dispatcher
        self._endpoints: dict[str, Endpoint[BaseModel, object]] = {}

    def add(self, endpoint: Endpoint[Any, Any]) -> None:
        """Add an endpoint, whose name must be new. `Any`: its types are erased here."""
        if endpoint.name in self._endpoints:
            raise ValueError(f"endpoint {endpoint.name} is in the catalogue already")
        if self._dispatcher:
            endpoint = replace(endpoint, **self._dispatcher.route(endpoint, endpoint.runs))
        self._endpoints[endpoint.name] = endpoint

    def __getitem__(self, name: str) -> Endpoint[BaseModel, object]:
        return self._endpoints[name]

    def __iter__(self) -> Iterator[Endpoint[BaseModel, object]]:
        return iter(self._endpoints.values())


@dataclass(frozen=True, kw_only=True)
class _Declaration(_Terms):
    """Declares a method of an `EndpointSet` as the `call` of an `Endpoint`.

    `takes` and `gives` default to the method's types. `begin` and `stream` get the method's object,
    and return the function. `Any` is that object, which a decorator does not know.
    """

    takes: type[BaseModel] | None = None
    gives: type | None = None
    stream: Callable[[Any], Callable[..., AsyncGenerator[tuple[str, str]]]] | None = None
    begin: Callable[[Any], Callable[..., Awaitable[BaseModel]] | None] | None = None

    def __call__[Method: Callable[[Any, Caller, Any], Awaitable[object]]](
        self, method: Method
    ) -> Method:
        fields = {name: value for name, value in vars(self).items() if value is not None}
        vars(method).setdefault("declarations", []).insert(0, fields)
        return method


endpoint = _Declaration


class EndpointSet:
    """Endpoints of one subject. Routes and clients have them in the order of their methods."""

    @classmethod
    def declared(cls) -> Iterator[Endpoint[Any, Any]]:
        """The endpoints for routes and documents. Their functions still lack the object."""
        for kind in reversed(cls.__mro__):
            for method in vars(kind).values():
                for fields in getattr(method, "declarations", ()):
                    _caller, takes, gives = get_type_hints(method).values()
                    yield Endpoint(call=method, **{"takes": takes, "gives": gives, **fields})

    def register(self, catalogue: Catalogue) -> None:
        """Add the declared endpoints to the catalogue, with the methods of this object."""
        for each in self.declared():
            bound = {name: f(self) for name in ("begin", "stream") if (f := getattr(each, name))}
            catalogue.add(replace(each, call=getattr(self, each.call.__name__), **bound))
