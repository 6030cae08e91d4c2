"""The objects of the catalogue: compressed JSON. docs/design/object_store.md describes them.

Each machine has a root, which is replaced in one step. It names pages, which name files. Pages and
files never change, so readers can cache them by key.
"""

import zlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import accumulate, pairwise
from typing import Annotated, Literal

from pydantic import AfterValidator, Field, TypeAdapter

from kilocam.core import CameraKey
from kilocam.recording.log.file_names import FileName, parse_name
from kilocam.recording.object_store.catalogue.outline import Run, merge_runs
from kilocam.recording.object_store.errors import CatalogueDamaged, CatalogueError

ROOTS, PAGES, FOOTAGE = "catalogue/machines/", "catalogue/pages/", "footage/"
_MAX_UNPACKED_BYTES = 256 << 20

Identity = tuple[int, str, int]
"""Creation time, recorder and retention of a file as it was recorded. Rewriting keeps them."""
Outlines = Mapping[str, Sequence[Run]]
"""Outlines by camera, written `tenant/camera`."""


def _sealed_name(name: str) -> FileName:
    parsed = parse_name(name)
    if parsed is None or not parsed.sealed:
        raise ValueError("not the name of a sealed file")
    return parsed


def _checked_name(name: str) -> str:
    _sealed_name(name)
    return name


def camera_key(camera: str) -> CameraKey:
    """The camera that is written `tenant/camera`."""
    tenant, _, name = camera.partition("/")
    return CameraKey(tenant, name)


@dataclass(frozen=True, kw_only=True)
class StoredFile:
    """A sealed log file in the store."""

    key: str
    file_name: Annotated[str, AfterValidator(_checked_name)]
    origin_us: int
    """Creation time of the file as it was recorded."""
    size: int
    epoch: int
    file_hash: str
    index_at: int
    """Offset of the payload of the index."""
    index_head_length: int
    is_tail: bool = False
    """It has the newest records of a file that was still open."""
    source_end: int = 0
    """For a tail: the offset in the open file up to which records were copied."""

    @cached_property
    def name(self) -> FileName:
        """The parts of the file name."""
        return _sealed_name(self.file_name)

    @property
    def identity(self) -> Identity:
        """The same for the open file, its tails, the sealed file and its thinned versions."""
        return self.origin_us, self.name.recorder, self.name.keep_s


@dataclass(frozen=True, kw_only=True)
class FileDescription:
    """All that the catalogue says about one file."""

    file: StoredFile
    contents: Mapping[str, int]
    """The `FootageParts` of each camera."""
    outlines: Outlines


@dataclass(frozen=True, kw_only=True)
class PageRef:
    """What a root says about a page. All files of a page have the same `keep_s` and `is_tail`."""

    key: str
    head_length: Annotated[int, Field(gt=0)]
    keep_s: int
    is_tail: bool
    first_us: int
    last_us: int
    first_origin_us: int
    last_origin_us: int
    file_count: int
    size: int
    import_times: tuple[int, int] | None = None
    """`first_us` and `last_us` as if imported files were recorded at their import, if any."""

    @property
    def age_from_us(self) -> tuple[int, int]:
        """The ages of all its files count from between these moments."""
        return self.import_times or (self.first_us, self.last_us)

    def may_have(self, identity: Identity) -> bool:
        """Whether a file of this identity can be in the page."""
        origin_us, _, keep_s = identity
        return keep_s == self.keep_s and self.first_origin_us <= origin_us <= self.last_origin_us


@dataclass(frozen=True, kw_only=True)
class Root:
    """The footage of one machine in the store."""

    version: Literal[1] = 1
    id: str
    """Changes when the root is made anew; marks of copied files are valid for one id."""
    machine: str
    revision: int = 0
    writer: str = ""
    """Random for each process that writes this root."""
    alive_us: int = 0
    """When the machine itself wrote last."""
    pages: tuple[PageRef, ...] = ()
    extents: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """First and last moment of each camera."""
    next_number: int = 0
    """Keys of files begin with a number. Objects from this number on are in no page yet."""
    unfinished: tuple[str, ...] = ()
    """Keys of files with a lower number that are in no page yet."""
    garbage: tuple[str, ...] = ()
    """Objects that nothing refers to, and that may still exist."""

    @property
    def size(self) -> int:
        """Bytes of all files."""
        return sum(page.size for page in self.pages)


@dataclass(frozen=True, kw_only=True)
class PageHead:
    """The files of a page and their joined outlines; all that a reader needs."""

    files: tuple[StoredFile, ...] = ()
    cameras: tuple[str, ...] = ()
    contents: tuple[Annotated[str, Field(pattern=r"^[-0-9a-f]*$")], ...] = ()
    """For each file one digit for each camera: its `FootageParts`, or `-` without records."""
    outlines: tuple[str, ...] = ()
    """For each camera its outline as JSON. Only those of cameras that are read get parsed."""
    body_lengths: tuple[int, ...] = ()
    """After the head follow the outlines of each file, which are needed to remove a file."""

    def __post_init__(self) -> None:
        counts = {len(self.files), len(self.contents), len(self.body_lengths)}
        widths = {len(self.cameras), len(self.outlines), *map(len, self.contents)}
        if len(counts) > 1 or len(widths) > 1:
            raise ValueError("its lists differ in length")

    @cached_property
    def _positions(self) -> dict[str, int]:
        return {camera: position for position, camera in enumerate(self.cameras)}

    def outline(self, camera: str) -> list[Run]:
        """The outline of a camera over all files."""
        position = self._positions.get(camera)
        return [] if position is None else _parse(_RUNS, self.outlines[position], "an outline")

    def files_with(self, camera: str) -> list[StoredFile]:
        """The files with records of a camera."""
        position = self._positions.get(camera)
        if position is None:
            return []
        pairs = zip(self.files, self.contents, strict=True)
        return [file for file, digits in pairs if digits[position] != "-"]

    def contents_of(self, number: int) -> dict[str, int]:
        """The `FootageParts` of each camera in one of the files."""
        pairs = zip(self.cameras, self.contents[number], strict=True)
        return {camera: int(digit, 16) for camera, digit in pairs if digit != "-"}


