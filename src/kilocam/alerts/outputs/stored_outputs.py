"""Outputs that were set through the API: documents of their tenant, with sealed secrets."""

from collections.abc import Iterable
from typing import Self
from urllib.parse import urlsplit

from pydantic import Field

from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.settings import StreamSettings
from kilocam.fleet import AddressCipher, Document, random_id

_SQL = load_queries("kilocam.alerts.outputs")
CURSOR_MARK = "~"
"""Separates name and serial in a stored output's cursor name. No output of the settings file can
contain it."""


class StoredOutput(Document):
    """An output that was added through the API; the id is its name."""

    KIND = "output"
    MAX_COUNT = 20

    sealed: str = ""
    """The output's `StreamSettings` as encrypted JSON."""
    alerts: bool = False
    restricted: bool = False
    """Whether a tenant other than the owner gave the address, so that its network rule applies."""
    serial: str = Field(default_factory=random_id)
    """A random id, so that a new output does not inherit the cursor of a removed one with its
    name."""
    changed_us: int = 0

    @property
    def status_name(self) -> str:
        """Its name in the list of states; see `cursor_name`."""
        return f"{self.id}.alerts" if self.alerts else self.id

    @property
    def cursor_name(self) -> str:
        """The name of its cursor and its dead letters."""
        return f"{self.status_name}{CURSOR_MARK}{self.serial}"

    def with_settings(self, stream: StreamSettings, cipher: AddressCipher) -> Self:
        """The output with other settings; it keeps its cursor."""
        text = stream.model_dump_json(exclude_defaults=True)  # earlier releases refuse newer keys
        sealed = cipher.seal(text, self._context(stream.tenant))
        return self.replace(sealed=sealed, alerts=stream.alerts, changed_us=now_us())

    def settings(self, tenant: str, cipher: AddressCipher, data: DataDir) -> StreamSettings:
        """The settings on this machine; raises `DecryptionFailed`."""
        text = cipher.unseal(self.sealed, self._context(tenant))
        stream = StreamSettings.model_validate_json(text)
        path = parquet_folder(data, stream.name) if stream.kind == "parquet" else ""
        return stream.model_copy(update={"path": path})

    def _context(self, tenant: str) -> str:
        return f"output {tenant}/{self.id}"


class AnnouncedOutput(StoredOutput):
    """A copy of an MQTT output's settings, kept to remove its entities once it is deleted."""

    KIND = "announced output"
    MAX_COUNT = 100

    is_in_file: bool = False


def parquet_folder(data: DataDir, name: str) -> str:
    """Where a stored output writes. Only the settings file may name other folders."""
    return str(data.root.absolute() / "outputs" / name)


def shown_target(stream: StreamSettings) -> str:
    """The receiver, without the path of a webhook, which may be secret."""
    parts = urlsplit(stream.url)
    if stream.kind == "webhook":
        return f"{parts.scheme}://{parts.netloc}"
    return stream.url or stream.path


async def load_stored_outputs(
    control: ControlDatabase, known: Iterable[tuple[str, StoredOutput]] = ()
) -> set[tuple[str, StoredOutput]]:
    """The outputs of all tenants, `known` ones if their shard is away; raises `DatabaseError`."""
    read = await control.fetch_tenants(_SQL["stored_outputs"], StoredOutput.KIND)
    found = {(row["tenant"], StoredOutput(**row["data"])) for row in read.rows}
    return found | {each for each in known if each[0] in read.away}


async def load_announced_outputs(control: ControlDatabase) -> set[tuple[str, AnnouncedOutput]]:
    """The stored copies of MQTT outputs, of all tenants whose shard answers; may raise."""
    read = await control.fetch_tenants(_SQL["stored_outputs"], AnnouncedOutput.KIND)
    return {(row["tenant"], AnnouncedOutput(**row["data"])) for row in read.rows}
