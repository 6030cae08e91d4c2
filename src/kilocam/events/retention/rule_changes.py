"""Lists and changes the retention rules of cameras and groups."""

from dataclasses import dataclass
from typing import Annotated, override

from pydantic import Field

from kilocam.core import SITE_SCHEME, format_duration
from kilocam.core.settings import StorageSettings
from kilocam.core.types.api_model import ApiModel, WholeList
from kilocam.core.types.retention_rule import FOR_EVER_US, RetentionRule, check_margin
from kilocam.events.retention.rule_store import (
    RULE_FIELDS,
    CameraRetention,
    RetentionValues,
    StoredRetentionRule,
    load_defaults,
)
from kilocam.fleet import (
    Camera,
    CameraChange,
    CameraDetails,
    Fleet,
    InvalidField,
    OptionalName,
    parse_duration_field,
)
from kilocam.fleet.access import Caller

_Duration = Annotated[str | None, Field(max_length=30)]


class RetentionDurations(ApiModel):
    """The values of a retention rule, such as 30d. `null`: that of the groups, or the default."""

    keep: Annotated[_Duration, Field(description="How long all footage is stored.")] = None
    keep_events: Annotated[
        _Duration, Field(description="How long the footage of events is stored; 0s: no longer.")
    ] = None
    keep_key_frames: Annotated[
        _Duration, Field(description="How long key frames are stored; 0s: no longer.")
    ] = None
    before_event: Annotated[_Duration, Field(description="Stays with each event.")] = None
    after_event: Annotated[_Duration, Field(description="Stays with each event.")] = None

    def changed_values(self) -> dict[str, int | None]:
        """The checked values that were given, by their names in `RetentionValues`."""
        return {
            RULE_FIELDS[name]: _parse(name, getattr(self, name))
            for name in self.model_fields_set & RULE_FIELDS.keys()
        }


class ChangeRetention(RetentionDurations):
    """A camera or a group, and the values that change; all others stay."""

    camera: Annotated[str, Field(max_length=100)] = ""
    group: OptionalName = ""

    @override
    def changed_values(self) -> dict[str, int | None]:
        if bool(self.camera) == bool(self.group):
            raise InvalidField("camera", "a rule is for a camera or for a group: name one of them")
        return super().changed_values()


class RetentionRuleOut(ApiModel):
    """The retention of a camera or of a group."""

    camera: str
    group: str
    own: Annotated[RetentionDurations, Field(description="The values that were set for it.")]
    rule: Annotated[RetentionDurations, Field(description="The values that apply.")]


class RetentionRuleList(WholeList[RetentionRuleOut]):
    """Groups with a rule, and cameras that have one or are in such a group."""

    default: Annotated[RetentionDurations, Field(description="The rule of all other cameras.")]


class OwnKeepOut(ApiModel):
    """A camera whose own rule, or that of its group, says how long all footage stays."""

    camera: str
    keep: str
    in_settings: Annotated[bool, Field(description="The settings file decides it.")]


@dataclass(frozen=True, slots=True)
class OwnKeeps:
    """The exceptions from the default `keep` in a tenant."""

    cameras: list[OwnKeepOut]
    changes: list[ChangeRetention]
    """They remove each `keep` that is not in the settings file."""
    removed: set[RetentionValues]
    """The rules of cameras and groups that these changes concern."""

    def after(self, source: CameraRetention) -> CameraRetention:
        """What decides the rule of a camera after the changes."""

        def reset(values: RetentionValues) -> RetentionValues:
            return values.model_copy(update={"keep_us": None}) if values in self.removed else values

        return CameraRetention(own=reset(source.own), groups=tuple(map(reset, source.groups)))


