"""The default retention and the size limit, which apply to all tenants."""

import asyncio
import shutil
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from pydantic import Field

from kilocam.core.settings import StorageSettings
from kilocam.core.types.api_model import ApiModel
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.preview import (
    FootageLossOut,
    PlannedChange,
    RetentionPreview,
    sum_losses,
)
from kilocam.events.retention.rule_changes import OwnKeepOut, RetentionDurations, format_durations
from kilocam.events.retention.rule_store import (
    CHOSEN_RULE_ID,
    StorageDefaults,
    StoredRetentionRule,
    load_defaults,
)
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.fleet import SYSTEM, Fleet, InvalidField, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.reports import ReportReader
from kilocam.recording.log.maintain.storage_usage import default_size_limit


class ChangeDefaultRetention(RetentionDurations):
    """The values that change; all others stay. `null`: the built-in value."""

    max_bytes: Annotated[
        int | None, Field(ge=10**6, le=2**53, description="Limit for the footage on each machine.")
    ] = None
    for_all_cameras: Annotated[
        bool, Field(description="Remove the `keep` of your cameras and groups, so all follow.")
    ] = False

    def over(self, old: StoredRetentionRule) -> StoredRetentionRule:
        """The stored choice after this change."""
        return old.replace(
            values=old.values.model_copy(update=self.changed_values()),
            max_size=self.max_bytes if "max_bytes" in self.model_fields_set else old.max_size,
        )


class DefaultRetentionOut(ApiModel):
    """The retention of cameras without a rule, and the size limit."""

    rule: RetentionDurations
    max_bytes: Annotated[int, Field(description="For each machine; 0 for further tenants.")]
    in_settings: Annotated[list[str], Field(description="Fields that the settings file decides.")]
    machines_with_limit: Annotated[
        list[str], Field(description="Machines whose own file has `storage.max_size`.")
    ]
    may_change: bool
    follows_disks: Annotated[bool, Field(description="No size limit was set: the disks decide.")]
    disk_bytes: Annotated[int, Field(description="The limit that follows the disks.")]
    own_keeps: Annotated[
        list[OwnKeepOut], Field(description="The owner's cameras that do not follow `keep`.")
    ]


class DefaultLossOut(FootageLossOut):
    """Stored footage of all tenants that would go at once."""

    over_limit_bytes: Annotated[
        int, Field(description="What a lower size limit takes off the disks.")
    ]


