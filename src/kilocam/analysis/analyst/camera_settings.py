"""The analysis settings of each camera: its weight under overload, and the objects to detect.

The settings file has the settings of tenants and the default objects. Those of cameras are loaded
every 30 s; if the database is unavailable, the last known ones apply.
"""

import asyncio
import logging
from collections.abc import Mapping

from kilocam.analysis import AnalysisSummary
from kilocam.core import CameraKey
from kilocam.core.database import DatabaseError, TenantDatabase
from kilocam.core.failures import task_failure
from kilocam.events import OBJECT_LABELS, labels_of_class
from kilocam.fleet import load_camera_classes, load_camera_weights

_log = logging.getLogger(__name__)
_REFRESH_S = 30.0


class CameraAnalysisSettings:
    """Caches each camera's weight and labels; `run` keeps them current.

    As an `AnalysisObserver` it learns which tenants have cameras in this process.

    Args:
        database: has the settings of the cameras.
        of_tenants: weights of tenants; the default is 1.
        labels: the objects to detect by default.
    """

    def __init__(
        self,
        database: TenantDatabase,
        of_tenants: Mapping[str, float],
        labels: frozenset[str] = OBJECT_LABELS,
    ) -> None:
        self._default_labels = labels
        self._labels: dict[str, dict[str, frozenset[str]]] = {}
        self._database = database
        self._tenant_weights = of_tenants
        self._tenants: set[str] = set()
        self._camera_weights: dict[CameraKey, float] = {}
        self._problem = ""

    def weight_of(self, key: CameraKey) -> float:
        """The weight of a camera times that of its tenant."""
        # The scheduler has a queue for each weight, so rounding keeps their number small.
        weight = self._tenant_weights.get(key.tenant, 1.0) * self._camera_weights.get(key, 1.0)
        return round(weight, 2)

    def labels_of(self, key: CameraKey) -> frozenset[str] | None:
        """The labels to detect; None: all."""
        labels = self._labels.get(key.tenant, {}).get(key.camera, self._default_labels)
        return None if labels >= OBJECT_LABELS else labels

    def disabled_of(self, key: CameraKey) -> frozenset[str]:
        """The labels that are not detected."""
        return OBJECT_LABELS - (self.labels_of(key) or OBJECT_LABELS)

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Remember the tenant of an analysed window."""
        self._tenants.add(summary.key.tenant)

    def dropped(self, partition: int) -> None:
        """Do nothing: other partitions may have cameras of the same tenants."""

    async def run(self) -> None:
        """Update the settings until cancelled."""
        while True:
            await asyncio.sleep(_REFRESH_S if self._tenants else 1.0)
            await self.refresh()

    async def refresh(self) -> None:
        """Load the settings for all known tenants."""
        for tenant in sorted(self._tenants):
            failure = task_failure("loading the settings of cameras", "analysis", tenant=tenant)
            try:
                async with self._database.for_tenant(tenant) as transaction:
                    found = await load_camera_weights(transaction)
                    classes = await load_camera_classes(transaction)
            except DatabaseError as error:
                if str(error) != self._problem:
                    _log.warning(
                        "tenant %r: camera weights cannot be loaded, the old ones stay: %s",
                        tenant,
                        error,
                    )
                self._problem = str(error)
                failure.report(self._problem, valid_s=_REFRESH_S + 60)
                continue
            failure.clear()
            others = {k: v for k, v in self._camera_weights.items() if k.tenant != tenant}
            new = {CameraKey(tenant, camera): weight for camera, weight in found.items()}
            self._camera_weights = others | new
            self._labels[tenant] = {
                camera: frozenset(label for each in chosen for label in labels_of_class(each))
                for camera, chosen in classes.items()
            }