@dataclass(frozen=True, slots=True)
class RetentionRules:
    """Reads and changes the rules; `storage` is of this machine's settings."""

    fleet: Fleet
    storage: StorageSettings

    async def list_rules(self, tenant: str) -> RetentionRuleList:
        """The rules of the tenant."""
        default, stored = await self.default_rule(), await self.stored_rules(tenant)
        items = [
            _rule_out(values, values.over(default), group=id_.removeprefix("group/"))
            for id_, values in sorted(stored.items())
            if id_.startswith("group/")
        ]
        for camera, found in await self._camera_rules(tenant, stored):
            if found != CameraRetention():
                items.append(_rule_out(found.own, found.rule(default), camera=camera.id))
        return RetentionRuleList(default=format_durations(default), items=items)

    async def own_keeps(self, tenant: str) -> OwnKeeps:
        """The cameras that a change of the default `keep` does not reach."""
        default, stored = await self.default_rule(), await self.stored_rules(tenant)
        found = OwnKeeps([], [], set())
        for id_, values in sorted(stored.items()):
            if id_.startswith("group/") and values.keep_us:
                found.changes.append(ChangeRetention(group=id_.removeprefix("group/"), keep=None))
                found.removed.add(values)
        for camera, source in await self._camera_rules(tenant, stored):
            if any(each.keep_us for each in (source.own, *source.groups)):
                is_fixed = bool(camera.declared and camera.keep_us)
                keep = format_duration(source.rule(default).keep_us)
                found.cameras.append(OwnKeepOut(camera=camera.id, keep=keep, in_settings=is_fixed))
                if camera.keep_us and not is_fixed:
                    found.changes.append(ChangeRetention(camera=camera.id, keep=None))
                    found.removed.add(source.own)
        return found

    async def _camera_rules(
        self, tenant: str, stored: dict[str, RetentionValues]
    ) -> list[tuple[Camera, CameraRetention]]:
        """Of the cameras that are recorded here; a site applies its own rules."""
        details = await self.fleet.documents.list(tenant, CameraDetails)
        groups = {each.id: each.groups for each in details}
        return [
            (e, CameraRetention.of_camera(e.id, e.keep_us, groups.get(e.id, ()), stored))
            for e in await self.fleet.all_cameras(tenant)
            if not e.url.startswith(f"{SITE_SCHEME}:")
        ]

    async def change(self, caller: Caller, given: ChangeRetention) -> RetentionRuleOut:
        """Store the values; the recorders follow within seconds."""
        changes = given.changed_values()
        if given.group:
            return await self._change_group(caller.tenant, given.group, changes)
        return await self._change_camera(caller, given.camera, changes)

    async def _change_group(
        self, tenant: str, group: str, changes: dict[str, int | None]
    ) -> RetentionRuleOut:
        documents, id_ = self.fleet.documents, f"group/{group}"
        if not await documents.list(tenant, StoredRetentionRule, [id_]) and not any(
            group in each.groups for each in await documents.list(tenant, CameraDetails)
        ):
            raise InvalidField("group", f"no camera is in the group {group!r}: add cameras first")
        values = await self._put_values(tenant, id_, changes)
        return _rule_out(values, values.over(await self.default_rule()), group=group)

    async def _change_camera(
        self, caller: Caller, id_: str, changes: dict[str, int | None]
    ) -> RetentionRuleOut:
        tenant = caller.tenant
        camera = await self.fleet.camera(tenant, id_)
        if camera.declared:
            raise InvalidField("camera", f"camera {id_!r} is in the settings file: change it there")
        if camera.url.startswith(f"{SITE_SCHEME}:"):
            raise InvalidField("camera", f"camera {id_!r} is at a site: change it there")
        keep_us = changes.pop("keep_us", camera.keep_us)
        # First, so that a shorter `keep` deletes nothing that the other values promise.
        await self._put_values(tenant, f"camera/{id_}", changes)
        if keep_us != camera.keep_us:
            change = CameraChange(keep_us=keep_us)
            await self.fleet.update_camera(tenant, id_, change, actor=caller.actor, expected=None)
        details = await self.fleet.documents.get_or(tenant, CameraDetails(id=id_))
        found = CameraRetention.of_camera(
            id_, keep_us, details.groups, await self.stored_rules(tenant)
        )
        return _rule_out(found.own, found.rule(await self.default_rule()), camera=id_)

    async def _put_values(
        self, tenant: str, id_: str, changes: dict[str, int | None]
    ) -> RetentionValues:
        rule = await self.fleet.documents.change_or(
            tenant,
            StoredRetentionRule(id=id_, values=RetentionValues(**changes)),
            lambda old: old.replace(values=old.values.model_copy(update=changes)),
        )
        if not rule.values.given:
            await self.fleet.documents.remove(tenant, StoredRetentionRule, id_)
        return rule.values

    async def stored_rules(self, tenant: str) -> dict[str, RetentionValues]:
        """The values of a tenant's cameras and groups, by `camera/ID` and `group/NAME`."""
        rules = await self.fleet.documents.list(tenant, StoredRetentionRule)
        return {each.id: each.values for each in rules}

    async def default_rule(self) -> RetentionRule:
        """The rule of cameras without another one."""
        return (await load_defaults(self.fleet.documents, self.storage)).rule


def _parse(name: str, text: str | None) -> int | None:
    if text is None:
        return None
    duration_us = min(parse_duration_field(name, text), FOR_EVER_US)
    if name == "keep" and duration_us < 1_000_000:
        raise InvalidField(name, "it would delete all footage at once: write 1s or more")
    try:
        return check_margin(duration_us) if name.endswith("_event") else duration_us
    except ValueError as error:
        raise InvalidField(name, str(error)) from None


def format_durations(values: RetentionValues | RetentionRule) -> RetentionDurations:
    """The values as the API writes them."""
    found = {name: getattr(values, stored) for name, stored in RULE_FIELDS.items()}
    texts = {
        name: format_duration(us) if us else "0s" for name, us in found.items() if us is not None
    }
    return RetentionDurations(**texts)


def _rule_out(
    own: RetentionValues, rule: RetentionRule, *, camera: str = "", group: str = ""
) -> RetentionRuleOut:
    return RetentionRuleOut(
        camera=camera, group=group, own=format_durations(own), rule=format_durations(rule)
    )
