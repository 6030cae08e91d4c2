"""Rules of cameras. The event store records them; `kilocam.events` applies them.

The rules of a removed camera stay, as its footage does. A new camera with the same id gets them.
"""

import json
import logging
import re
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import groupby
from operator import itemgetter
from typing import Any

from kilocam.core import CameraKey, ConfigError, now_us
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import (
    REDACT_ALL,
    REDACTION_KINDS,
    Blur,
    Mask,
    ParcelArea,
    Redactions,
    Rule,
    Zone,
    check_references,
    parse_rule,
    rules_using_zone,
)
from kilocam.core.types.object_classes import PACKAGE
from kilocam.core.types.object_filters import ObjectFilters
from kilocam.core.types.turned_away import TurnedAway, masks_during
from kilocam.fleet.camera_rotation import add_rotations, load_rotation_history, load_rotations
from kilocam.fleet.camera_rows import lock_camera_row
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetConflict, FleetNotFound, InvalidFleetRequest, missing_camera
from kilocam.fleet.event_sourcing import (
    RULE_PUT,
    RULE_REMOVED,
    append_event,
    fetch_tenant_rows,
    tenant_transaction,
)
from kilocam.fleet.names.zone_name import ZoneName
from kilocam.fleet.types import StoredRule
from kilocam.fleet.views.store import load_all_turned_away, load_redaction_rows, load_turned_away

_SQL = load_queries("kilocam.fleet")

_log = logging.getLogger(__name__)
DECLARED_AREA_NAME = re.compile(r"settings-file-\d+")
"""Of an ignored area in `[[camera]]`."""
MOST_RULES = 64
"""Largest number for a camera; every change of an event applies all of them."""


@dataclass(frozen=True, slots=True)
class CameraZone:
    """A zone or another drawn rule of a camera; without `classes` it is for all objects."""

    camera: str
    name: str
    classes: tuple[str, ...]
    title: str = ""
    updated_us: int = 0
    kind: str = "zone"
    zone: str = ""
    """The zone in which another rule counts."""

    @property
    def is_parcel_area(self) -> bool:
        """Whether Kilocam watches it for parcels."""
        return self.kind == "zone" and PACKAGE in self.classes


class RuleTitle(Document):
    """How people call the rule `CAMERA/NAME`. Events, results and alerts have only its name."""

    KIND = "rule title"
    MAX_COUNT = 1_000_000

    title: str


async def load_rule_titles(
    documents: DocumentStore, tenant: str, rules: Sequence[StoredRule]
) -> Mapping[str, str]:
    """The titles of some rules of one camera by name, as far as they have one."""
    names = {f"{rule.camera}/{rule.name}": rule.name for rule in rules}
    found = await documents.list(tenant, RuleTitle, list(names)) if names else []
    return {names[each.id]: each.title for each in found}


async def load_zone_names(transaction: Transaction, cameras: Sequence[str]) -> Sequence[str]:
    """The zones of these cameras, or else of all, read in a transaction of their tenant."""
    rows = await transaction.fetch(_SQL["zone_names"], cameras)
    return [ZoneName(row["name"], row["title"] or "", tuple(row["cameras"])) for row in rows]


async def find_cameras_with_rules(
    transaction: Transaction, tenant: str, cameras: Sequence[str]
) -> Sequence[str]:
    """Those of the cameras that have a rule for tracked objects, read in their transaction."""
    rows = await transaction.fetch(_SQL["cameras_with_rules"], tenant, cameras)
    return [row["camera"] for row in rows]


async def load_camera_rules(transaction: Transaction, tenant: str, camera: str) -> Sequence[Rule]:
    """The rules of a camera, read in a transaction of its tenant.

    Rules that this release cannot read are logged and left out: a newer release wrote them, or this
    machine does not know their time zone.
    """
    return _parse_rows(camera, await transaction.fetch(_SQL["rules"], tenant, camera))


