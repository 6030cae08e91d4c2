"""Settings: defaults, then the TOML file, then `KILOCAM_SECTION__KEY`.

The descriptions of sections and keys are the text of docs/reference/settings.md.
Start reading at `loading.py`.
"""

from kilocam.core.settings.analysis import AnalysisSettings, ModelReference
from kilocam.core.settings.camera import CameraSettings
from kilocam.core.settings.fields import (
    HOST_FORM,
    MAX_RETENTION_US,
    MAX_WEIGHT,
    MIN_WEIGHT,
    DurationUs,
    EventMargin,
    OptionalRetention,
    Retention,
    SizeBytes,
    Weight,
)
from kilocam.core.settings.http import HttpSettings
from kilocam.core.settings.llm import LlmSettings
from kilocam.core.settings.loading import Settings, load_settings
from kilocam.core.settings.machine import BusSettings, DatabaseSettings, MachineSettings
from kilocam.core.settings.monitoring import MetricsSettings, TracingSettings
from kilocam.core.settings.notifications import MailAddress, MailSettings, PushSettings
from kilocam.core.settings.outputs import StreamSettings
from kilocam.core.settings.security import OidcSettings, SecuritySettings
from kilocam.core.settings.site import EdgeSettings, SiteSettings
from kilocam.core.settings.storage import StorageSettings

__all__ = [
    "HOST_FORM",
    "MAX_RETENTION_US",
    "MAX_WEIGHT",
    "MIN_WEIGHT",
    "AnalysisSettings",
    "BusSettings",
    "CameraSettings",
    "DatabaseSettings",
    "DurationUs",
    "EdgeSettings",
    "EventMargin",
    "HttpSettings",
    "LlmSettings",
    "MachineSettings",
    "MailAddress",
    "MailSettings",
    "MetricsSettings",
    "ModelReference",
    "OidcSettings",
    "OptionalRetention",
    "PushSettings",
    "Retention",
    "SecuritySettings",
    "Settings",
    "SiteSettings",
    "SizeBytes",
    "StorageSettings",
    "StreamSettings",
    "TracingSettings",
    "Weight",
    "load_settings",
]
