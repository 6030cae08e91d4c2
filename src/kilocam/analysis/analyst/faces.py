"""Declares the enrichment for faces, and connects it to the known people in the database."""

from dataclasses import replace
from functools import partial
from pathlib import Path

from kilocam.analysis import PieceSource, WorkerPool, models_directory
from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.enrichments.faces.matching import FaceGallery
from kilocam.analysis.enrichments.faces.service import TITLE, FaceService
from kilocam.analysis.enrichments.faces.types import FaceOutcome, FaceTask
from kilocam.analysis.models.manifest import is_installed
from kilocam.core import CameraKey, Clock, group_values
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.camera_rules import Redactions
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.faces import FACE_MODEL
from kilocam.events.store.faces import EventFaceStore
from kilocam.fleet import CameraRuleStore, DecryptionFailed, DocumentStore, Keyring
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.people.store import PeopleStore

_MAX_TENANTS = 256


class StoredFaces(EventFaceStore):
    """A `FaceStorage`."""

    def __init__(self, database: TenantDatabase, keyring: Keyring) -> None:
        super().__init__(database)
        self._people = PeopleStore(database, keyring)
        self._galleries = Cache[str, tuple[object, FaceGallery]](_MAX_TENANTS)

    async def load_gallery(self, tenant: str) -> FaceGallery:
        """The people who are enrolled now. A lost key shows in the tenant's Health."""
        failure = LastingFailure(TASK_FAILING, "models", TITLE, tenant=tenant, after_s=0)
        try:
            enrolled = await self._people.load_vectors(tenant)
        except DecryptionFailed as error:
            failure.report(str(error), valid_s=3600)
            raise
        failure.clear()
        if (last := self._galleries.get(tenant)) and last[0] is enrolled:
            return last[1]
        vectors = group_values((each.person_id, each.vector) for each in enrolled)
        return self._galleries.put(tenant, (enrolled, FaceGallery(vectors)))[1]

    async def load_masks(self, key: CameraKey) -> Redactions:
        """The masks of a camera."""
        return await CameraRuleStore(self._database).present_masks(key.tenant, key.camera)

    async def load_objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections of the windows in a range."""
        return await read_objects(self._database, key, from_us, to_us)


def face_enrichment(
    footage: PieceSource,
    database: TenantDatabase,
    keyring: Keyring,
    clock: Clock,
    pool: WorkerPool[FaceTask, FaceOutcome],
    *,
    models: Path | None = None,
) -> Enrichment:
    """Without its model it fails instead of being off, because somebody has switched it on."""
    switch = PeopleDirectory(DocumentStore(database), clock).is_on
    has_model = partial(is_installed, FACE_MODEL, models or models_directory())
    service = FaceService(footage, clock, pool, StoredFaces(database, keyring), switch, has_model)
    return Enrichment(
        name="faces",
        title=TITLE,
        models=lambda: [FACE_MODEL],
        workers=pool,
        service=service,
        switch=switch,
        feed="tracks",
        stored_service=replace(service, is_installed=lambda: True),  # its worker names the model
        share=lambda shares: shares.faces,
        overload_share=0.05,
        advance_s=20.0,
        max_failures=2,
    )
