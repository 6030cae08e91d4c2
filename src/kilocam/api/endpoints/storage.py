"""Endpoints on retention: the rules, their default, and how many days fit."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.core.units import DAY_US
from kilocam.events.retention.default_rule import (
    ChangeDefaultRetention,
    DefaultLossOut,
    DefaultRetention,
    DefaultRetentionOut,
)
from kilocam.events.retention.folder_reports import FolderReport
from kilocam.events.retention.preview import (
    FootageLossOut,
    PlannedChange,
    RetentionPreview,
    sum_losses,
)
from kilocam.events.retention.rule_changes import (
    ChangeRetention,
    RetentionRuleList,
    RetentionRuleOut,
    RetentionRules,
)
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_forecast import StoreForecast, forecast_store
from kilocam.events.retention.store_reports import StoreReport, store_problems, store_summary
from kilocam.fleet import Role
from kilocam.fleet.access import Caller
from kilocam.fleet.reports import ReportReader


class DiskForecastOut(ApiModel):
    """The space for the footage of all tenants. Further tenants get 0 for all but the days."""

    used_bytes: int
    capacity_bytes: Annotated[int, Field(description="The size limit, or less on small disks.")]
    bytes_per_day: int
    needed_bytes: Annotated[int, Field(description="What the rules need at this rate.")]
    promised_days: Annotated[float, Field(description="The longest rule of a recorded camera.")]
    days_that_fit: Annotated[
        float | None,
        Field(description="The age that footage can reach; `null` while nothing is recorded."),
    ]
    warnings: Annotated[
        list[str], Field(description="Why footage goes, or will go, earlier than promised.")
    ]
    problems: Annotated[list[str], Field(description="Why footage is not thinned.")]


class MachineForecastOut(DiskForecastOut):
    """The disks of one machine."""

    machine: str


class StoreSpaceOut(ApiModel):
    """The space of a folder that is the object store. When it is full, it takes no more copies."""

    name: str
    stored_bytes: int
    free_bytes: int
    days_that_fit: Annotated[float | None, Field(description="`null` while nothing is recorded.")]
    is_short: Annotated[bool, Field(description="The rules need more than it can take.")]


class RetentionOut(DiskForecastOut):
    """All machines together; `days_that_fit` is that of the machine that is shortest of space."""

    machines: Annotated[
        list[MachineForecastOut], Field(description="Only in an installation with several.")
    ]
    has_object_store: Annotated[bool, Field(description="Old footage need not fit on the disks.")]
    object_store: Annotated[str, Field(description="The state of the object store.")]
    object_store_problems: Annotated[list[str], Field(description="Why copies fail or are late.")]
    object_store_space: Annotated[
        StoreSpaceOut | None, Field(description="`null` for S3, and while a folder is away.")
    ]
    missing_footage: Annotated[
        list[str], Field(description="Footage that is gone although Kilocam did not delete it.")
    ]


class PreviewRetention(ApiModel):
    """Changes that would be made together."""

    changes: Annotated[list[PlannedChange], Field(max_length=2000)]


@dataclass(eq=False, repr=False)
class RetentionEndpoints(EndpointSet):
    """The endpoints; `store` has what the machines report about their copies."""

    rules: RetentionRules
    previews: RetentionPreview
    reports: ReportReader[StorageReport]
    store: ReportReader[StoreReport] | None
    folders: ReportReader[FolderReport]

    @endpoint(
        name="get_retention",
        summary="Get how many days of footage fit, and warnings; works without the database.",
        method="GET",
        path="/v1/retention",
        needs=Role.OPERATOR,
    )
    async def forecast(self, caller: Caller, _given: Nothing) -> RetentionOut:
        """The reports of the recorders."""
        return await self.summarise(caller, await self.reports.current())

    @endpoint(
        name="list_retention_rules",
        summary="List the retention rules of groups and cameras.",
        method="GET",
        path="/v1/retention/rules",
        needs=Role.OPERATOR,
    )
    async def list_rules(self, caller: Caller, _given: Nothing) -> RetentionRuleList:
        """The rules of the tenant."""
        return await self.rules.list_rules(caller.tenant)

    @endpoint(
        name="change_retention_rule",
        summary="Change the retention of a camera or a group, also for stored footage.",
        method="PATCH",
        path="/v1/retention/rules",
        needs=Role.OPERATOR,
    )
    async def change(self, caller: Caller, given: ChangeRetention) -> RetentionRuleOut:
        """The recorders follow within seconds."""
        return await self.rules.change(caller, given)

    @endpoint(
        name="preview_retention",
        summary="Get how much stored footage changes of retention would delete.",
        method="POST",
        path="/v1/retention/preview",
        needs=Role.OPERATOR,
    )
    async def preview(self, caller: Caller, given: PreviewRetention) -> FootageLossOut:
        """The loss of all cameras together; nothing is changed."""
        return sum_losses((await self.previews.losses(caller.tenant, given.changes)).values())

    async def summarise(self, caller: Caller, reports: Sequence[StorageReport]) -> RetentionOut:
        """The sum of reports. Machines and the store are no concern of other tenants."""
        is_owner = caller.is_owner
        names = sorted({each.machine for each in reports} - {""}) if is_owner else []
        machines = [
            MachineForecastOut(
                machine=name, **dict(_forecast([e for e in reports if e.machine == name]))
            )
            for name in names
        ]
        total = _forecast(reports, with_names=is_owner)
        copies = await self.store.current() if self.store else []
        if (space := forecast_store(reports, copies)) and space.warning:
            total = total.model_copy(update={"warnings": [*total.warnings, space.warning]})
        copies, folders = (copies, await self.folders.current()) if is_owner else ([], [])
        return RetentionOut(
            **dict(total if is_owner else _without_totals(total)),
            machines=machines,
            has_object_store=bool(self.rules.storage.cold)
            or any(each.has_store for each in reports),
            object_store=store_summary(copies),
            object_store_problems=store_problems(copies),
            object_store_space=_store_space(space) if space and is_owner else None,
            missing_footage=[
                f"machine {each.id}: {loss.text}" if each.id else loss.text
                for each in folders
                for loss in each.losses
            ],
        )


@dataclass(eq=False, repr=False)
class DefaultRetentionEndpoints(EndpointSet):
    """The endpoints on the default retention and the size limit."""

    defaults: DefaultRetention
    retention: RetentionEndpoints

    @endpoint(
        name="get_default_retention",
        summary="Get the default retention and the size limit.",
        method="GET",
        path="/v1/retention/default",
        needs=Role.OPERATOR,
    )
    async def get(self, caller: Caller, _given: Nothing) -> DefaultRetentionOut:
        """The values that apply."""
        return await self.defaults.get(caller)

    @endpoint(
        name="forecast_default_retention",
        summary="Get how many days would fit with another default or size limit.",
        method="GET",
        path="/v1/retention/default/forecast",
        needs=Role.OPERATOR,
    )
    async def forecast(self, caller: Caller, given: ChangeDefaultRetention) -> RetentionOut:
        """Nothing is changed."""
        return await self.retention.summarise(caller, await self.defaults.forecast(caller, given))

    @endpoint(
        name="preview_default_retention",
        summary="Get how much stored footage another default or size limit would delete.",
        method="POST",
        path="/v1/retention/default/preview",
        needs=Role.ADMIN,
    )
    async def preview_default(
        self, caller: Caller, given: ChangeDefaultRetention
    ) -> DefaultLossOut:
        """Nothing is changed."""
        return await self.defaults.measure_loss(caller, given)

    @endpoint(
        name="change_default_retention",
        summary="Change the default retention or the size limit, also for stored footage.",
        method="PATCH",
        path="/v1/retention/default",
        needs=Role.ADMIN,
    )
    async def change_default(
        self, caller: Caller, given: ChangeDefaultRetention
    ) -> DefaultRetentionOut:
        """The recorders of all machines follow within seconds."""
        return await self.defaults.change(caller, given)

    @endpoint(
        name="accept_missing_footage",
        summary="Stop reporting the footage that is missing from the disks now.",
        method="POST",
        path="/v1/retention/missing-footage/accept",
        needs=Role.ADMIN,
    )
    async def accept_missing(self, caller: Caller, _given: Nothing) -> Nothing:
        """Health and `kilocam verify` follow within seconds."""
        await self.defaults.accept_losses(caller, await self.retention.folders.current())
        return Nothing()


def _store_space(space: StoreForecast) -> StoreSpaceOut:
    return StoreSpaceOut(
        name=space.name,
        stored_bytes=space.stored_bytes,
        free_bytes=space.free_bytes,
        days_that_fit=None if space.fits_us is None else round(space.fits_us / DAY_US, 4),
        is_short=space.is_short,
    )


def _forecast(reports: Sequence[StorageReport], *, with_names: bool = False) -> DiskForecastOut:
    def named(report: StorageReport, text: str) -> str:
        return f"machine {report.machine}: {text}" if with_names and report.machine else text

    measured = [(e.fits_us, e.promised_us) for e in reports if e.fits_us is not None]
    # The machine with the least room for its own promise.
    fits_us, promised_us = min(measured, key=lambda each: each[0] - each[1], default=(None, 0))
    return DiskForecastOut(
        used_bytes=sum(each.used_bytes for each in reports),
        capacity_bytes=sum(each.capacity_bytes for each in reports),
        bytes_per_day=round(sum(each.bytes_per_s for each in reports) * 86_400),
        needed_bytes=sum(each.needed_bytes for each in reports),
        promised_days=round(promised_us / DAY_US, 4),
        days_that_fit=None if fits_us is None else round(fits_us / DAY_US, 4),
        warnings=[named(each, each.warning) for each in reports if each.warning],
        problems=[named(each, each.thinning_problem) for each in reports if each.thinning_problem],
    )


def _without_totals(total: DiskForecastOut) -> DiskForecastOut:
    """For a further tenant: only how old its footage can get."""
    warning = "the disks are short of space, so footage may go early: tell the operator"
    return _forecast([]).model_copy(
        update={"days_that_fit": total.days_that_fit, "warnings": [warning] * bool(total.warnings)}
    )
