"""The section `storage`."""

from typing import Annotated

from pydantic import Field

from kilocam.core.settings.fields import (
    DurationUs,
    EventMargin,
    OptionalRetention,
    Retention,
    Section,
    SizeBytes,
    checked_by,
)
from kilocam.core.types.store_url import parse_store_url
from kilocam.core.units import parse_duration


class StorageSettings(Section):
    """Where footage is stored, and how much of it. A key that is set here wins over the web UI."""

    path: str | list[str] = ""
    """Folder for footage. Several folders share the cameras; if a disk fails, the next one takes
    over. Default: `footage` in the data directory."""
    keep: Retention = parse_duration("7d")
    """How long all footage is stored. More than 100 years counts as 100 years."""
    keep_events: OptionalRetention | None = None
    """How long the footage of events is stored. Default: as long as all footage."""
    keep_key_frames: OptionalRetention | None = None
    """How long key frames are stored, which play as stills. Default: as long as all footage."""
    before_event: EventMargin = parse_duration("10s")
    """Footage before an event that stays with it; 10 minutes at most."""
    after_event: EventMargin = parse_duration("10s")
    """Footage after an event that stays with it; 10 minutes at most."""
    max_size: SizeBytes | None = None
    """Limit for the footage of all cameras. The oldest footage is deleted first. Default: the
    space that each disk has for footage, less a fifth of it or at most 50 GB."""
    never_shrink: bool = False
    """Use the largest `max_size` with which this data directory was started while this was set.
    The Helm chart sets it, so that a rollback deletes no footage."""
    encrypt: bool = False
    """Encrypt new footage and kept clips with a key for each tenant. Set it on all machines."""
    cold: Annotated[str, checked_by(lambda text: text and parse_store_url(text))] = ""
    """Object store for copies and old footage: an existing folder, `file:///mnt/nas/kilocam`, or
    `s3://bucket/prefix?endpoint=https://host`. With it, `max_size` limits only the disks.
    Default: none."""
    cold_access_key: Annotated[str, Field(repr=False)] = ""
    """Access key for S3. Default: the variable `AWS_ACCESS_KEY_ID`."""
    cold_secret_key: Annotated[str, Field(repr=False)] = ""
    """Secret key for S3. Default: the variable `AWS_SECRET_ACCESS_KEY`."""
    copy_every: DurationUs = parse_duration("1h")
    """How soon the newest footage is copied to `cold`, too. A machine that is lost takes at most
    this much footage with it."""
