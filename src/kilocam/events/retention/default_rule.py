"""The default retention and the size limit, which apply to all tenants."""

from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.core.settings import StorageSettings
from kilocam.core.types.api_model import ApiModel
from kilocam.events.retention.preview import FootageLossOut, RetentionPreview, sum_losses
from kilocam.events.retention.rule_changes import RetentionDurations, format_durations
from kilocam.events.retention.rule_store import (
    CHOSEN_RULE_ID,
    StorageDefaults,
    StoredRetentionRule,
    load_defaults,
    size_in_settings,
)
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.fleet import SYSTEM, Fleet, InvalidField, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.reports import ReportReader

_BUILT_IN = StorageSettings()


class ChangeDefaultRetention(RetentionDurations):
    """The values that change; all others stay. `null`: the built-in value."""

    max_bytes: Annotated[
        int | None, Field(ge=10**6, le=2**53, description="Limit for the footage on each machine.")
    ] = None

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


class DefaultLossOut(FootageLossOut):
    """Stored footage of all tenants that would go at once."""

    over_limit_bytes: Annotated[
        int, Field(description="What a lower size limit takes off the disks.")
    ]


@dataclass(frozen=True, slots=True)
class DefaultRetention:
    """Reads and changes them; `storage` is of this machine's settings."""

    fleet: Fleet
    storage: StorageSettings
    reports: ReportReader[StorageReport]
    preview: RetentionPreview

    async def get(self, caller: Caller) -> DefaultRetentionOut:
        """The values that apply, and who decides them."""
        defaults = await load_defaults(self.fleet.documents, self.storage)
        limits = {each.machine: each.size_in_settings for each in await self.reports.current()}
        if not any(limits):  # a single machine, whose report may be from before its start
            limits = {"": size_in_settings(self.storage)}
        is_fixed = all(limits.values())
        size = max(filter(None, limits.values())) if is_fixed else defaults.max_size(_BUILT_IN)
        machines = sorted(name for name, limit in limits.items() if name and limit)
        return DefaultRetentionOut(
            rule=format_durations(defaults.rule),
            max_bytes=size if caller.is_owner else 0,
            in_settings=[*defaults.in_settings, *["max_bytes"] * is_fixed],
            machines_with_limit=machines if caller.is_owner else [],
            may_change=caller.is_owner and caller.principal.role is Role.ADMIN,
        )

    async def forecast(self, caller: Caller, given: ChangeDefaultRetention) -> list[StorageReport]:
        """Computed here, so it follows a change before the recorders report again."""
        # With values of its own, a further tenant could work the sizes out.
        values = given.model_dump(exclude_none=True) if caller.is_owner else {}
        planned = await self._planned(ChangeDefaultRetention(**values))
        rule, size = planned.rule, planned.max_size(_BUILT_IN)
        return [each.under(rule, size) for each in await self.reports.current()]

    async def measure_loss(self, caller: Caller, given: ChangeDefaultRetention) -> DefaultLossOut:
        """The loss; nothing is changed."""
        await self._check(caller, given)
        planned, losses = await self._planned(given), list[FootageLossOut]()
        for tenant in {*await self.fleet.tenant_ids()} - {SYSTEM}:
            losses += (await self.preview.losses(tenant, (), planned.rule)).values()
        size = planned.max_size(_BUILT_IN)
        over = sum(
            max(0, each.used_bytes - size)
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
        return await self.get(caller)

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
