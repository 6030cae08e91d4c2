"""Endpoints on lists of known number plates."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import tzinfo
from functools import partial
from typing import Annotated

from pydantic import Field

from kilocam.alerts.notifications import NotificationRule
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.api.catalogue import Body, EndpointSet, endpoint
from kilocam.core import now_us
from kilocam.core.types.api_model import ApiModel, ChosenId, Nothing, WholeList
from kilocam.fleet import (
    DisplayName,
    DocumentStore,
    FleetConflict,
    InvalidField,
    OptionalName,
    Role,
)
from kilocam.fleet.access import Caller
from kilocam.fleet.plates.importing.columns import CHOSEN_ROLES, ColumnRole, find_roles, parse_roles
from kilocam.fleet.plates.importing.dates import DateOrder, DateReader, format_limit
from kilocam.fleet.plates.importing.rows import LeftOutReason, PlateKind, read_rows
from kilocam.fleet.plates.importing.table import Table, read_table
from kilocam.fleet.plates.lists import (
    ANY_LIST,
    MAX_PLATES,
    NO_LIST,
    PlateDirectory,
    PlateEntry,
    PlateList,
    check_plate,
)

_EXAMPLE_COUNT = 3


class OnePlateList(ApiModel):
    """A list of plates."""

    id: ChosenId


class ListedPlate(ApiModel):
    """A plate, and the name that its events show."""

    plate: Annotated[
        str, Field(max_length=40, description="Gaps, case, O/0 and I/1 do not matter.")
    ]
    name: OptionalName = ""
    valid_from: Annotated[
        str,
        Field(
            max_length=40,
            description="Its first day, such as `2031-01-01`, in the time zone of the cameras; or "
            "a time. Empty: no limit.",
        ),
    ] = ""
    valid_until: Annotated[
        str, Field(max_length=40, description="Its last day, or the time at which it expires.")
    ] = ""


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
    dry_run: Annotated[
        bool, Field(description="Only show how the text is read, and what the list would be.")
    ] = False
    columns: Annotated[
        str,
        Field(
            max_length=400,
            description=f"The role of each column, between commas: {', '.join(CHOSEN_ROLES)}. "
            "Leave one empty to have it found. Example: `ignore,plate,,until`.",
        ),
    ] = ""
    take: Annotated[
        PlateKind, Field(description="Which plates get on the list, if the text blocks some.")
    ] = "allowed"
    date_order: Annotated[
        DateOrder | None,
        Field(description="For dates such as 01/02/2031, if the text has no hint."),
    ] = None
    body: Body


class PlateListOut(OnePlateList):
    """A list without its plates."""

    name: str
    count: Annotated[int, Field(description="Of the plates that are valid now.")]


class PlateListDetails(PlateListOut):
    """A list with its plates, sorted by name."""

    entries: Annotated[list[ListedPlate], Field(description="The plates that are valid now.")]
    inactive_entries: Annotated[
        tuple[ListedPlate, ...], Field(description="Those that have expired, or are not valid yet.")
    ] = ()


class PlateColumn(ApiModel):
    """How a column of the text is read."""

    title: str
    role: Annotated[ColumnRole, Field(description="`unclear`: choose one with `columns`.")]
    examples: list[str]


class LeftOutPlate(ApiModel):
    """A row that does not get on the list. Its plate is also removed from the list."""

    line: int
    plate: str
    reason: LeftOutReason


class PlateImport(PlateListDetails):
    """The list after an import, and how the text was read."""

    columns: tuple[PlateColumn, ...] = ()
    left_out: tuple[LeftOutPlate, ...] = ()
    problem: Annotated[
        str, Field(description="Of a dry run: why the import would be refused. It has no entries.")
    ] = ""


class PlateLists(WholeList[PlateListOut]):
    """All lists, by name."""

    enabled: Annotated[bool, Field(description="False: the administrator has switched plates off.")]


@dataclass(eq=False, repr=False)
class PlateListEndpoints(EndpointSet):
    """The endpoints. They are for operators, from whom no mask hides a plate."""

    documents: DocumentStore
    directory: PlateDirectory
    zone_of: Callable[[str], tzinfo]
    searches: SavedSearchStore

    @endpoint(
        name="list_plate_lists",
        summary="List the lists of known number plates.",
        method="GET",
        path="/v1/plate-lists",
        needs=Role.OPERATOR,
    )
    async def list(self, caller: Caller, _given: Nothing) -> PlateLists:
        """All lists."""
        lists = await self.documents.list(caller.tenant, PlateList)
        lists.sort(key=lambda each: each.name.casefold())
        return PlateLists(
            items=[PlateListOut(id=e.id, name=e.name, count=_count_valid(e)) for e in lists],
            enabled=await self.directory.load(caller.tenant) is not None,
        )

    @endpoint(
        name="get_plate_list",
        summary="Get the plates and names of a list.",
        method="GET",
        path="/v1/plate-lists/{id}",
        needs=Role.OPERATOR,
    )
    async def get(self, caller: Caller, given: OnePlateList) -> PlateListDetails:
        """One list."""
        found = await self.documents.get(caller.tenant, PlateList, given.id)
        return _details(found, self._dates(caller))

    @endpoint(
        name="put_plate_list",
        summary="Save a list of known number plates.",
        method="PUT",
        path="/v1/plate-lists/{id}",
        needs=Role.OPERATOR,
    )
    async def put(self, caller: Caller, given: PutPlateList) -> PlateListDetails:
        """Add, rename or replace a list."""
        dates = self._dates(caller)
        entries = await asyncio.to_thread(_read_entries, given.entries or (), dates)

        def edit(before: PlateList) -> PlateList:
            return before if given.entries is None else before.with_entries(entries)

        return _details(await self._save(caller, given, edit), dates)

    @endpoint(
        name="import_plates",
        summary="Add the plates of a CSV file or a text to a list.",
        method="POST",
        path="/v1/plate-lists/{id}/import",
        needs=Role.OPERATOR,
        accepts=("text/csv", "text/plain"),
    )
    async def import_text(self, caller: Caller, given: ImportPlates) -> PlateImport:
        """Add plates; one column or line that is not understood refuses the whole text."""
        chosen, dates = parse_roles(given.columns), self._dates(caller)
        columns: tuple[PlateColumn, ...] = ()
        try:
            table = await asyncio.to_thread(read_table, await given.body())
            roles = await asyncio.to_thread(find_roles, table, chosen)
            columns = tuple(_describe_column(table, n, role) for n, role in enumerate(roles))
            read = await asyncio.to_thread(
                read_rows, table, roles, dates, take=given.take, date_order=given.date_order
            )
            edit = partial(read.apply_to, replace_all=given.replace)
            saved = await self._save(caller, given, edit, dry_run=given.dry_run)
        except InvalidField as error:
            if not given.dry_run:
                raise
            return PlateImport(
                id=given.id,
                name=given.name,
                count=0,
                entries=[],
                columns=columns,
                problem=str(error),
            )
        left_out = tuple(LeftOutPlate(**each._asdict()) for each in read.left_out)
        return PlateImport(**dict(_details(saved, dates)), columns=columns, left_out=left_out)

    @endpoint(
        name="remove_plate_list",
        summary="Remove a list of known number plates.",
        method="DELETE",
        path="/v1/plate-lists/{id}",
        needs=Role.OPERATOR,
        status=204,
    )
    async def remove(self, caller: Caller, given: OnePlateList) -> None:
        """Remove a list that no alert names: for such an alert, all plates would become unknown."""
        await self.documents.get(caller.tenant, PlateList, given.id)
        for rule in await self.documents.list(caller.tenant, NotificationRule):
            if given.id in rule.plate_lists:
                raise FleetConflict(
                    f"a notification rule of {rule.user!r} names this list: change it first"
                )
        for search in await self.searches.list_searches(caller.tenant):
            if given.id in search.condition.plate_lists:
                raise FleetConflict(f"the search {search.name!r} names this list: remove it first")
        await self.documents.remove(caller.tenant, PlateList, given.id)
        self.directory.refresh(caller.tenant)

    def _dates(self, caller: Caller) -> DateReader:
        return DateReader(zone=self.zone_of(caller.tenant), now_us=now_us())

    async def _save(
        self,
        caller: Caller,
        given: PutPlateList | ImportPlates,
        edit: Callable[[PlateList], PlateList],
        *,
        dry_run: bool = False,
    ) -> PlateList:
        def rename_and_edit(before: PlateList) -> PlateList:
            return edit(before.replace(name=given.name or before.name))

        if given.id in (ANY_LIST, NO_LIST):
            raise InvalidField("id", f"{given.id!r} has a meaning in filters: choose another id")
        if given.name and not await self.documents.list(caller.tenant, PlateList, [given.id]):
            saved = edit(PlateList(id=given.id, name=given.name))
            if not dry_run:
                await self.documents.put(caller.tenant, saved, replace=False)
        elif dry_run:
            saved = rename_and_edit(await self.documents.get(caller.tenant, PlateList, given.id))
        else:
            saved = await self.documents.change(caller.tenant, PlateList, given.id, rename_and_edit)
        self.directory.refresh(caller.tenant)
        return saved


def _read_entries(given: Sequence[ListedPlate], dates: DateReader) -> list[PlateEntry]:
    entries = []
    for each in given:
        plate = check_plate(each.plate)
        try:
            from_us = dates.read_limit(each.valid_from, is_end=False)
            until_us = dates.read_limit(each.valid_until, is_end=True)
        except InvalidField as error:
            raise InvalidField("entries", f"{plate}: {error}") from None
        entries.append(PlateEntry(plate, each.name, from_us, until_us))
    return entries


def _describe_column(table: Table, column: int, role: ColumnRole) -> PlateColumn:
    cells = dict.fromkeys(row.cells[column] for row in table.rows if row.cells[column])
    return PlateColumn(title=table.titles[column], role=role, examples=[*cells][:_EXAMPLE_COUNT])


def _count_valid(found: PlateList) -> int:
    return len(found.plates) + sum(each.is_valid(now_us()) for each in found.limited)


def _details(found: PlateList, dates: DateReader) -> PlateListDetails:
    valid, inactive = list[ListedPlate](), list[ListedPlate]()
    for each in sorted(found.entries, key=lambda each: (each.name.casefold(), each.plate)):
        (valid if each.is_valid(dates.now_us) else inactive).append(
            ListedPlate(
                plate=each.plate,
                name=each.name,
                valid_from=format_limit(each.from_us, dates.zone, is_end=False),
                valid_until=format_limit(each.until_us, dates.zone, is_end=True),
            )
        )
    return PlateListDetails(
        id=found.id,
        name=found.name,
        count=len(valid),
        entries=valid,
        inactive_entries=tuple(inactive),
    )
