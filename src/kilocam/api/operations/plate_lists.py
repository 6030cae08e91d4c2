"""Operations on lists of known number plates."""

import asyncio
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import Body, Caller, Catalogue, Nothing, Operation
from kilocam.api.operations.layouts import ChosenId
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import (
    DisplayName,
    DocumentStore,
    FleetConflict,
    InvalidField,
    OptionalName,
    Role,
)
from kilocam.fleet.plates.list_text import read_plate_list
from kilocam.fleet.plates.lists import ANY_LIST, MAX_PLATES, NO_LIST, PlateDirectory, PlateList
from kilocam.notifications import NotificationRule


class OnePlateList(ApiModel):
    """A list of plates."""

    id: ChosenId


class ListedPlate(ApiModel):
    """A plate, and the name that its events show."""

    plate: Annotated[
        str, Field(max_length=40, description="Gaps, case, O/0 and I/1 do not matter.")
    ]
    name: OptionalName = ""


class PutPlateList(OnePlateList):
    """A new or changed list."""

    name: DisplayName
    entries: Annotated[
        tuple[ListedPlate, ...] | None,
        Field(max_length=MAX_PLATES, description="All of its plates. Null: unchanged."),
    ] = None


class ImportPlates(OnePlateList):
    """A text with a plate and a name in each line, such as a CSV file. A header is optional."""

    name: Annotated[
        OptionalName, Field(description="Name of the list; needed if it does not exist yet.")
    ] = ""
    replace: Annotated[bool, Field(description="Remove the plates that the text lacks.")] = False
    body: Body


class PlateListOut(OnePlateList):
    """A list without its plates."""

    name: str
    count: int


class PlateListDetails(PlateListOut):
    """A list with its plates, sorted by name."""

    entries: list[ListedPlate]


class PlateLists(ApiModel):
    """All lists, by name."""

    items: list[PlateListOut]
    next_cursor: None = None
    enabled: Annotated[bool, Field(description="False: the administrator has switched plates off.")]


class PlateListOperations:
    """The operations. They are for operators, from whom no mask hides a plate."""

    def __init__(self, documents: DocumentStore, directory: PlateDirectory) -> None:
        self._documents = documents
        self._directory = directory

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        add, one = catalogue.add, "/v1/plate-lists/{id}"
        add(Operation(
            name="list_plate_lists", summary="List the lists of known number plates.",
            method="GET", path="/v1/plate-lists", needs=Role.OPERATOR,
            takes=Nothing, gives=PlateLists, call=self.list,
        ))  # fmt: skip
        add(Operation(
            name="get_plate_list", summary="Get the plates and names of a list.",
            method="GET", path=one, needs=Role.OPERATOR,
            takes=OnePlateList, gives=PlateListDetails, call=self.get,
        ))  # fmt: skip
        add(Operation(
            name="put_plate_list", summary="Save a list of known number plates.",
            method="PUT", path=one, needs=Role.OPERATOR,
            takes=PutPlateList, gives=PlateListDetails, call=self.put,
        ))  # fmt: skip
        add(Operation(
            name="import_plates", summary="Add the plates of a CSV file or a text to a list.",
            method="POST", path=f"{one}/import", needs=Role.OPERATOR,
            accepts=("text/csv", "text/plain"),
            takes=ImportPlates, gives=PlateListDetails, call=self.import_text,
        ))  # fmt: skip
        add(Operation(
            name="remove_plate_list", summary="Remove a list of known number plates.",
            method="DELETE", path=one, needs=Role.OPERATOR, status=204,
            takes=OnePlateList, gives=Nothing, call=self.remove,
        ))  # fmt: skip

    async def list(self, caller: Caller, _given: Nothing) -> PlateLists:
        """All lists."""
        lists = await self._documents.list(caller.tenant, PlateList)
        lists.sort(key=lambda each: each.name.casefold())
        return PlateLists(
            items=[PlateListOut(id=e.id, name=e.name, count=len(e.plates)) for e in lists],
            enabled=await self._directory.load(caller.tenant) is not None,
        )

    async def get(self, caller: Caller, given: OnePlateList) -> PlateListDetails:
        """One list."""
        return _details(await self._documents.get(caller.tenant, PlateList, given.id))

    async def put(self, caller: Caller, given: PutPlateList) -> PlateListDetails:
        """Add, rename or replace a list."""
        entries = tuple((each.plate, each.name) for each in given.entries or ())
        return await self._save(caller, given, entries, replace=given.entries is not None)

    async def import_text(self, caller: Caller, given: ImportPlates) -> PlateListDetails:
        """Add plates; one line that is no plate refuses the whole text."""
        entries = await asyncio.to_thread(read_plate_list, await given.body())
        if not entries:
            raise InvalidField("file", "the text has no plates: write one in each line")
        return await self._save(caller, given, tuple(entries), replace=given.replace)

    async def remove(self, caller: Caller, given: OnePlateList) -> Nothing:
        """Remove a list that no rule names: for such a rule, all plates would become unknown."""
        await self._documents.get(caller.tenant, PlateList, given.id)
        for rule in await self._documents.list(caller.tenant, NotificationRule):
            if given.id in rule.plate_lists:
                raise FleetConflict(
                    f"a notification rule of {rule.user!r} names this list: change it first"
                )
        await self._documents.remove(caller.tenant, PlateList, given.id)
        self._directory.refresh(caller.tenant)
        return Nothing()

    async def _save(
        self, caller: Caller, given: PutPlateList | ImportPlates,
        entries: tuple[tuple[str, str], ...], *, replace: bool,
    ) -> PlateListDetails:  # fmt: skip
        def edit(before: PlateList) -> PlateList:
            kept = {} if replace else before.plates
            return before.replace(name=given.name or before.name, plates=kept).with_plates(entries)

        if given.id in (ANY_LIST, NO_LIST):
            raise InvalidField("id", f"{given.id!r} has a meaning in filters: choose another id")
        if given.name and not await self._documents.list(caller.tenant, PlateList, [given.id]):
            saved = edit(PlateList(id=given.id, name=given.name))
            await self._documents.put(caller.tenant, saved, replace=False)
        else:
            saved = await self._documents.change(caller.tenant, PlateList, given.id, edit)
        self._directory.refresh(caller.tenant)
        return _details(saved)


def _details(found: PlateList) -> PlateListDetails:
    entries = sorted(found.plates.items(), key=lambda each: (each[1].casefold(), each[0]))
    return PlateListDetails(
        id=found.id,
        name=found.name,
        count=len(entries),
        entries=[ListedPlate(plate=plate, name=name) for plate, name in entries],
    )
