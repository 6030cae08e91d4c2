"""The endpoint that imports Frigate's settings file."""

import asyncio
from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import Base64Bytes, Field

from kilocam.api.catalogue import MAX_BODY_BYTES, Catalogue, EndpointSet, endpoint
from kilocam.api.input_checks import call_endpoint
from kilocam.api.problems import ProblemTranslator
from kilocam.cameras.setup.frigate.import_report import FrigateRow, parse_variables
from kilocam.core import KilocamError
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller

_MAX_BYTES, _MAX_CAMERAS = 256 << 10, 200
"""YAML is read slowly, and this process serves all tenants."""


class ImportFrigate(ApiModel):
    """Frigate's settings file, and the variables in it."""

    file: Annotated[
        Base64Bytes,
        Field(
            description="YAML or JSON, in Base64.", json_schema_extra={"maxLength": MAX_BODY_BYTES}
        ),
    ]
    variables: Annotated[
        str, Field(max_length=8000, description="Lines such as FRIGATE_RTSP_PASSWORD=secret.")
    ] = ""
    dry_run: Annotated[bool, Field(description="Only show what would change.")] = False
    same_camera: Annotated[
        bool,
        Field(description="Cameras continue the removed ones with their ids. Default: `ID-new`."),
    ] = False


class FrigateImportOut(ApiModel):
    """The result for each camera."""

    rows: list[FrigateRow]
    left_out: Annotated[list[str], Field(description="Other keys of the file.")]
    removed_ids: Annotated[
        list[str], Field(description="Its ids that removed cameras have; see `same_camera`.")
    ]


@dataclass(eq=False, repr=False)
class FrigateImportEndpoints(EndpointSet):
    """The import calls other endpoints, so their permissions, checks and audit entries hold."""

    catalogue: Catalogue
    errors: ProblemTranslator

    @endpoint(
        name="import_frigate",
        summary="Add the cameras of Frigate's settings file, with zones and retention.",
        method="POST",
        path="/v1/frigate-imports",
        needs=Role.OPERATOR,
    )
    async def import_file(self, caller: Caller, given: ImportFrigate) -> FrigateImportOut:
        """It can be repeated, and shortens no retention."""
        return await asyncio.to_thread(self._import, caller, given, asyncio.get_running_loop())

    def _import(
        self, caller: Caller, given: ImportFrigate, loop: asyncio.AbstractEventLoop
    ) -> FrigateImportOut:
        from kilocam.cameras.setup.frigate.conversion import convert_settings  # loads OpenCV
        from kilocam.cameras.setup.frigate.importer import FrigateImporter

        def call(method: str, path: str, **fields: object) -> Any:  # Any: JSON
            calling = self._call(caller, method, path, fields)
            return asyncio.run_coroutine_threadsafe(calling, loop).result()

        if len(given.file) > _MAX_BYTES:
            text = f"the file has over {_MAX_BYTES >> 10} kB: use `kilocam camera import`"
            raise InvalidField("file", text)
        variables = parse_variables(given.variables)
        cameras, left_out = convert_settings(given.file, variables, max_cameras=_MAX_CAMERAS)
        importer = FrigateImporter(call, dry_run=given.dry_run, same_camera=given.same_camera)
        removed = {each["id"] for each in call("GET", "/v1/removed-cameras")["items"]}
        return FrigateImportOut(
            rows=[*importer.run(cameras, given.file)],
            left_out=left_out,
            removed_ids=[each.id for each in cameras if each.id in removed],
        )

    async def _call(self, caller: Caller, method: str, path: str, fields: dict[str, object]) -> Any:
        [found] = (each for each in self.catalogue if (each.method, each.path) == (method, path))
        try:
            result: Any = await call_endpoint(caller, found, fields)
        except KilocamError as error:
            raise self.errors.problem(error) from None
        return result.model_dump(mode="json", by_alias=True)
