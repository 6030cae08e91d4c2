"""Endpoints that import and export many cameras as CSV."""

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import Body, EndpointSet, endpoint
from kilocam.cameras.setup.camera_editor import SetupSite
from kilocam.cameras.setup.csv_import import CsvImporter, ImportOut
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import Role, write_camera_csv
from kilocam.fleet.access import BinaryAnswer, Caller


class ImportCameras(ApiModel):
    """A CSV file with a header. Rows of existing cameras change only the columns in the file.

    At a site, cameras are only added.
    """

    dry_run: Annotated[bool, Field(description="Only check the file.")] = False
    site: SetupSite = ""
    body: Body


@dataclass(eq=False, repr=False)
class CameraCsvEndpoints(EndpointSet):
    """The endpoints on CSV files."""

    importer: CsvImporter

    @endpoint(
        name="export_cameras",
        summary="Get all cameras as CSV, without passwords.",
        method="GET",
        path="/v1/cameras.csv",
        needs=Role.OPERATOR,
        media_type="text/csv",
    )
    async def export(self, caller: Caller, _given: Nothing) -> BinaryAnswer:
        """A file whose import changes nothing."""
        return BinaryAnswer(
            content_type="text/csv; charset=utf-8",
            body=write_camera_csv((await self.importer.load_rows(caller.tenant)).values()),
            headers={"Content-Disposition": 'attachment; filename="cameras.csv"'},
        )

    @endpoint(
        name="import_cameras",
        summary="Add and change cameras from a CSV file.",
        method="POST",
        path="/v1/cameras.csv",
        needs=Role.OPERATOR,
        accepts=("text/csv",),
        begin=lambda self: self.importer.long.starter(self._prepare),
    )
    async def import_file(self, caller: Caller, given: ImportCameras) -> ImportOut:
        """Check all rows, measure the footage that they delete, and apply them."""
        if not given.dry_run or caller.key:
            stored = (await self.importer.long.run(caller, given, self._prepare)).result
            return ImportOut.model_validate(stored, extra="ignore")
        return await self.importer.try_file(caller, await given.body(), given.site)

    async def _prepare(self, caller: Caller, given: ImportCameras) -> NewOperation:
        data = await given.body()
        return self.importer.make_order(caller.tenant, data, given.site, dry_run=given.dry_run)
