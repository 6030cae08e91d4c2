"""Finds conditions that wait in vain for a camera's own `motion`, `line` or `package` events.

These events have no place in the picture, so any mask of their camera hides them all.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.problems.findings import HealthFinding
from kilocam.alerts.notifications.service import NotificationService
from kilocam.core import now_us
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import PACKAGE
from kilocam.core.types.turned_away import has_drawn_mask
from kilocam.events.kinds.reported_events import SIGNAL_LABELS
from kilocam.events.visibility.masked_events import UNSEEN_CLASSES
from kilocam.fleet import Fleet, Principal
from kilocam.fleet.linked_sites import SiteDirectory

_MASKED_LABELS = frozenset(SIGNAL_LABELS) - {*UNSEEN_CLASSES}
_MAX_LISTED = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class _MaskedCamera:
    id: str
    labels: frozenset[str]
    """The classes that only the camera's own detector reports, so that a mask hides them all."""
    may_detect: bool
    """Whether the camera may send detections of its own. If not, only conditions that name the
    camera get a warning."""


@dataclass(frozen=True, slots=True)
class MaskedSignals:
    """Warns of conditions that cannot match because a mask hides a camera's own detections.

    It reads masks and cameras only if a condition names one of these classes, and asks no site.
    """

    service: NotificationService
    fleet: Fleet
    sites: SiteDirectory

    async def warning(self, conditions: Sequence[Condition], user: Principal) -> str:
        """A warning in the present language if masks hide the wanted detections; else empty.

        The first of `conditions` says which events are wanted. A second one is the notification
        rule that narrows a saved search's cameras.
        """
        if not _named_labels(conditions[0]):
            return ""
        return self._describe(conditions, user, await self._load_cameras(user.tenant))

    async def find_problems(self, tenant: str) -> list[HealthFinding]:
        """A Health finding for each active notification rule whose detections a mask hides."""
        rules = [each.condition for each in (await self.service.rules.load(tenant)).all]
        has_searches = any(each.trigger == "search" for each in rules)
        listed = await self.service.searches.list_searches(tenant) if has_searches else ()
        searches = {each.name: each.condition for each in listed}
        waiting = [
            (rule, wanted, user)
            for rule in rules
            if rule.trigger != "health" and rule.active_from_us <= now_us()
            if (wanted := searches.get(rule.search) if rule.trigger == "search" else rule)
            if _named_labels(wanted) and (user := self.service.users.principal(tenant, rule.user))
        ]
        cameras = await self._load_cameras(tenant) if waiting else ()
        return [
            HealthFinding(kind="alert_masked", subject=rule.name, detail=detail)
            for rule, wanted, user in waiting
            if (detail := self._describe([wanted, rule], user, cameras))
        ]

    def _describe(
        self, conditions: Sequence[Condition], user: Principal, cameras: Sequence[_MaskedCamera]
    ) -> str:
        wanted = _named_labels(conditions[0])
        hidden: Mapping[str, frozenset[str]] = {
            each.id: wanted & each.labels
            for each in cameras
            if wanted & each.labels and self._is_watched(each, conditions, user)
        }
        if not hidden:
            return ""
        return translate(
            "This alert gets no {classes} from {cameras}, because a mask hides all of a camera's "
            "own detections. Choose people, vehicles or a drawn rule instead.",
            classes=", ".join(f'"{each}"' for each in sorted(set().union(*hidden.values()))),
            cameras=", ".join([*hidden][:_MAX_LISTED]) + " …" * (len(hidden) > _MAX_LISTED),
        )

    def _is_watched(
        self, camera: _MaskedCamera, conditions: Sequence[Condition], user: Principal
    ) -> bool:
        groups = self.service.users.groups(user.tenant, camera.id)
        return (
            user.sees(camera.id)
            and all(each.covers(camera.id, groups) for each in conditions)
            and (camera.may_detect or any(camera.id in each.cameras for each in conditions))
        )

    async def _load_cameras(self, tenant: str) -> list[_MaskedCamera]:
        masks = await self.fleet.rules.masks_by_camera(tenant)
        if not (masked := {camera for camera, own in masks.items() if has_drawn_mask(own)}):
            return []
        # Only a site knows the options and the parcel areas of its cameras.
        at_sites = {camera for site in await self.sites.sites(tenant) for camera in site.cameras}
        _, zones = await self.fleet.rules.zones(tenant)
        with_parcels = at_sites | {each.camera for each in zones if each.is_parcel_area}
        return [
            _MaskedCamera(
                id=each.id,
                labels=_MASKED_LABELS - {PACKAGE} if each.id in with_parcels else _MASKED_LABELS,
                may_detect=each.id in at_sites
                or bool(each.options.onvif_url and each.options.camera_events != "off"),
            )
            for each in await self.fleet.all_cameras(tenant)
            if each.id in masked
        ]


def _named_labels(condition: Condition) -> frozenset[str]:
    """The classes of cameras' own detections that a condition waits for.

    A condition read from a sentence has them in `words`. One with zones, drawn rules or states has
    none, because a camera's detection never has these.
    """
    if condition.zones or condition.rules or condition.implied_classes:
        return frozenset()
    words = (word for each in condition.words for word in each.lower().split(" or "))
    return _MASKED_LABELS.intersection(condition.classes or words)
