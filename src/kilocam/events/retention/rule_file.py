"""The file with the retention rules of all cameras.

With it a machine applies the rules without the database, also to footage of cameras that others
record now. The control process writes it, and so does the process `retention` of a machine that
shares its database with others.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from kilocam.core import CameraKey, ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase
from kilocam.core.files import write_atomic
from kilocam.core.settings import CameraSettings, Settings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.retention.rule_store import (
    CameraRetention,
    RetentionRuleReader,
    RetentionRuleSet,
    RetentionValues,
)
from kilocam.fleet import DocumentStore
from kilocam.recording.log import RetentionPolicy


def rules_file(data: DataDir) -> Path:
    """The file. It lies beside the assignments, so that a backup has both or neither."""
    return data.assignments / "retention.rules"


@dataclass(frozen=True, slots=True, kw_only=True)
class MachineRules:
    """The rules as one machine follows them."""

    default: RetentionRule
    max_size: int | None
    """None: the limit follows the disks."""
    sources: Mapping[CameraKey, CameraRetention]
    """What decides the rule of each camera, beside the default."""
    policy: RetentionPolicy
    erased_tenants: Collection[str] = ()
    accepted_losses: Collection[str] = ()


def load_rules(
    data: DataDir, settings: Settings, assigned: Mapping[CameraKey, int] | None = None
) -> MachineRules | None:
    """The rules; None if they are not known yet, and nothing may be deleted.

    `assigned` has the `keep` of the cameras in a recorder's assignment. That is enough for a
    machine that has never had a database, in which longer rules could be.

    Raises:
        ConfigError: the file is damaged.
        OSError: it cannot be read.
    """
    file = rules_file(data)
    try:
        rules = RetentionRuleSet.model_validate_json(file.read_bytes())
    except FileNotFoundError:
        if assigned is None or settings.database.url or data.postgres.exists():
            return None
        rules = RetentionRuleSet()
    except ValueError:
        raise ConfigError(
            f"retention rules {file} are damaged, so no footage is deleted by age; restart "
            "Kilocam, which writes them again"
        ) from None
    return resolve_rules(settings, rules, assigned or {})


def resolve_rules(
    settings: Settings, rules: RetentionRuleSet, assigned: Mapping[CameraKey, int]
) -> MachineRules:
    """Complete the stored rules.

    A single machine takes its settings file as it is now, which the database may not know yet.
    Several machines all follow the settings file of the control process.
    """
    if not settings.is_shared or rules.default is None:
        rules = rules.with_file(settings.storage)
    default = rules.rule
    sources = {key: retention for retention, keys in rules.cameras for key in keys}
    for camera in settings.camera:
        key = CameraKey(camera.tenant, camera.id)
        if key not in sources or not settings.is_shared:
            groups = sources[key].groups if key in sources else ()
            sources[key] = CameraRetention(own=RetentionValues.of_settings(camera), groups=groups)
    # A camera that was just added or removed. Its assignment does not know a chosen default.
    for key in assigned.keys() - sources.keys():
        keep_us = max(assigned[key], default.keep_us if rules.chosen.keep_us else 0)
        sources[key] = CameraRetention(own=RetentionValues(keep_us=keep_us))
    resolved = {each: each.rule(default) for each in set(sources.values())}
    return MachineRules(
        default=default,
        max_size=rules.max_size(settings.storage),
        sources=sources,
        policy=RetentionPolicy({key: resolved[each] for key, each in sources.items()}),
        erased_tenants=rules.erased_tenants,
        accepted_losses=rules.accepted_losses,
    )


class RetentionRuleFile:
    """Reads the file again only after it has changed; its methods block."""

    def __init__(self, data: DataDir, settings: Settings) -> None:
        self._data = data
        self._settings = settings
        self._read_for: object = ()
        self._rules: MachineRules | None = None

    def rules(self, assigned: Mapping[CameraKey, int] | None = None) -> MachineRules | None:
        """See `load_rules`; the same object while nothing has changed."""
        try:
            status = rules_file(self._data).stat()
            state = status.st_mtime_ns, status.st_ino
        except FileNotFoundError:
            state = 0, 0
        if (state, assigned) != self._read_for:
            self._rules = load_rules(self._data, self._settings, assigned)
            self._read_for = state, assigned
        return self._rules

    def policy(self, assigned: Mapping[CameraKey, int] | None = None) -> RetentionPolicy | None:
        """The rule of each camera, if the rules are known."""
        rules = self.rules(assigned)
        return rules.policy if rules else None

    def is_erased(self, tenant: str) -> bool:
        """Whether this machine knows that a tenant was erased."""
        with suppress(ConfigError, OSError):  # the recorder reports it
            self.rules()
        return self._rules is not None and tenant in self._rules.erased_tenants

    def default_keep_us(self) -> int:
        """The default `keep`; that of the settings until the rules have been read."""
        with suppress(ConfigError, OSError):  # the recorder reports it
            self.rules()
        return self._rules.default.keep_us if self._rules else self._settings.storage.keep


class RetentionRuleCopy:
    """Keeps the file equal to the database; methods raise `DatabaseError` and `OSError`."""

    def __init__(self, data: DataDir, settings: Settings, control: ControlDatabase) -> None:
        self.longest_us = RetentionRuleSet().with_file(settings.storage).rule.longest_us
        """The longest retention of any camera, or of the default."""
        self.cameras: Mapping[CameraKey, RetentionRule] = {}
        """The rule of each camera; empty until the rules are read."""
        self._data = data
        self._settings = settings
        self._reader = RetentionRuleReader(control)
        self._written: RetentionRuleSet | None = None

    async def declare(self, documents: DocumentStore) -> None:
        """Store the rules of the settings file; only the control process does."""
        left = () if self._settings.is_shared else None
        await self._reader.declare(documents, self._settings, left)

    async def declare_all(
        self, documents: DocumentStore, cameras: Sequence[CameraSettings], left: Collection[str]
    ) -> None:
        """Store the rules of the cameras in the settings files of all machines."""
        settings = self._settings.model_copy(update={"camera": list(cameras)})
        await self._reader.declare(documents, settings, left)

    async def refresh(self) -> None:
        """Write the file if the rules have changed."""
        rules = await self._reader.read()
        if rules is self._written or rules.default is None:
            return
        found = resolve_rules(self._settings, rules, {})
        policy, default = found.policy, found.default
        self.longest_us = max(rule.longest_us for rule in (default, *policy.cameras.values()))
        self.cameras = policy.cameras
        if rules != self._written:
            text = rules.model_dump_json(exclude_none=True)
            await asyncio.to_thread(write_atomic, rules_file(self._data), text)
        self._written = rules
