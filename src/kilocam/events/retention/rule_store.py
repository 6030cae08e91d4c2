"""Retention rules of cameras and groups, and which rule a camera follows.

A camera's own values come first, then the longest rule of its groups, then the default. That
has the values of the settings file, and for the rest those that were chosen in the web UI. The
camera's own `keep` is part of the camera; all other values are documents.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Self

from pydantic import BaseModel, ConfigDict

from kilocam.core import CameraKey, skip_partial_outage
from kilocam.core.database import SYSTEM, ControlDatabase, LastKnownRows, Row
from kilocam.core.database.named_queries import load_queries
from kilocam.core.settings import CameraSettings, Settings, StorageSettings
from kilocam.core.types.retention_rule import RetentionRule, longest_rule
from kilocam.fleet.camera_details import CameraDetails
from kilocam.fleet.documents import Document, DocumentStore
from kilocam.fleet.errors import FleetNotFound

_SQL = load_queries("kilocam.events.retention")
DEFAULT_RULE_ID = "default"
"""The rule of the settings file, in the system tenant."""
CHOSEN_RULE_ID = "chosen"
"""The default that was chosen through the API, in the system tenant."""
RULE_FIELDS = {
    "keep": "keep_us",
    "keep_events": "events_us",
    "keep_key_frames": "key_frames_us",
    "before_event": "before_us",
    "after_event": "after_us",
}
"""The name of each value in the settings and the API, and in `RetentionValues`."""


class RetentionValues(BaseModel):
    """The values of a rule that were set; see `RetentionRule`."""

    model_config = ConfigDict(frozen=True)

    keep_us: int | None = None
    events_us: int | None = None
    key_frames_us: int | None = None
    before_us: int | None = None
    after_us: int | None = None

    @classmethod
    def of_settings(cls, section: StorageSettings | CameraSettings) -> Self:
        """The values of `[storage]` or of a `[[camera]]`."""
        return cls(
            keep_us=section.keep,
            events_us=section.keep_events,
            key_frames_us=section.keep_key_frames,
            before_us=section.before_event,
            after_us=section.after_event,
        )

    @property
    def given(self) -> dict[str, int]:
        """The values that were set, by name."""
        return self.model_dump(exclude_none=True)

    def over(self, base: RetentionRule) -> RetentionRule:
        """The rule with these values, and those of `base` for the rest."""
        return replace(base, **self.given)


class StoredRetentionRule(Document):
    """The values of `camera/ID` or `group/NAME`."""

    KIND = "retention rule"
    MAX_COUNT = 100_000

    values: RetentionValues = RetentionValues()
    declared: bool = False
    """A copy of the settings file, for machines that have another one."""
    in_settings: tuple[str, ...] = ()
    """Of `DEFAULT_RULE_ID`: the keys that the file sets."""
    max_size: int | None = None
    """Of `CHOSEN_RULE_ID`: the limit for each machine whose file has none."""
    accepted_losses: tuple[str, ...] = ()
    """Of `CHOSEN_RULE_ID`: the ids of missing footage that is no longer to be reported."""


class StorageDefaults(BaseModel):
    """The default rule and the size limit, with their sources."""

    model_config = ConfigDict(frozen=True)

    default: RetentionValues | None = None
    """Of the settings file of the control process; None until that has stored it."""
    in_settings: tuple[str, ...] = ()
    """The keys that this file sets; the other values of `default` are built in."""
    chosen: RetentionValues = RetentionValues()
    chosen_size: int | None = None
    accepted_losses: tuple[str, ...] = ()

    @classmethod
    def of_documents(cls, documents: Iterable[StoredRetentionRule]) -> Self:
        """From the rules of the system tenant."""
        by_id = {each.id: each for each in documents}
        file, chosen = by_id.get(DEFAULT_RULE_ID), by_id.get(CHOSEN_RULE_ID, StoredRetentionRule())
        return cls(
            default=file.values if file else None,
            in_settings=file.in_settings if file else (),
            chosen=chosen.values,
            chosen_size=chosen.max_size,
            accepted_losses=chosen.accepted_losses,
        )

    def with_file(self, storage: StorageSettings) -> Self:
        """The same choices under another settings file."""
        file = {"default": RetentionValues.of_settings(storage), "in_settings": _set_keys(storage)}
        return self.model_copy(update=file)

    @property
    def rule(self) -> RetentionRule:
        """The rule of cameras without another one; it needs `default`."""
        assert self.default is not None
        overruled = dict.fromkeys(RULE_FIELDS[key] for key in self.in_settings)
        chosen = self.chosen.model_copy(update=overruled)
        return chosen.over(self.default.over(RetentionRule(keep_us=0)))

    def max_size(self, storage: StorageSettings) -> int | None:
        """The limit of the machine with these settings; None if it follows the disks."""
        return storage.max_size or self.chosen_size


def _set_keys(storage: StorageSettings) -> tuple[str, ...]:
    return tuple(key for key in RULE_FIELDS if key in storage.model_fields_set)


async def load_defaults(documents: DocumentStore, storage: StorageSettings) -> StorageDefaults:
    """From the database, as the settings file of the control process may differ from `storage`."""
    found = StorageDefaults.of_documents(await documents.list(SYSTEM, StoredRetentionRule))
    return found if found.default else found.with_file(storage)


async def load_default_keep_us(documents: DocumentStore, storage: StorageSettings) -> int:
    """How long all footage stays by default."""
    return (await load_defaults(documents, storage)).rule.keep_us


class CameraRetention(BaseModel):
    """What decides the rule of a camera."""

    model_config = ConfigDict(frozen=True)

    own: RetentionValues = RetentionValues()
    groups: tuple[RetentionValues, ...] = ()

    @classmethod
    def of_camera(
        cls,
        camera: str,
        keep_us: int | None,
        groups: Iterable[str],
        stored: Mapping[str, RetentionValues],
    ) -> Self:
        """Choose from the `stored` rules of the camera's tenant, which are by id."""
        own = stored.get(f"camera/{camera}", RetentionValues())
        ids = sorted(f"group/{name}" for name in groups)
        return cls(
            own=own.model_copy(update={"keep_us": keep_us}),
            groups=tuple(stored[id_] for id_ in ids if id_ in stored),
        )

    def rule(self, default: RetentionRule) -> RetentionRule:
        """The rule that the camera follows."""
        of_groups = [group.over(default) for group in self.groups]
        return self.own.over(longest_rule(of_groups) if of_groups else default)