@dataclass(frozen=True, slots=True)
class DefaultRetention:
    """Reads and changes them; `storage` and `folders` are of this machine's settings."""

    fleet: Fleet
    storage: StorageSettings
    reports: ReportReader[StorageReport]
    preview: RetentionPreview
    folders: Sequence[Path]

    async def get(self, caller: Caller) -> DefaultRetentionOut:
        """The values that apply, and who decides them."""
        defaults = await load_defaults(self.fleet.documents, self.storage)
        limits = {each.machine: each.size_in_settings for each in await self.reports.current()}
        if not any(limits):  # a single machine, whose report may be from before its start
            limits = {"": self.storage.max_size}
        is_fixed, disk_bytes = all(limits.values()), await self.default_limit()
        size = max(filter(None, limits.values())) if is_fixed else defaults.chosen_size
        machines = sorted(name for name, limit in limits.items() if name and limit)
        own = await self.preview.rules.own_keeps(caller.tenant) if caller.is_owner else None
        return DefaultRetentionOut(
            rule=format_durations(defaults.rule),
            max_bytes=(size or disk_bytes) if caller.is_owner else 0,
            in_settings=[*defaults.in_settings, *["max_bytes"] * is_fixed],
            machines_with_limit=machines if caller.is_owner else [],
            may_change=caller.is_owner and caller.principal.role is Role.ADMIN,
            follows_disks=size is None,
            disk_bytes=disk_bytes if caller.is_owner else 0,
            own_keeps=own.cameras if own else [],
        )

    async def default_limit(self) -> int:
        """The size limit that follows the disks, of the machine that has the largest."""
        limits = Counter[str]()
        for each in await self.reports.current():
            limits[each.machine] += each.default_limit
        return max(limits.values(), default=0) or await asyncio.to_thread(self._limit_of_free_space)

    def _limit_of_free_space(self) -> int:
        """Until a recorder has measured its footage."""
        by_disk = {}
        for folder in self.folders:
            with suppress(OSError):  # a missing disk has no space
                by_disk[folder.stat().st_dev] = default_size_limit(shutil.disk_usage(folder).free)
        return sum(by_disk.values())

    async def forecast(self, caller: Caller, given: ChangeDefaultRetention) -> list[StorageReport]:
        """Computed here, so it follows a change before the recorders report again."""
        # With values of its own, a further tenant could work the sizes out.
        values = given.model_dump(exclude_none=True) if caller.is_owner else {}
        planned = await self._planned(ChangeDefaultRetention(**values))
        reports = await self.reports.current()
        if given.for_all_cameras and caller.is_owner:
            own = await self.preview.rules.own_keeps(caller.tenant)
            reports = [
                each.replace(rates=[(own.after(source), rate) for source, rate in each.rates])
                for each in reports
            ]
        return [each.under(planned.rule, planned.chosen_size) for each in reports]

    async def measure_loss(self, caller: Caller, given: ChangeDefaultRetention) -> DefaultLossOut:
        """The loss; nothing is changed."""
        await self._check(caller, given)
        planned, losses = await self._planned(given), list[FootageLossOut]()
        resets = await self._resets(caller, given)
        for tenant in {*await self.fleet.tenant_ids()} - {SYSTEM}:
            changes = resets if tenant == caller.tenant else ()
            losses += (await self.preview.losses(tenant, changes, planned.rule)).values()
        over = sum(
            max(0, each.used_bytes - (planned.chosen_size or each.default_limit))
            for each in await self.reports.current()
            if "max_bytes" in given.model_fields_set and not each.size_in_settings
        )
        return DefaultLossOut(**dict(sum_losses(losses)), over_limit_bytes=over)

    async def change(self, caller: Caller, given: ChangeDefaultRetention) -> DefaultRetentionOut:
        """Store the values; the recorders of all machines follow within seconds."""
        await self._check(caller, given)
        await self.fleet.documents.change_or(
            SYSTEM, StoredRetentionRule(id=CHOSEN_RULE_ID), given.over
        )
        # Afterwards, so that no camera follows a shorter earlier default for a moment.
        for change in await self._resets(caller, given):
            await self.preview.rules.change(caller, change)
        return await self.get(caller)

    async def accept_losses(self, caller: Caller, reports: Sequence[FolderReport]) -> None:
        """Tell the recorders that the footage which they miss now will not come back."""
        if not caller.is_owner:
            raise Problem(403, "forbidden", "the disks belong to all tenants: tell the operator")
        ids = tuple(loss.id for report in reports for loss in report.losses)
        await self.fleet.documents.change_or(
            SYSTEM,
            StoredRetentionRule(id=CHOSEN_RULE_ID),
            lambda old: old.replace(accepted_losses=ids),
        )

    async def _resets(self, caller: Caller, given: ChangeDefaultRetention) -> list[PlannedChange]:
        """The changes for `for_all_cameras`; groups first, whose rule a camera would follow."""
        if not given.for_all_cameras:
            return []
        changes = (await self.preview.rules.own_keeps(caller.tenant)).changes
        return [PlannedChange(**each.model_dump(exclude_unset=True)) for each in changes]

    async def _check(self, caller: Caller, given: ChangeDefaultRetention) -> None:
        present = await self.get(caller)
        if not present.may_change:
            raise Problem(
                403,
                "forbidden",
                "the default applies to all tenants: set a rule for a group instead",
            )
        for field in present.in_settings:
            if field in given.model_fields_set:
                key = "max_size" if field == "max_bytes" else field
                raise InvalidField(field, f"storage.{key} is in the settings file: change it there")

    async def _planned(self, given: ChangeDefaultRetention) -> StorageDefaults:
        old = await load_defaults(self.fleet.documents, self.storage)
        new = given.over(StoredRetentionRule(values=old.chosen, max_size=old.chosen_size))
        return old.model_copy(update={"chosen": new.values, "chosen_size": new.max_size})