_ROOT, _HEAD = TypeAdapter(Root), TypeAdapter(PageHead)
_RUNS, _OUTLINES = TypeAdapter(list[Run]), TypeAdapter(dict[str, list[Run]])


def pack_root(root: Root) -> bytes:
    """The object of a root."""
    return zlib.compress(_ROOT.dump_json(root), 1)


def unpack_root(data: bytes, key: str) -> Root:
    """Read a root; raises `CatalogueError`."""
    return _parse(_ROOT, _inflate(data, key), key)


def unpack_head(data: bytes, key: str) -> PageHead:
    """Read the head at the start of a page; raises `CatalogueError`."""
    return _parse(_HEAD, _inflate(data, key), key)


@dataclass(frozen=True)
class Page:
    """A whole page, for changing it."""

    head: PageHead = field(default_factory=PageHead)
    bodies: Sequence[bytes] = ()

    @classmethod
    def unpack(cls, data: bytes, ref: PageRef) -> Page:
        """Read a page; raises `CatalogueError`."""
        head = unpack_head(data[: ref.head_length], ref.key)
        ends = accumulate(head.body_lengths, initial=ref.head_length)
        return cls(head, [data[start:end] for start, end in pairwise(ends)])

    def pack(self, key: str) -> tuple[bytes, PageRef]:
        """The object of a page that has files, and what the root says about it."""
        head, files = zlib.compress(_HEAD.dump_json(self.head), 1), self.head.files
        names = [file.name for file in files]
        times = min(each.oldest_us for each in names), max(each.age_from_us for each in names)
        return b"".join((head, *self.bodies)), PageRef(
            key=key,
            head_length=len(head),
            keep_s=files[0].name.keep_s,
            is_tail=files[0].is_tail,
            first_us=min(file.name.first_us for file in files),
            last_us=max(file.name.last_us for file in files),
            first_origin_us=min(file.origin_us for file in files),
            last_origin_us=max(file.origin_us for file in files),
            file_count=len(files),
            size=sum(file.size for file in files),
            import_times=times if any(each.is_from_video for each in names) else None,
        )

    def changed(self, removed: Iterable[str], added: Sequence[FileDescription]) -> Page:
        """The page without the files that have the keys `removed`, and with others."""
        old, gone = self.head, set(removed)
        kept = [number for number, file in enumerate(old.files) if file.key not in gone]
        bodies = [self.bodies[number] for number in kept]
        sources: list[Outlines]
        if len(kept) == len(old.files):
            sources = [{camera: old.outline(camera) for camera in old.cameras}]
        else:
            sources = [_unpack_body(body) for body in bodies]
        for description in added:
            outlines = {camera: list(runs) for camera, runs in description.outlines.items()}
            bodies.append(zlib.compress(_OUTLINES.dump_json(outlines), 1))
            sources.append(outlines)
        contents = [*map(old.contents_of, kept), *(each.contents for each in added)]
        cameras = sorted(set().union(*contents))
        head = PageHead(
            files=(*(old.files[number] for number in kept), *(each.file for each in added)),
            cameras=tuple(cameras),
            contents=tuple(_digits(parts, cameras) for parts in contents),
            outlines=tuple(_joined(sources, camera) for camera in cameras),
            body_lengths=tuple(map(len, bodies)),
        )
        return Page(head, bodies)


def _unpack_body(body: bytes) -> dict[str, list[Run]]:
    return _parse(_OUTLINES, _inflate(body, "a page"), "a page")


def _digits(parts: Mapping[str, int], cameras: Sequence[str]) -> str:
    return "".join("0123456789abcdef-"[parts.get(camera, -1)] for camera in cameras)


def _joined(sources: Sequence[Outlines], camera: str) -> str:
    runs = merge_runs(run for outlines in sources for run in outlines.get(camera, ()))
    return _RUNS.dump_json(runs).decode()


def _inflate(data: bytes, key: str) -> bytes:
    inflater = zlib.decompressobj()
    try:
        text = inflater.decompress(data, _MAX_UNPACKED_BYTES)
    except zlib.error:
        text = b""
    if not inflater.eof:
        raise CatalogueDamaged(
            f"catalogue of the object store: {key} is damaged; run kilocam verify"
        )
    return text


def _parse[T](adapter: TypeAdapter[T], text: str | bytes, key: str) -> T:
    try:
        return adapter.validate_json(text)
    except ValueError:
        raise CatalogueError(
            f"catalogue of the object store: {key} was written by a newer Kilocam; "
            "upgrade this machine"
        ) from None
