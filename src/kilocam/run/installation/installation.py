"""The data directory, settings, keys and databases of an installation, for all roles.

The supervisor loads the settings and passes them to each child in memory. So all processes have
the same settings, and no secret is in an argument or the environment.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any

from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import (
    ADMIN,
    HOME,
    DatabaseSecrets,
    MigrationPackage,
    Shard,
    last_migrations,
)
from kilocam.core.machine.limits import MachineLimits, machine_limits
from kilocam.core.machine.resources import machine_cores, machine_memory
from kilocam.core.machine_list import KnownMachine, read_machines
from kilocam.core.settings import Settings, StorageSettings
from kilocam.core.settings.machine import DatabaseSettings, ShardSettings
from kilocam.fleet import AddressCipher, FootageKeys, Keyring, KeyUse
from kilocam.fleet.settings.stored_settings import FixedBy, StoredSettings, find_fixed_keys
from kilocam.recording.log import RecordCipher
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.types.erasures import ErasureList
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.installation.local_machine import machine_name

FLEET_MIGRATIONS = MigrationPackage("fleet")
EVENTS_MIGRATIONS = MigrationPackage("events", recorded_as="insight")
OUTPUTS_MIGRATIONS = MigrationPackage("alerts.outputs", recorded_as="streams")
NOTIFICATIONS_MIGRATIONS = MigrationPackage("alerts.notifications", recorded_as="notifications")
MIGRATION_PACKAGES = (
    FLEET_MIGRATIONS,
    EVENTS_MIGRATIONS,
    OUTPUTS_MIGRATIONS,
    NOTIFICATIONS_MIGRATIONS,
    MigrationPackage("recording.evidence", recorded_as="evidence"),
)
"""Packages with database tables, in the order of their migrations."""
RECORDER_NAME = "recorder-0"
API_NAME = "api-0"
"""These two run whatever the load is."""


@dataclass(frozen=True)
class Installation:
    """Paths, settings and keys; files are opened on first use."""

    data: DataDir
    settings: Settings
    fixed: Mapping[str, FixedBy] = field(default_factory=dict)
    """The keys that the web UI cannot change, because they are set elsewhere."""

    @classmethod
    def load(cls, data: Path, settings: Settings) -> Installation:
        """Add the settings of the web UI to those of the settings file and the environment."""
        return cls(DataDir(data), settings, find_fixed_keys(settings)).with_stored_settings()

    def with_stored_settings(self) -> Installation:
        """Read the settings of the web UI, as far as they are usable; Health names the rest."""
        stored = self.stored_settings
        with suppress(ConfigError):
            return replace(self, settings=stored.usable(stored.read().accepted)[0])
        return self

    @property
    def stored_settings(self) -> StoredSettings:
        """The settings of the web UI. Reading them creates no key file."""
        return StoredSettings(
            self.data,
            self.settings,
            self.fixed,
            lambda: AddressCipher(self.keyring) if self.key_file.exists() else None,
        )

    @classmethod
    def from_json(cls, config: Mapping[str, Any]) -> Installation:  # Any: JSON
        """Load what `to_json` returned, in a child process."""
        settings = Settings.model_validate_json(config["settings"])
        return cls(DataDir(Path(config["data"])), settings, config.get("fixed", {}))

    def to_json(self) -> Mapping[str, object]:
        """JSON values for `RoleChild.config`, including secrets."""
        # The limits of a container can change, but all processes must count with the same.
        found = {"cores": self.limits.cores, "memory": self.limits.memory_bytes}
        machine = self.settings.machine.model_copy(update=found)
        # Keys of `storage` that are not set stay so, because the web UI may choose them.
        unset = StorageSettings.model_fields.keys() - self.settings.storage.model_fields_set
        whole = self.settings.model_copy(update={"machine": machine})
        settings = whole.model_dump_json(exclude={"storage": unset})
        tracing = self.settings.tracing
        values = {"data": str(self.data.root), "settings": settings, "fixed": self.fixed}
        if tracing.endpoint:  # for `supervisor/trace_setup.py`, which knows no settings
            values["tracing"] = {**tracing.model_dump(), "machine": self.machine_name}
        return values

    @cached_property
    def limits(self) -> MachineLimits:
        """The most processes of each kind on this machine, and their shares of it."""
        machine = self.settings.machine
        cores, memory = machine.cores or machine_cores(), machine.memory or machine_memory()
        return machine_limits(cores, memory, self.settings)

    @cached_property
    def keyring(self) -> Keyring:
        """The installation's keys; created if there are none."""
        return Keyring.open(self.key_file)

    @cached_property
    def footage_keys(self) -> FootageKeys:
        """The tenants' keys for footage."""
        return FootageKeys(self.data.footage_keys, lambda: self.keyring)

    @cached_property
    def record_cipher(self) -> RecordCipher:
        """Decrypts stored footage, and encrypts new footage if the settings say so."""
        return RecordCipher(self.footage_keys, encrypts=self.settings.storage.encrypt)

    @property
    def uses_footage_keys(self) -> bool:
        """Whether this machine encrypts footage, or did so earlier."""
        return self.settings.storage.encrypt or self.data.footage_keys.exists()

    @property
    def key_ids(self) -> str:
        """Tells key files apart without revealing a secret."""
        uses = KeyUse.CAMERA, KeyUse.SESSION, KeyUse.CAPABILITY, KeyUse.DATABASE
        return "-".join(self.keyring.newest(use).id for use in uses)

    @property
    def key_file(self) -> Path:
        """The file with the keys."""
        named = self.settings.security.key_file
        return Path(named) if named else self.data.keys

    @property
    def footage(self) -> list[Path]:
        """The folders for footage, in order of preference."""
        paths = self.settings.storage.path
        named = [paths] if isinstance(paths, str) else paths
        return [Path(path) for path in named if path] or [self.data.footage]

    @property
    def storage(self) -> LocalStorage:
        """The footage of this machine."""
        return LocalStorage(
            data=self.data,
            settings=self.settings,
            paths=self.footage,
            cipher=self.record_cipher,
            erasures=self.erasures,
            recorders=self.used_recorders,
        )

    @property
    def recorder_names(self) -> list[str]:
        """The recorder processes that this machine may have."""
        return [f"recorder-{number}" for number in range(self.limits.recorders)]

    def used_recorders(self) -> list[str]:
        """Those that run: unless their number is set, a further one from its first camera on."""
        is_set = self.settings.machine.recorders is not None
        return [
            name
            for name in self.recorder_names
            if is_set or name == RECORDER_NAME or self.data.assignment(name).exists()
        ]

    @property
    def analyst_names(self) -> list[str]:
        """The analyst processes that this machine may have."""
        return [f"analyst-{number}" for number in range(self.limits.analysts)]

    @property
    def api_names(self) -> list[str]:
        """The API processes that this machine may have."""
        return [f"api-{number}" for number in range(self.limits.api_processes)]

    @property
    def has_api_peers(self) -> bool:
        """Whether another API process may run, here or on another machine."""
        return self.is_shared or self.limits.api_processes > 1

    @cached_property
    def machine_name(self) -> str:
        """The name of this machine among several."""
        return machine_name(self.settings, self.data.machine_name)

    def footage_machines(self) -> list[KnownMachine]:
        """The machines that may have footage; reads a file."""
        if self.is_shared:
            return read_machines(self.data.machines)
        return [KnownMachine(name=self.machine_name, address="", is_local=True)]

    @cached_property
    def erasures(self) -> ErasureList:
        """The erasures, as far as this machine knows them."""
        return ErasureList(self.data.erasures)

    @property
    def is_shared(self) -> bool:
        """Whether other machines can join."""
        return self.settings.is_shared

    @cached_property
    def database_secrets(self) -> DatabaseSecrets:
        """Passwords and signatures for the database."""
        return DatabaseSecrets(self.keyring.newest(KeyUse.DATABASE).secret)

    @cached_property
    def postgres(self) -> EmbeddedPostgres | None:
        """The embedded server; None if `database.url` names another."""
        if self.settings.database.url:
            return None
        password = self.database_secrets.password(ADMIN)
        return EmbeddedPostgres(self.data.postgres, password, self.limits)

    @property
    def database_url(self) -> str:
        """The address of the database, with the superuser's login."""
        postgres = self.postgres
        return self.settings.database.url if postgres is None else postgres.url

    @property
    def shards(self) -> tuple[Shard, ...]:
        """The databases of the installation, the home shard first."""
        home = self.settings.database
        named: dict[str, DatabaseSettings | ShardSettings] = {HOME: home}
        named.update((each.name, each) for each in home.shard)
        return tuple(
            Shard(
                name=name,
                url=each.url or self.database_url,
                read_url=each.read_url,
                is_open=each.open,
                max_bytes=each.max_bytes,
                migrations=last_migrations(MIGRATION_PACKAGES),
            )
            for name, each in named.items()
        )
