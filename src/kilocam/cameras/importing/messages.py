"""What an API server, the machine with the disks, and its workers tell each other.

Unknown fields are ignored, so that machines of different releases can work together.
"""

from collections.abc import Awaitable, Callable
from typing import Literal, Self

from pydantic import BaseModel

from kilocam.cameras.importing.errors import ImportingError, ImportUnavailable
from kilocam.core import Span

_MAX_NOTES = 20
WorkerAction = Literal["describe", "store", "stored", "try_shift", "shift"]


class UploadedFile(BaseModel):
    """What an import needs to know of an upload; `start_us` is None if the user must be asked."""

    id: str
    name: str
    fps: float | None = None
    duration_us: int = 0
    hidden_us: int = 0
    stored_bytes: int = 0
    is_converted: bool = False
    start_us: int | None = None


class VideoFacts(BaseModel):
    """The fields of `VideoFileInfo` that leave the worker."""

    container: str
    duration_us: int
    hidden_us: int = 0
    width: int
    height: int
    video_codec: str
    audio_codec: str
    is_converted: bool
    stored_bytes: int
    metadata: dict[str, str]
    notes: list[str]


class ImportReport(BaseModel):
    """What has become of some files; `imported` has their times that imported footage covers."""

    start_us: int = 0
    end_us: int = 0
    imported: list[Span] = []
    stored_us: int = 0
    existing_us: int = 0
    erased_us: int = 0
    file_count: int = 0
    is_truncated: bool = False
    is_converted: bool = False
    notes: list[str] = []

    def add_note(self, text: str) -> None:
        """Add a line for the user; a thousand files do not give a thousand lines."""
        if text not in self.notes and len(self.notes) <= _MAX_NOTES:
            is_last = len(self.notes) == _MAX_NOTES
            self.notes.append("further notes are left out" if is_last else text)


class ShiftTrial(BaseModel):
    """What a shift of imported footage would meet."""

    is_taken: bool = False
    """The camera has other footage or an erasure at the new time."""
    has_other_footage: bool = False
    """Some footage of the old time was not imported."""
    size_bytes: int = 0
    before_us: int = 0
    """All log files of the footage are older than this; 0 from a machine that cannot tell."""


class HostRequest(BaseModel):
    """A request to an `ImportHost`.

    | action | fields | does |
    |---|---|---|
    | `room` | | tells the size of the largest file that fits |
    | `create` | `file`, `size` | reserves space for an upload |
    | `write` | `file`, `offset` | stores the request's body |
    | `describe` | `file` | has a worker read the header; repeated until it is done |
    | `keep` | `file` | completes the upload |
    | `find` | `ids` | gives complete uploads, if the log has room for them |
    | `store` | `operation`, `camera`, `starts`, `report` | has a worker import them; repeated too |
    | `delete` | `operation`, `ids` | stops that worker, and deletes uploads |
    | `stored` | `operation`, `camera`, `spans` | has a worker find those files in the log |
    | `try_shift` | those, and `shift_us` | has a worker compare that footage with its new time |
    | `shift` | those, `target`, `before_us` | has a worker copy it to that camera and time |
    """

    action: Literal["room", "create", "write", "keep", "find", "delete"] | WorkerAction
    tenant: str
    file: UploadedFile = UploadedFile(id="", name="")
    size: int = 0
    offset: int = 0
    ids: list[str] = []
    operation: str = ""
    camera: str = ""
    starts: dict[str, int] = {}
    spans: list[Span] = []
    report: ImportReport = ImportReport()
    shift_us: int = 0
    target: str = ""
    before_us: int = 0


class HostAnswer(BaseModel):
    """The answer; `progress` is None once the work is done."""

    progress: float | None = None
    room_bytes: int = 0
    facts: VideoFacts | None = None
    files: list[UploadedFile] = []
    report: ImportReport | None = None
    trial: ShiftTrial | None = None
    error: str = ""
    detail: str = ""

    @classmethod
    def from_error(cls, error: ImportingError) -> Self:
        """A refusal is an answer too, or its machine would count as away."""
        return cls(error=type(error).__name__, detail=str(error))

    def checked(self) -> Self:
        """Return an answer that is no refusal; raises the `ImportingError` of others."""
        if not self.error:
            return self
        kinds = {each.__name__: each for each in ImportingError.__subclasses__()}
        raise kinds.get(self.error, ImportUnavailable)(self.detail)


AskHost = Callable[[HostRequest, bytes], Awaitable[HostAnswer]]