async def load_masks_by_camera(transaction: Transaction, tenant: str) -> Mapping[str, Redactions]:
    """`CameraRuleStore.masks_by_camera` in a transaction of the tenant.

    It takes two statements, and more only for cameras that have or had a rotation.
    """
    rows = await load_redaction_rows(transaction, tenant)
    found: dict[str, Redactions] = {}
    for (camera, is_rotated), own in groupby(rows, itemgetter("camera", "is_rotated")):
        if is_rotated:
            found[camera] = await _load_redactions(transaction, tenant, camera)
        else:
            rules = (StoredRule(**{k: v for k, v in e.items() if k != "is_rotated"}) for e in own)
            found[camera] = tuple(each for rule in rules for each in _rule_redactions(camera, rule))
    for camera, times in (await load_all_turned_away(transaction, tenant, rows)).items():
        found[camera] += (TurnedAway(times),)
    return found


async def load_analysis_rules(
    transaction: Transaction, tenant: str
) -> Mapping[str, Sequence[Rule]]:
    """The ignored areas and lines of a tenant by camera, read in a transaction of that tenant."""
    rows = await transaction.fetch(_SQL["analysis_rules"], tenant)
    return {name: _parse_rows(name, own) for name, own in groupby(rows, itemgetter("camera"))}


async def load_object_filters(transaction: Transaction, tenant: str) -> Mapping[str, ObjectFilters]:
    """The least scores and sizes of the cameras that have any, in a transaction of their tenant."""
    rows = await transaction.fetch(_SQL["object_filters"], tenant)
    return {row["id"]: ObjectFilters(row["scores"] or {}, row["areas"] or {}) for row in rows}


async def load_parcel_areas(
    transaction: Transaction, tenant: str
) -> Mapping[str, Sequence[ParcelArea]]:
    """The parcel areas of a tenant by camera, read in a transaction of that tenant."""
    areas: dict[str, list[ParcelArea]] = {}
    for row in await transaction.fetch(_SQL["zones_of_class"], tenant, PACKAGE):
        for rule in _parse_rows(row["camera"], [row]):
            if isinstance(rule.test, Zone):
                area = ParcelArea(rule.test.polygon, rule.schedule, row["updated"])
                areas.setdefault(row["camera"], []).append(area)
    return areas


async def load_rules_version(transaction: Transaction, tenant: str) -> str:
    """A text that changes with the rules and object filters of a tenant."""
    return str(await transaction.fetchval(_SQL["rules_version"], tenant))


def _parse_rows(camera: str, rows: Iterable[Row]) -> list[Rule]:
    rules = (_read_rule(camera, row["name"], row["definition"], row["version"]) for row in rows)
    return [rule for rule in rules if rule is not None]


def _read_rule(camera: str, name: str, definition: Mapping[str, Any], version: int) -> Rule | None:
    """None if this release cannot read the rule."""
    try:
        return _parsed(name, json.dumps(definition, sort_keys=True), version)
    except (ConfigError, ValueError, TypeError, KeyError) as error:
        _log_unreadable_rule(camera, str(error))
        return None


@lru_cache(maxsize=4096)
def _parsed(name: str, definition: str, version: int) -> Rule:
    """Cached: checking a zone with many corners takes milliseconds, for each window of 2 s."""
    return parse_rule(name, json.loads(definition), version)


@lru_cache(maxsize=4096)
def _log_unreadable_rule(camera: str, why: str) -> None:
    """Log each problem once."""
    _log.warning("camera %s: a rule is ignored: %s", camera, why)


