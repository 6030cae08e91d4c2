"""The streams that Kilocam needs, and their creation on the server."""

import json
import logging
from contextlib import suppress
from dataclasses import dataclass, replace

from nats.aio.client import Client
from nats.js.api import DiscardPolicy, RetentionPolicy, StorageType, StreamConfig, StreamInfo
from nats.js.errors import APIError, NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core.bus.errors import BusConflict
from kilocam.core.units import DAY_S

WINDOWS_STREAM = "GOPS"
EVENTS_STREAM = "INSIGHTS"
DEAD_LETTERS_STREAM = "DEAD"

DUPLICATES_S = 120.0
REPLICAS = 3
"""Copies of each stream in a cluster. The stream works while two of them are available."""
_API_S = 5.0
_MIB = 1 << 20
_UNLIMITED = -1

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamSpec:
    """Configuration of a stream.

    A full stream deletes its oldest messages; a full key-value bucket refuses new ones.
    """

    name: str
    subjects: tuple[str, ...]
    max_age_s: float
    max_bytes: int
    key_value: bool = False

    def config(self) -> StreamConfig:
        """The configuration for the server."""
        return StreamConfig(
            name=self.name,
            subjects=list(self.subjects),
            retention=RetentionPolicy.LIMITS,
            storage=StorageType.FILE,
            discard=DiscardPolicy.NEW if self.key_value else DiscardPolicy.OLD,
            max_age=self.max_age_s,
            max_msgs_per_subject=1 if self.key_value else _UNLIMITED,
            max_bytes=self.max_bytes,
            duplicate_window=DUPLICATES_S,
            allow_direct=True,
            allow_rollup_hdrs=self.key_value,
        )


# A window reference has about 250 bytes, and each camera sends one every 2 s. An hour of 1000
# cameras takes 0.4 GiB. Windows older than an hour are not analysed, so their references can go.
STREAMS = (
    StreamSpec(
        name=WINDOWS_STREAM,
        subjects=("gops.>",),
        max_age_s=3600.0,
        max_bytes=1024 * _MIB,
    ),
    StreamSpec(
        name=EVENTS_STREAM,
        subjects=("insights.>",),
        max_age_s=7 * DAY_S,
        max_bytes=256 * _MIB,
    ),
    StreamSpec(
        name=DEAD_LETTERS_STREAM,
        subjects=("dead.>",),
        max_age_s=30 * DAY_S,
        max_bytes=64 * _MIB,
    ),
)


def key_value_stream(bucket: str, max_age_s: float = 0.0) -> StreamSpec:
    """The stream of a key-value bucket, named as in all NATS clients (ADR-8)."""
    return StreamSpec(
        name=f"KV_{bucket}",
        subjects=(f"$KV.{bucket}.>",),
        max_age_s=max_age_s,
        max_bytes=64 * _MIB,
        key_value=True,
    )


async def ensure_stream(client: Client, spec: StreamSpec, *, ours: bool, server: str) -> None:
    """Create a stream, or check the configuration of an existing one.

    On the embedded server the limits are updated. On an external server they are left to its
    operator. In a cluster a new stream gets replicas, if enough servers run.

    Raises:
        BusConflict: the existing stream could lose messages; the text says how to solve it.
    """
    manager = JetStreamManager(client)
    try:
        existing = await manager.stream_info(spec.name)
    except NotFoundError:
        await _add_stream(manager, spec, in_cluster=is_in_cluster(client))
        return
    if difference := _difference(existing, spec):
        raise BusConflict(
            f"stream {spec.name} on {server} has {difference}; rename or remove that stream, or "
            "give Kilocam an account of its own in bus.url"
        )
    if ours and _limits(existing.config) != _limits(spec.config()):
        _log.info("updating the limits of stream %s", spec.name)
        await manager.update_stream(spec.config())


def is_in_cluster(client: Client) -> bool:
    """Whether the server belongs to a cluster; the library has no public way to ask (2.16)."""
    return bool(client._server_info.get("cluster"))


async def _add_stream(manager: JetStreamManager, spec: StreamSpec, *, in_cluster: bool) -> None:
    if in_cluster:
        with suppress(APIError):  # too few servers run; `add_replicas` tries again later
            await manager.add_stream(replace(spec.config(), num_replicas=REPLICAS))
            return
    await manager.add_stream(spec.config())


async def add_replicas(client: Client, name: str) -> str:
    """Give a stream in a cluster its replicas; returns why the cluster refuses, or nothing."""
    # As JSON: the library's classes would drop settings of the operator that they do not know.
    info = await client.request(f"$JS.API.STREAM.INFO.{name}", b"", timeout=_API_S)
    config = json.loads(info.data).get("config")
    if config is None or config["num_replicas"] >= REPLICAS:
        return ""
    wanted = json.dumps({**config, "num_replicas": REPLICAS}).encode()
    answer = await client.request(f"$JS.API.STREAM.UPDATE.{name}", wanted, timeout=_API_S)
    if error := json.loads(answer.data).get("error"):
        return str(error.get("description"))
    _log.info("stream %s is given %d replicas", name, REPLICAS)
    return ""


def _difference(existing: StreamInfo, spec: StreamSpec) -> str:
    wanted, found = spec.config(), existing.config
    if sorted(found.subjects or []) != sorted(spec.subjects):
        return f"subjects {found.subjects} instead of {list(spec.subjects)}"
    for name in ("retention", "storage", "discard", "allow_direct"):
        if getattr(found, name) != getattr(wanted, name):
            return f"{name} {getattr(found, name)} instead of {getattr(wanted, name)}"
    if spec.key_value and found.max_msgs_per_subject != 1:
        return f"history {found.max_msgs_per_subject} instead of 1"
    if found.duplicate_window < DUPLICATES_S:
        return f"duplicate window {found.duplicate_window:g} s instead of {DUPLICATES_S:g} s"
    return ""


def _limits(config: StreamConfig) -> tuple[object, ...]:
    return config.max_age, config.max_msgs_per_subject, config.max_bytes