class RetentionRuleSet(StorageDefaults):
    """The retention of all cameras of the installation; cameras that are alike are listed once."""

    cameras: tuple[tuple[CameraRetention, tuple[CameraKey, ...]], ...] = ()
    erased_tenants: tuple[str, ...] = ()


class RetentionRuleReader:
    """Reads the rules of all tenants; methods raise `DatabaseError`."""

    def __init__(self, control: ControlDatabase) -> None:
        self._control = control
        self._rows = LastKnownRows(control, "retention")
        self._rules = RetentionRuleSet()

    async def read(self) -> RetentionRuleSet:
        """The current rules; the same object while nothing has changed."""
        rows = await self._rows.read_changed(
            _SQL["fingerprint"], _SQL["rules_and_cameras"], *_KINDS
        )
        if rows is not None:
            self._rules = _rule_set(rows)
        return self._rules

    async def declare(
        self, documents: DocumentStore, settings: Settings, left: Collection[str] | None = None
    ) -> None:
        """Store the rules of the settings file, and remove those that have left it.

        Among several machines `left` has the cameras that have left all files, as `tenant/id`.
        """
        wanted = {
            (camera.tenant, f"camera/{camera.id}"): RetentionValues.of_settings(camera).model_copy(
                update={"keep_us": None}
            )
            for camera in settings.camera
        }
        wanted[SYSTEM, DEFAULT_RULE_ID] = RetentionValues.of_settings(settings.storage)
        read = await self._control.fetch_tenants(_SQL["rules"], StoredRetentionRule.KIND)
        stored = {
            (row["tenant"], row["id"]): StoredRetentionRule(**row["data"]) for row in read.rows
        }
        for (tenant, id_), values in wanted.items():
            keys = _set_keys(settings.storage) if id_ == DEFAULT_RULE_ID else ()
            rule = StoredRetentionRule(id=id_, values=values, declared=True, in_settings=keys)
            if values.given and rule != stored.get((tenant, id_)):
                with suppress(FleetNotFound), skip_partial_outage():  # erased, or away
                    await documents.put(tenant, rule)
        for (tenant, id_), rule in stored.items():
            found = wanted.get((tenant, id_))
            camera = f"{tenant}/{id_.removeprefix('camera/')}"
            if found is None and left is not None and camera not in left:
                continue
            if rule.declared if found is None else not found.given:
                with suppress(FleetNotFound), skip_partial_outage():
                    await documents.remove(tenant, StoredRetentionRule, id_)


_KINDS = StoredRetentionRule.KIND, CameraDetails.KIND


def _rule_set(rows: Sequence[Row]) -> RetentionRuleSet:
    stored: dict[str, dict[str, RetentionValues]] = defaultdict(dict)
    for row in rows:
        if row["rule"] is not None:
            stored[row["tenant"]][row["id"]] = StoredRetentionRule(**row["rule"]).values
    alike: dict[CameraRetention, list[CameraKey]] = defaultdict(list)
    for row in rows:
        if row["rule"] is None:
            tenant, camera = row["tenant"], row["id"]
            groups = row["groups"] or ()
            retention = CameraRetention.of_camera(camera, row["keep_us"], groups, stored[tenant])
            alike[retention].append(CameraKey(tenant, camera))
    of_system = (StoredRetentionRule(**row["rule"]) for row in rows if row["tenant"] == SYSTEM)
    return RetentionRuleSet(
        **dict(StorageDefaults.of_documents(of_system)),
        cameras=tuple((retention, tuple(keys)) for retention, keys in alike.items()),
        erased_tenants=tuple(tenant for tenant, rules in stored.items() if "erased" in rules),
    )
