"""A case and its parts."""

import hmac
from datetime import UTC, datetime

from pydantic import BaseModel, Field

from kilocam.core import now_us
from kilocam.fleet import Document, InvalidFleetRequest, hash_secret, random_id

_MAX_PARTS = 200


class StoredFile(BaseModel):
    """A clip or an export; its hash was taken when it was written."""

    id: str
    size: int
    sha256: str


class KeptClip(StoredFile):
    """A copy of one camera's footage."""

    camera: str
    camera_name: str
    start_us: int
    end_us: int
    recorded: float
    """Share of the time for which there was footage."""
    masked: bool
    left_out: str = ""
    """Parts of the recording that the file lacks, such as sound in an unknown codec."""

    @property
    def file_name(self) -> str:
        """For downloads; unique in a case, and allowed on every file system."""
        start = datetime.fromtimestamp(self.start_us // 1_000_000, UTC)
        return f"{self.camera}_{start:%Y%m%dT%H%M%SZ}_{self.id[:6]}.mp4"


class CaseNote(BaseModel):
    """A remark of a user."""

    text: str
    author: str
    at_us: int = Field(default_factory=now_us)


class CaseEvent(BaseModel):
    """A copy of an event's facts, because retention deletes the event."""

    id: str
    camera: str
    title: str
    at_us: int


class ShareLink(BaseModel):
    """Shows outsiders the clips that the case had when the link was made."""

    id: str = Field(default_factory=random_id)
    name: str
    clips: tuple[str, ...]
    expires_us: int
    secret_hash: str = Field(repr=False)
    password_hash: str = Field(repr=False)
    author: str = ""
    """Name of the user or token that made it. Older links name nobody."""
    author_subject: str = ""
    author_tenant: str = ""
    """A token of the installation belongs to another tenant than the case."""
    created_us: int | None = None
    """Older links have no date."""


class Case(Document):
    """Clips, events and notes that belong together; only a user deletes them."""

    KIND = "case"

    name: str
    author: str
    created_us: int = Field(default_factory=now_us)
    clips: tuple[KeptClip, ...] = ()
    events: tuple[CaseEvent, ...] = ()
    notes: tuple[CaseNote, ...] = ()
    links: tuple[ShareLink, ...] = ()

    def check_size(self) -> Case:
        """The case itself; raises if it has too many parts."""
        if max(len(self.clips), len(self.notes), len(self.links)) > _MAX_PARTS:
            raise InvalidFleetRequest(
                f"a case holds {_MAX_PARTS} clips, notes and links each: begin a new one"
            )
        return self

    def find_link(self, secret: str) -> ShareLink | None:
        """The link with this secret, even if it has ended."""
        given = hash_secret(secret)
        return next((e for e in self.links if hmac.compare_digest(e.secret_hash, given)), None)
