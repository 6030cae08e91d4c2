"""Settings: defaults, then the TOML file, then `KILOCAM_SECTION__KEY`.

The descriptions of sections and keys are the text of docs/reference/settings.md.
Start reading at `loading.py`.
"""

from kilocam.core.settings.analysis import AnalysisSettings
from kilocam.core.settings.camera import CameraSettings
from kilocam.core.settings.fields import HOST_FORM, MAX_RETENTION_US, MAX_WEIGHT, MIN_WEIGHT
from kilocam.core.settings.llm import LlmSettings
from kilocam.core.settings.loading import Settings, load_settings
from kilocam.core.settings.machine import DatabaseSettings
from kilocam.core.settings.notifications import MailSettings, PushSettings
from kilocam.core.settings.outputs import StreamSettings
from kilocam.core.settings.security import OidcSettings, SecuritySettings
from kilocam.core.settings.site import EdgeSettings
from kilocam.core.settings.storage import StorageSettings

__all__ = [
    "HOST_FORM",
    "MAX_RETENTION_US",
    "MAX_WEIGHT",
    "MIN_WEIGHT",
    "AnalysisSettings",
    "CameraSettings",
    "DatabaseSettings",
    "EdgeSettings",
    "LlmSettings",
    "MailSettings",
    "OidcSettings",
    "PushSettings",
    "SecuritySettings",
    "Settings",
    "StorageSettings",
    "StreamSettings",
    "load_settings",
]
