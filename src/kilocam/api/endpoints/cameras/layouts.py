"""Saved layouts: a choice of cameras in an order, or placed on a site plan."""

import asyncio
import base64
import io
import struct
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import Body, EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, ChosenId, Nothing, WholeList
from kilocam.fleet import DisplayName, Document, DocumentStore, InvalidField, Role, missing_document
from kilocam.fleet.access import BinaryAnswer, Caller, Reach

_SIGNATURES = {"image/png": b"\x89PNG\r\n\x1a\n", "image/jpeg": b"\xff\xd8\xff"}
_PNG_SIZE = struct.Struct(">16xII")
"""The first chunk begins with width and height (PNG section 11.2.1)."""
_MAX_PLAN_PIXELS = 25_000_000
"""Each browser that shows the plan decodes it, also that of a wall screen."""
_Fraction = Annotated[float, Field(ge=0, le=1)]
_MAX_PLAN_BYTES = 2 << 20


class OneLayout(ApiModel):
    """A layout."""

    id: ChosenId


class PutLayout(OneLayout):
    """A new or changed layout."""

    name: DisplayName
    cameras: Annotated[tuple[DisplayName, ...], Field(min_length=1, max_length=1000)]
    shared: Annotated[bool, Field(description="For all users. It needs the role operator.")] = False
    positions: Annotated[
        dict[DisplayName, tuple[_Fraction, _Fraction]],
        Field(max_length=1000, description="x and y of cameras on the plan, as fractions."),
    ] = {}  # noqa: RUF012 - pydantic copies it


class LayoutOut(PutLayout):
    """A layout with those of its cameras that you may see."""

    has_plan: bool


class LayoutList(WholeList[LayoutOut]):
    """Shared layouts and your own, by name."""


class PutPlan(OneLayout):
    """A picture of the site."""

    body: Body


class _Layout(Document):
    KIND = "layout"

    owner: str
    name: str = ""
    cameras: tuple[str, ...] = ()
    shared: bool = False
    positions: dict[str, tuple[float, float]] = Field(default_factory=dict)
    has_plan: bool = False

    def is_visible_to(self, caller: Caller) -> bool:
        allowed = self.shared or self.owner == caller.actor
        return allowed and any(map(caller.principal.sees, self.cameras))


class _Plan(Document):
    KIND = "site plan"
    MAX_COUNT = 200

    media_type: str
    base64: str


class LayoutEndpoints(EndpointSet):
    """The endpoints on layouts."""

    def __init__(self, documents: DocumentStore) -> None:
        self._documents = documents

    @endpoint(
        name="list_layouts",
        summary="List shared layouts and your own.",
        method="GET",
        path="/v1/layouts",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def list(self, caller: Caller, _given: Nothing) -> LayoutList:
        """The layouts with at least one camera of the caller."""
        layouts = await self._documents.list(caller.tenant, _Layout)
        layouts.sort(key=lambda each: each.name.casefold())
        return LayoutList(items=[_out(caller, e) for e in layouts if e.is_visible_to(caller)])

    @endpoint(
        name="put_layout",
        summary="Save a layout.",
        method="PUT",
        path="/v1/layouts/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def put(self, caller: Caller, given: PutLayout) -> LayoutOut:
        """Add or replace a layout; its plan stays."""
        for camera in given.cameras:
            caller.for_camera(camera)
        before = await self._documents.get_or(
            caller.tenant, _Layout(id=given.id, owner=caller.actor)
        )
        layout = before.replace(**dict(given), owner=caller.actor)
        _check_changeable(caller, before)
        _check_changeable(caller, layout)
        await self._documents.put(caller.tenant, layout)
        return _out(caller, layout)

    @endpoint(
        name="remove_layout",
        summary="Remove a layout and its site plan.",
        method="DELETE",
        path="/v1/layouts/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        status=204,
    )
    async def remove(self, caller: Caller, given: OneLayout) -> None:
        """Remove a layout."""
        _check_changeable(caller, await self._documents.get(caller.tenant, _Layout, given.id))
        await self._documents.remove(caller.tenant, _Plan, given.id)
        await self._documents.remove(caller.tenant, _Layout, given.id)

    @endpoint(
        name="put_plan",
        summary="Set the site plan of a layout (PNG or JPEG, up to 2 MiB and 25 million pixels).",
        method="PUT",
        path="/v1/layouts/{id}/plan",
        needs=Role.OPERATOR,
        status=204,
        accepts=tuple(_SIGNATURES),
        body_bytes=_MAX_PLAN_BYTES,
    )
    async def put_plan(self, caller: Caller, given: PutPlan) -> None:
        """Store a picture; the server never decodes it."""
        _check_changeable(caller, await self._documents.get(caller.tenant, _Layout, given.id))
        data = await given.body()
        kind = next((kind for kind, start in _SIGNATURES.items() if data.startswith(start)), None)
        if kind is None:
            raise InvalidField("file", "the plan is neither PNG nor JPEG: save it as one of them")
        await asyncio.to_thread(_check_size, data, kind)
        plan = _Plan(id=given.id, media_type=kind, base64=base64.b64encode(data).decode())
        await self._documents.put(caller.tenant, plan)
        await self._documents.change(
            caller.tenant, _Layout, given.id, lambda layout: layout.replace(has_plan=True)
        )

    @endpoint(
        name="get_plan",
        summary="Get the site plan of a layout.",
        method="GET",
        path="/v1/layouts/{id}/plan",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        media_type="image/*",
    )
    async def plan(self, caller: Caller, given: OneLayout) -> BinaryAnswer:
        """The picture."""
        layout = await self._documents.get(caller.tenant, _Layout, given.id)
        if not layout.is_visible_to(caller) or not layout.has_plan:
            raise missing_document(_Plan, given.id)
        plan = await self._documents.get(caller.tenant, _Plan, given.id)
        return BinaryAnswer(
            content_type=plan.media_type,
            body=base64.b64decode(plan.base64),
            headers={"Cache-Control": "private, no-store", "X-Content-Type-Options": "nosniff"},
        )


def _check_size(data: bytes, media_type: str) -> None:
    """Read only the header. `Image.open` would warn of a large picture, or refuse it."""
    from PIL.JpegImagePlugin import JpegImageFile  # few servers ever need it

    try:
        if media_type == "image/png":
            width, height = _PNG_SIZE.unpack_from(data)
        else:
            width, height = JpegImageFile(io.BytesIO(data)).size
    except struct.error, SyntaxError, OSError, ValueError:
        raise InvalidField("file", "the plan is damaged: save it again as PNG or JPEG") from None
    if width * height > _MAX_PLAN_PIXELS:
        millions = _MAX_PLAN_PIXELS // 1_000_000
        raise InvalidField("file", f"the plan has over {millions} million pixels: make it smaller")


def _check_changeable(caller: Caller, layout: _Layout) -> None:
    if layout.shared:
        caller.need(Role.OPERATOR, "a shared layout")
    elif layout.owner != caller.actor:
        raise missing_document(_Layout, layout.id)


def _out(caller: Caller, layout: _Layout) -> LayoutOut:
    cameras = tuple(filter(caller.principal.sees, layout.cameras))
    return LayoutOut(
        id=layout.id,
        name=layout.name,
        cameras=cameras,
        shared=layout.shared,
        positions={each: layout.positions[each] for each in cameras if each in layout.positions},
        has_plan=layout.has_plan,
    )
