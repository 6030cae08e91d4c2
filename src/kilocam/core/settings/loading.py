"""All sections together, loaded from the file and the environment."""

import os
from pathlib import Path

from pydantic import ValidationError
from pydantic_settings import (
    BaseSettings,
    PydanticBaseSettingsSource,
    SettingsConfigDict,
    SettingsError,
)

from kilocam.core.errors import ConfigError
from kilocam.core.settings.analysis import AnalysisSettings
from kilocam.core.settings.backup import BackupSettings
from kilocam.core.settings.camera import CameraSettings
from kilocam.core.settings.file import SettingsFile
from kilocam.core.settings.http import HttpSettings
from kilocam.core.settings.llm import LlmSettings
from kilocam.core.settings.machine import BusSettings, DatabaseSettings, MachineSettings
from kilocam.core.settings.monitoring import LogSettings, MetricsSettings, TracingSettings
from kilocam.core.settings.notifications import MailSettings, PushSettings
from kilocam.core.settings.outputs import StreamSettings
from kilocam.core.settings.rtsp import RtspSettings
from kilocam.core.settings.security import OidcSettings, SecuritySettings
from kilocam.core.settings.site import EdgeSettings, SiteSettings
from kilocam.core.settings.storage import StorageSettings


class Settings(BaseSettings):
    """All settings of an installation."""

    model_config = SettingsConfigDict(
        env_prefix="KILOCAM_", env_nested_delimiter="__", extra="forbid", frozen=True
    )

    site: SiteSettings = SiteSettings()
    http: HttpSettings = HttpSettings()
    rtsp: RtspSettings = RtspSettings()
    log: LogSettings = LogSettings()
    metrics: MetricsSettings = MetricsSettings()
    tracing: TracingSettings = TracingSettings()
    storage: StorageSettings = StorageSettings()
    backup: BackupSettings = BackupSettings()
    machine: MachineSettings = MachineSettings()
    bus: BusSettings = BusSettings()
    database: DatabaseSettings = DatabaseSettings()
    analysis: AnalysisSettings = AnalysisSettings()
    llm: LlmSettings = LlmSettings()
    mail: MailSettings = MailSettings()
    edge: EdgeSettings = EdgeSettings()
    oidc: OidcSettings = OidcSettings()
    push: PushSettings = PushSettings()
    security: SecuritySettings = SecuritySettings()
    camera: list[CameraSettings] = []
    stream: list[StreamSettings] = []

    @property
    def is_shared(self) -> bool:
        """Whether other machines can join, because queue and database are not embedded."""
        return bool(self.bus.url and self.database.url)

    @classmethod
    def settings_customise_sources(
        cls,
        settings_cls: type[BaseSettings],  # noqa: ARG003 - the library's signature
        init_settings: PydanticBaseSettingsSource,
        env_settings: PydanticBaseSettingsSource,
        dotenv_settings: PydanticBaseSettingsSource,  # noqa: ARG003
        file_secret_settings: PydanticBaseSettingsSource,  # noqa: ARG003
    ) -> tuple[PydanticBaseSettingsSource, ...]:
        """The environment has priority over the file, whose values are the init arguments."""
        return (env_settings, init_settings)


def load_settings(file: Path | None = None) -> Settings:
    """Load the settings from `file` (TOML) and the environment.

    Raises:
        ConfigError: the file cannot be read or parsed, or a key or value is wrong.
    """
    read = SettingsFile.read(file) if file is not None else SettingsFile()
    try:
        settings = Settings(**read.values)
    except ValidationError as error:
        raise read.explain(error, Settings) from None
    except SettingsError as error:  # a list in the environment that is no JSON
        section = str(error).partition('"')[2].partition('"')[0]
        begins = f"KILOCAM_{section}".upper()
        names = ", ".join(sorted(name for name in os.environ if name.upper().startswith(begins)))
        raise ConfigError(
            f"environment variable {names}: lists and tables are JSON there, such as "
            """'["person", "vehicle"]'"""
        ) from None
    _check_unique(read, settings)
    return settings


def _check_unique(read: SettingsFile, settings: Settings) -> None:
    """Refuse two cameras, or two outputs, with the same name."""
    cameras = [f"camera {each.id!r} of tenant {each.tenant!r}" for each in settings.camera]
    streams = [f"stream {each.name!r}" for each in settings.stream]
    seen: set[str] = set()
    for table, names in ("camera", cameras), ("stream", streams):
        for number, name in enumerate(names):
            if name in seen:
                where = read.where((table, number))
                raise ConfigError(f"{where}: {name} is defined twice; rename or remove one")
            seen.add(name)