class CameraRuleStore:
    """The rules of all cameras. The event store records `actor` with each change."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def rules(self, tenant: str, camera: str) -> tuple[StoredRule, ...]:
        """A camera's rules by name.

        Raises:
            FleetNotFound: there is no such camera.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            if await transaction.fetchrow(_SQL["has_camera"], tenant, camera) is None:
                raise missing_camera(tenant, camera)
            return await _stored_rules(transaction, tenant, camera)

    async def zone_names(self, tenant: str, cameras: Sequence[str]) -> Sequence[str]:
        """The zones of these cameras, or else of all."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await load_zone_names(transaction, cameras)

    async def rule(self, tenant: str, camera: str, name: str) -> StoredRule:
        """One rule.

        Raises:
            FleetNotFound: there is no such camera or rule.
        """
        return _find_rule(await self.rules(tenant, camera), camera, name)

    async def zones(
        self, tenant: str, kinds: Sequence[str] = ("zone",)
    ) -> tuple[Sequence[str], Sequence[CameraZone]]:
        """The ids of all cameras, and their zones, or rules of other kinds, by name."""
        rows = await fetch_tenant_rows(self._database, _SQL["zones"], tenant, kinds)
        zones = [
            CameraZone(
                row["camera"],
                row["name"],
                tuple(row["classes"] or ()),
                row["title"] or "",
                row["updated"],
                row["kind"],
                row["zone"] or "",
            )
            for row in rows
            if row["name"] is not None
        ]
        return sorted({row["camera"] for row in rows}), zones

    async def masks(self, tenant: str, camera: str) -> Redactions:
        """The masks and blurs of a camera, also of a removed one, for all of its footage.

        If it was ever turned away from them, a `TurnedAway` follows; see `masks_during`.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            drawn = await _load_redactions(transaction, tenant, camera)
            times = await load_turned_away(transaction, CameraKey(tenant, camera)) if drawn else ()
        return (*drawn, TurnedAway(times)) if times else drawn

    async def present_masks(self, tenant: str, camera: str) -> Redactions:
        """What is hidden in the picture that a camera has now."""
        return masks_during(await self.masks(tenant, camera), now_us())

    async def masks_by_camera(self, tenant: str) -> Mapping[str, Redactions]:
        """The same as `masks` for all cameras of a tenant that have any."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await load_masks_by_camera(transaction, tenant)

    async def rotated_us(self, tenant: str, camera: str) -> int:
        """When the rotation of a camera was last changed; 0 for never."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return (await load_rotation_history(transaction, tenant, camera)).changed_us

    async def rotations(self, tenant: str) -> Mapping[str, int]:
        """The rotations other than 0 for which rules are stated, also of removed cameras."""
        async with tenant_transaction(self._database, tenant) as transaction:
            return await load_rotations(transaction, tenant)

    async def mask_rules_by_camera(self, tenant: str) -> Mapping[str, Sequence[Mapping[str, Any]]]:
        """The definitions of these masks and blurs, by camera."""
        found = await self._redaction_rules_by_camera(tenant)
        return {camera: [rule.definition for rule in rules] for camera, rules in found.items()}

    async def _redaction_rules_by_camera(self, tenant: str) -> Mapping[str, Sequence[StoredRule]]:
        async with tenant_transaction(self._database, tenant) as transaction:
            cameras = [r["camera"] for r in await transaction.fetch(_SQL["masked"], tenant)]
            return {name: await _redaction_rules(transaction, tenant, name) for name in cameras}

    async def put(
        self,
        tenant: str,
        camera: str,
        name: str,
        definition: Mapping[str, Any],
        *,
        actor: str,
        on_change: Callable[[Transaction, Mapping[str, Any], Mapping[str, Any]], Awaitable[None]]
        | None = None,
    ) -> StoredRule:
        """Create or change a rule; an equal one changes nothing.

        `on_change` gets the transaction of a change, with the old and the new definition.

        Raises:
            FleetNotFound: there is no such camera.
            InvalidFleetRequest: the rule is not valid; the message says which part, and why.
            FleetConflict: another request changed it at the same time.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            _refuse_declared(await lock_camera_row(transaction, tenant, camera), name)
            stored = await _stored_rules(transaction, tenant, camera)
            others = [
                r for r in await load_camera_rules(transaction, tenant, camera) if r.name != name
            ]
            check_references(parse_rule(name, definition), others)
            if len(stored) >= MOST_RULES and not any(s.name == name for s in stored):
                raise InvalidFleetRequest(
                    f"camera {camera!r} has {MOST_RULES} rules: remove one first"
                )
            before = next((s.definition for s in stored if s.name == name), None)
            if before != definition:
                if before and on_change:
                    await on_change(transaction, before, definition)
                data = {"definition": definition}
                await append_event(
                    transaction, tenant, _aggregate(camera, name), RULE_PUT, data, actor=actor
                )
            return _find_rule(await _stored_rules(transaction, tenant, camera), camera, name)

    async def remove(self, tenant: str, camera: str, name: str, *, actor: str) -> None:
        """Remove a rule; its earlier results stay.

        Raises:
            FleetNotFound: there is no such camera or rule.
            FleetConflict: other rules use it as their zone.
        """
        async with tenant_transaction(self._database, tenant) as transaction:
            row = await lock_camera_row(transaction, tenant, camera)
            _find_rule(await _stored_rules(transaction, tenant, camera), camera, name)
            _refuse_declared(row, name)
            if users := rules_using_zone(
                name, await load_camera_rules(transaction, tenant, camera)
            ):
                raise FleetConflict(
                    f"rule {name!r} is the zone of {', '.join(users)}: remove them first, or "
                    "set another zone for them"
                )
            await transaction.execute(
                _SQL["drop_document"], tenant, RuleTitle.KIND, f"{camera}/{name}"
            )
            await append_event(
                transaction, tenant, _aggregate(camera, name), RULE_REMOVED, {}, actor=actor
            )

    async def set_declared_areas(
        self, tenant: str, areas: Mapping[str, Sequence[Mapping[str, Any]]], *, actor: str
    ) -> None:
        """Make the ignored areas of the settings file, by camera, rules of these cameras."""
        async with tenant_transaction(self._database, tenant) as transaction:
            stored = {
                (row["camera"], row["name"]): row["definition"]
                for row in await transaction.fetch(_SQL["analysis_rules"], tenant)
                if row["camera"] in areas and DECLARED_AREA_NAME.fullmatch(row["name"])
                if row["definition"]["kind"] == "ignore"
            }
            wanted = {
                (camera, f"settings-file-{number}"): definition
                for camera, own in areas.items()
                for number, definition in enumerate(own, 1)
            }
            for camera, name in sorted({*stored, *wanted}):
                if (definition := wanted.get((camera, name))) != stored.get((camera, name)):
                    kind = RULE_PUT if definition else RULE_REMOVED
                    data = {"definition": definition} if definition else {}
                    await append_event(
                        transaction, tenant, _aggregate(camera, name), kind, data, actor=actor
                    )


def _refuse_declared(camera: Row, name: str) -> None:
    if DECLARED_AREA_NAME.fullmatch(name) and camera["declared"]:
        raise FleetConflict(
            f"rule {name!r} belongs to the settings file: change `ignore` of camera "
            f"{camera['id']!r} there"
        )


async def _load_redactions(transaction: Transaction, tenant: str, camera: str) -> Redactions:
    async def read() -> Redactions:
        stored = await _redaction_rules(transaction, tenant, camera)
        return tuple(redaction for rule in stored for redaction in _rule_redactions(camera, rule))

    return await add_rotations(transaction, tenant, camera, read)


def _rule_redactions(camera: str, stored: StoredRule) -> Redactions:
    """A rule that this release cannot read hides the whole picture."""
    rule = _read_rule(camera, stored.name, stored.definition, stored.version)
    match rule.test if rule else None:
        case Mask(polygon=polygon):
            return (polygon,)
        case Blur(hides=hides):
            return hides
        case _:
            return REDACT_ALL


async def _stored_rules(
    transaction: Transaction, tenant: str, camera: str
) -> tuple[StoredRule, ...]:
    rows = await transaction.fetch(_SQL["rules"], tenant, camera)
    return tuple(StoredRule(**row) for row in rows)


async def _redaction_rules(
    transaction: Transaction, tenant: str, camera: str
) -> Sequence[StoredRule]:
    stored = await _stored_rules(transaction, tenant, camera)
    return [rule for rule in stored if rule.definition["kind"] in REDACTION_KINDS]


def _find_rule(stored: Sequence[StoredRule], camera: str, name: str) -> StoredRule:
    found = next((rule for rule in stored if rule.name == name), None)
    if found is None:
        raise FleetNotFound(f"camera {camera!r} has no rule {name!r}")
    return found


def _aggregate(camera: str, name: str) -> str:
    return f"rule/{camera}/{name}"
