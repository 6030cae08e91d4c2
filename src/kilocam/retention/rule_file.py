"""The file with the retention rules of all cameras.

With it a machine applies the rules without the database, also to footage of cameras that others
record now. The control process writes it, and so does the process `retention` of a machine that
shares its database with others.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from kilocam.core import CameraKey, ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.files import write_atomic
from kilocam.core.settings import CameraSettings, Settings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.database import ControlDatabase
from kilocam.fleet import DocumentStore
from kilocam.record import RetentionPolicy
from kilocam.retention.rule_store import (
    CameraRetention,
    RetentionRuleReader,
    RetentionRuleSet,
    RetentionValues,
    default_rule,
)


def rules_file(data: DataDir) -> Path:
    """The file. It lies beside the assignments, so that a backup has both or neither."""
    return data.assignments / "retention.rules"


def load_policy(
    data: DataDir, settings: Settings, assigned: Mapping[CameraKey, int] | None = None
) -> RetentionPolicy | None:
    """The rule of each camera; None if the rules are not known yet, and nothing may be deleted.

    `assigned` has the `keep` of the cameras in a recorder's assignment. On a single machine that is
    enough until the file exists, as it does before any other rule can be set.

    Raises:
        ConfigError: the file is damaged.
        OSError: it cannot be read.
    """
    file = rules_file(data)
    try:
        rules = RetentionRuleSet.model_validate_json(file.read_bytes())
    except FileNotFoundError:
        if assigned is None or settings.is_shared:
            return None
        rules = RetentionRuleSet()
    except ValueError:
        raise ConfigError(
            f"retention rules {file} are damaged, so no footage is deleted by age; restart "
            "Kilocam, which writes them again"
        ) from None
    return resolve_policy(settings, rules, assigned or {})


def resolve_policy(
    settings: Settings, rules: RetentionRuleSet, assigned: Mapping[CameraKey, int]
) -> RetentionPolicy:
    """Complete the stored rules.

    A single machine takes its settings file as it is now, which the database may not know yet.
    Several machines all follow the settings file of the control process.
    """
    default = default_rule(settings.storage)
    if settings.is_shared and rules.default is not None:
        default = rules.default.over(RetentionRule(keep_us=0))
    cameras = {key: replace(default, keep_us=keep_us) for key, keep_us in assigned.items()}
    stored: dict[CameraKey, CameraRetention] = {}
    for retention, keys in rules.cameras:
        stored |= dict.fromkeys(keys, retention)
        cameras |= dict.fromkeys(keys, retention.rule(default))
    for camera in settings.camera:
        key = CameraKey(camera.tenant, camera.id)
        if key not in stored or not settings.is_shared:
            groups = stored[key].groups if key in stored else ()
            own = RetentionValues.of_settings(camera)
            cameras[key] = CameraRetention(own=own, groups=groups).rule(default)
    return RetentionPolicy(cameras)


class RetentionRuleFile:
    """Reads the file again only after it has changed."""

    def __init__(self, data: DataDir, settings: Settings) -> None:
        self._data = data
        self._settings = settings
        self._read_for: object = ()
        self._policy: RetentionPolicy | None = None

    def policy(self, assigned: Mapping[CameraKey, int] | None = None) -> RetentionPolicy | None:
        """See `load_policy`; the same object while nothing has changed."""
        try:
            status = rules_file(self._data).stat()
            state = status.st_mtime_ns, status.st_ino
        except FileNotFoundError:
            state = 0, 0
        if (state, assigned) != self._read_for:
            self._policy = load_policy(self._data, self._settings, assigned)
            self._read_for = state, assigned
        return self._policy


class RetentionRuleCopy:
    """Keeps the file equal to the database; methods raise `DatabaseError` and `OSError`."""

    def __init__(self, data: DataDir, settings: Settings, control: ControlDatabase) -> None:
        self.longest_us = default_rule(settings.storage).longest_us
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
        policy = resolve_policy(self._settings, rules, {})
        default = default_rule(self._settings.storage)
        self.longest_us = max(rule.longest_us for rule in (default, *policy.cameras.values()))
        self.cameras = policy.cameras
        if rules != self._written:
            text = rules.model_dump_json(exclude_none=True)
            await asyncio.to_thread(write_atomic, rules_file(self._data), text)
        self._written = rules
