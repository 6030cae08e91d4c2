"""Tells an analyst for which cameras OCR, plates or speech recognition are switched off."""

from collections.abc import Mapping

from kilocam.core import CameraKey, Clock
from kilocam.core.database import TenantDatabase
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.object_classes import SPEECH, TEXT
from kilocam.fleet import CameraRuleStore, DocumentStore, FleetNotFound
from kilocam.fleet.privacy import load_privacy_switches
from kilocam.fleet.watched_cameras import load_enrichment_switches

_FRESH_US = 3_000_000


class EnrichmentSwitches:
    """The options `ocr` and `speech` of all cameras, loaded when they are needed.

    Nothing is read or transcribed on a guess: the options are loaded again for a camera that may be
    newer than they are, and the questions raise `FleetUnavailable` while the database is away.
    """

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._disabled: dict[str, Mapping[str, frozenset[str]]] = {}
        self._loaded_us: dict[str, int] = {}
        self._known: set[CameraKey] = set()

    async def reads_text(self, key: CameraKey) -> bool:
        """Whether OCR is switched on."""
        await self._refresh(key)
        return TEXT not in self.disabled_of(key)

    def is_text_known_off(self, key: CameraKey) -> bool:
        """Whether `reads_text` would say no without asking the database."""
        return TEXT in self.disabled_of(key) and self._is_fresh(key.tenant)

    async def reads_plates(self, key: CameraKey) -> bool:
        """Whether OCR is switched on, and the tenant's administrator allows plates."""
        try:
            switches = await load_privacy_switches(DocumentStore(self._database), key.tenant)
        except FleetNotFound:
            return False
        return switches.plates and await self.reads_text(key)

    async def masks(self, key: CameraKey) -> Redactions:
        """The masks of a camera."""
        return await CameraRuleStore(self._database).present_masks(key.tenant, key.camera)

    async def transcribes(self, key: CameraKey) -> bool:
        """Whether speech recognition is switched on."""
        await self._refresh(key)
        return SPEECH not in self.disabled_of(key)

    def disabled_of(self, key: CameraKey) -> frozenset[str]:
        """The labels of the events that are not made, as last loaded."""
        return self._disabled.get(key.tenant, {}).get(key.camera, frozenset())

    def _is_fresh(self, tenant: str) -> bool:
        return self._clock.monotonic_us() - self._loaded_us[tenant] < _FRESH_US

    async def _refresh(self, key: CameraKey) -> None:
        now_us = self._clock.monotonic_us()
        is_known = key in self._known or bool(self.disabled_of(key))
        if is_known and self._is_fresh(key.tenant):
            return
        try:
            disabled = await load_enrichment_switches(self._database, key.tenant)
        except FleetNotFound:
            disabled = {}  # the tenant was erased, so nothing can be stored
        self._disabled[key.tenant], self._loaded_us[key.tenant] = disabled, now_us
        self._known.add(key)
