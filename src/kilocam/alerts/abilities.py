"""Tells which cameras are set up for sounds, states, parcels and faces.

A condition for one of these can never match at the other cameras, and cannot report an absence
there.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace

from kilocam.alerts.condition import Condition
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import PACKAGE, SOUND
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.state_boxes.store import load_state_boxes
from kilocam.events.transactions import event_transaction
from kilocam.fleet.documents import list_documents
from kilocam.fleet.people.types import FaceSettings
from kilocam.fleet.rules import load_parcel_areas

_SQL = {**load_queries("kilocam.alerts"), **load_queries("kilocam.alerts", "recognised.sql")}


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraAbility:
    """One thing that a camera is set up to recognise."""

    camera: str
    label: str
    """The label of the events that this ability produces; `person` stands for face recognition."""
    since_us: int = 0
    until_us: int | None = None
    """For sounds: the time up to which the camera's audio has been analysed."""
    first_us: int = 0
    """For sounds: when the camera's audio was analysed for the first time."""
    box: str = ""
    states: tuple[str, ...] = ()
    is_taught: bool = True
    missing_model: str = ""

    def serves(self, condition: Condition) -> bool:
        """Whether this ability can produce the events that a condition waits for, at any camera."""
        if self.label not in condition.implied_classes:
            return False
        wanted = {each.lower() for each in condition.states}
        return self.label != STATE or (
            condition.state_box.lower() in ("", self.box.lower())
            and (not wanted or any(each.lower() in wanted for each in self.states))
        )


@dataclass(frozen=True, slots=True)
class AbilityReader:
    """Loads what the cameras of this Kilocam are set up to recognise.

    `missing_model` gives the name of the model that a label needs and that is not installed. It may
    block.
    """

    database: TenantDatabase
    missing_model: Callable[[str], str]

    async def load(self, tenant: str) -> list[CameraAbility]:
        """The abilities of all cameras of a tenant, also of removed ones."""
        lacks_sounds = bool(await asyncio.to_thread(self.missing_model, SOUND))
        async with event_transaction(self.database, tenant) as transaction:
            found = await _load_microphones(transaction, tenant, has_model=not lacks_sounds)
            found += await _load_abilities(transaction, tenant)
        labels = {each.label for each in found}
        missing = await asyncio.to_thread(lambda: {e: self.missing_model(e) for e in labels})
        return [replace(each, missing_model=missing[each.label]) for each in found]


async def _load_abilities(transaction: Transaction, tenant: str) -> list[CameraAbility]:
    found = [
        CameraAbility(
            camera=box.camera,
            label=STATE,
            box=box.name,
            is_taught=box.is_taught,
            states=tuple(each.name for each in box.states),
        )
        for box in await load_state_boxes(transaction, tenant)
    ]
    found += [
        CameraAbility(camera=camera, label=PACKAGE, since_us=min(each.since_us for each in areas))
        for camera, areas in (await load_parcel_areas(transaction, tenant)).items()
    ]
    found += [
        CameraAbility(camera=each, label="person")
        for settings in await list_documents(transaction, tenant, FaceSettings)
        for each in settings.cameras
    ]
    return found


async def _load_microphones(
    transaction: Transaction, tenant: str, *, has_model: bool
) -> list[CameraAbility]:
    heard = await transaction.fetch(_SQL["heard_cameras" if has_model else "all_cameras"], tenant)
    if has_model:
        heard += await transaction.fetch(_SQL["imported_microphones"], tenant)
    rows = await transaction.fetch(_SQL["first_sound_ranges"], tenant)
    first = {row["camera"]: row["start_us"] for row in rows}
    found = (CameraAbility(label=SOUND, **row) for row in heard)
    return [replace(each, first_us=first.get(each.camera, each.since_us)) for each in found]
