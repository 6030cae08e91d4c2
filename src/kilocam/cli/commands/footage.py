"""Commands on stored footage: `export`, `verify`, `reader`."""

import contextlib
import json
from collections.abc import Iterator
from functools import partial
from itertools import chain
from pathlib import Path

import click

from kilocam.cli.options import config_option, data_option
from kilocam.cli.progress_line import ProgressLine
from kilocam.core import (
    CameraKey,
    ConfigError,
    Gap,
    GapCause,
    KilocamError,
    PieceFlag,
    Span,
    check_id,
    format_time,
    parse_time,
)
from kilocam.core.settings import load_settings
from kilocam.recording.log import (
    Archive,
    Damage,
    DiskIdentities,
    FileOk,
    RecordLine,
    list_records,
    log_files,
    verify_files,
)
from kilocam.recording.log.missing_footage import find_missing, recorded_time
from kilocam.recording.playback import (
    ExportResult,
    FootageCache,
    FootageRange,
    NotPlayable,
    playable_tracks,
)
from kilocam.recording.playback import export as write_mp4
from kilocam.recording.types.sub_streams import (
    camera_of,
    describe_stream,
    is_sub_stream,
    sub_stream_key,
)
from kilocam.run.installation.archives import open_archive
from kilocam.run.installation.installation import Installation

FILE = click.Path(path_type=Path, dir_okay=False)
_MAX_GAP_LINES = 20
_TOLERANCE_US = 1_000_000
"""Pictures do not lie exactly on the ends of a range."""


def installation(data: Path, config: Path | None) -> Installation:
    """The installation in the directory `data`.

    Raises:
        ConfigError: the directory does not exist.
    """
    if not data.is_dir():
        raise ConfigError(f"data directory {data} does not exist; name it with --data")
    return Installation.load(data, load_settings(config))


def camera_key(text: str) -> CameraKey:
    """Parse `camera` or `tenant/camera`; the default tenant is `default`.

    Raises:
        ConfigError: the name is not valid.
    """
    tenant, _, camera = text.rpartition("/")
    return CameraKey(check_id("tenant", tenant or "default"), check_id("camera", camera))


@click.command(
    epilog="\b\nExample:\n  kilocam export --camera gate --from 2026-11-23T21:40:00Z "
    "--to 2026-11-23T21:45:00Z -o gate.mp4"
)
@click.option("--camera", required=True, help="Camera, or TENANT/CAMERA.")
@click.option("--from", "start", required=True, help="First moment, such as 2026-11-23T21:40:14Z.")
@click.option("--to", "end", required=True, help="Last moment.")
@click.option("-o", "--output", required=True, type=FILE, help="MP4 file to write; must not exist.")
@click.option("--h264", is_flag=True, help="Convert other video codecs, for players without them.")
@click.option("--sub-stream", is_flag=True, help="Write the sub stream in place of the main one.")
@data_option()
@config_option()
def export(
    *,
    sub_stream: bool,
    h264: bool,
    camera: str,
    start: str,
    end: str,
    output: Path,
    data: Path,
    config: Path | None,
) -> None:
    """Write footage to an MP4 file.

    The file begins at the last key frame at or before --from. It holds the video as the camera sent
    it. Audio other than AAC and Opus is converted to AAC.
    """
    key = sub_stream_key(camera_key(camera)) if sub_stream else camera_key(camera)
    wanted = FootageRange(key=key, from_us=parse_time(start), to_us=parse_time(end))
    if wanted.from_us >= wanted.to_us:
        raise ConfigError(f"--from {start} is not before --to {end}; give an earlier start")
    if output.exists():
        raise ConfigError(f"output file {output} exists; remove it or choose another name")
    archive = open_archive(installation(data, config))
    spans, gaps = archive.coverage(wanted.key, wanted.from_us, wanted.to_us)
    if not spans:
        raise _nothing(archive, wanted, gaps)
    with ProgressLine() as progress:
        report = partial(progress.show_share, output.name, "exporting")
        result = write_mp4(FootageCache(archive), wanted, output, as_h264=h264, report=report)
    for line in [
        *_summary(result),
        *_missing(wanted, spans, gaps),
        *(
            f"only key frames are kept from {format_time(e.start_us)} to {format_time(e.end_us)}"
            for e in spans
            if e.key_frames_only
        ),
        *_unplayable(archive, wanted),
    ]:
        click.echo(line)


def _nothing(archive: Archive, wanted: FootageRange, gaps: list[Gap]) -> KilocamError:
    """The error for a range without footage, with the cause."""
    name = describe_stream(wanted.key)
    what = f"camera {name}: nothing is recorded"
    if away := next((gap for gap in gaps if gap.cause is GapCause.AWAY), None):
        return KilocamError(f"camera {name}: this range was recorded, but {away.detail}")
    if gaps:
        causes = sorted({_why(gap) for gap in gaps})
        return KilocamError(f"{what} in this range ({'; '.join(causes)}); choose another range")
    known = archive.keys()
    if camera_of(wanted.key) not in known:
        names = ", ".join(map(str, known[:10])) or "none"
        return KilocamError(f"{what}; check the name, footage exists of: {names}")
    remedy = ', or set record = "both"' if is_sub_stream(wanted.key) else ""
    return KilocamError(f"{what} in this range; choose another range{remedy}")


def _missing(wanted: FootageRange, spans: list[Span], gaps: list[Gap]) -> list[str]:
    """Lines for the gaps in the range, with their causes."""
    missing = [(gap.start_us, gap.end_us, _why(gap)) for gap in gaps]
    known = [(each.start_us, each.end_us) for each in spans]
    known += [(each.start_us, each.end_us) for each in gaps]
    first, last = min(start for start, _ in known), max(end for _, end in known)
    if first - wanted.from_us > _TOLERANCE_US:
        missing.insert(0, (wanted.from_us, first, "nothing is recorded"))
    if wanted.to_us - last > _TOLERANCE_US:
        missing.append((last, wanted.to_us, "nothing is recorded"))
    lines = [
        f"missing: {format_time(start)} to {format_time(end)} ({why})"
        for start, end, why in missing[:_MAX_GAP_LINES]
    ]
    if len(missing) > _MAX_GAP_LINES:
        lines.append(f"missing: {len(missing) - _MAX_GAP_LINES} more gaps")
    return lines


def _unplayable(archive: Archive, wanted: FootageRange) -> Iterator[str]:
    """Lines for sessions whose codec cannot be written to MP4."""
    for session in archive.sessions(wanted.key, wanted.from_us, wanted.to_us):
        try:
            playable_tracks(session)
        except NotPlayable as error:
            start_us = max(session.started_us, wanted.from_us)
            yield f"missing: one session from {format_time(start_us)} on: {error}"


def _why(gap: Gap) -> str:
    if gap.cause is GapCause.AWAY:
        return f"recorded, but {gap.detail}"
    return f"{gap.cause}: {gap.detail}" if gap.detail else gap.cause


def _summary(result: ExportResult) -> list[str]:
    lines = [
        f"{result.file}: {result.pictures} pictures, {result.sounds} audio frames "
        f"from {format_time(result.start_us)} on"
    ]
    if result.damaged:
        lines.append(f"{result.damaged} pictures are damaged by lost packets")
    if result.before_key:
        lines.append(f"{result.before_key} pictures before the first key frame are left out")
    lines += [f"left out: {text}" for text in result.left_out]
    return lines


@click.command(epilog="\b\nExample:\n  kilocam verify --camera gate --from 2026-11-23T00:00:00Z")
@click.argument("files", nargs=-1, type=FILE)
@click.option("--camera", help="Camera, or TENANT/CAMERA; default: all.")
@click.option("--from", "start", help="First moment, such as 2026-11-23T21:40:14Z.")
@click.option("--to", "end", help="Last moment.")
@click.option("--local", is_flag=True, help="Leave out the object store, which is downloaded.")
@data_option()
@config_option()
@click.pass_context
def verify(
    context: click.Context,
    files: tuple[Path, ...],
    *,
    camera: str | None,
    start: str | None,
    end: str | None,
    local: bool,
    data: Path,
    config: Path | None,
) -> None:
    """Check the hashes of the footage on this machine and in the object store, or of FILES.

    If a record is damaged or was changed, or a file is missing, the command names the range and
    ends with status 1.
    """
    key = camera_key(camera) if camera else None
    from_us, to_us = (parse_time(text) if text else None for text in (start, end))
    if from_us is not None and to_us is not None and from_us >= to_us:
        raise ConfigError(f"--from {start} is not before --to {end}; give an earlier start")
    chosen = list(files) or log_files(installation(data, config).footage)
    checked: set[Path] = set()
    damaged = records = wanted = 0
    results = verify_files(chosen, key, from_us, to_us)
    if not (files or local) and (storage := installation(data, config).settings.storage).cold:
        from kilocam.recording.object_store import StoreVerifier, open_bucket

        results = chain(
            results, StoreVerifier(open_bucket(storage, timeout_s=180)).run(key, from_us, to_us)
        )
    for result in results:
        checked.add(result.file)
        if isinstance(result, FileOk):
            records += result.records
            wanted += result.wanted
        else:
            damaged += 1
            click.echo(_damage(result))
    missing = [] if files else list(_lost_files(installation(data, config), from_us, to_us))
    damaged += len(missing)
    for line in missing:
        click.echo(line)
    if (key or start or end) and not (wanted or missing):
        _check_verified(chosen, key, damaged=bool(damaged))
    click.echo(f"{len(checked)} files, {damaged} faults; {records} records in files without faults")
    if damaged:
        context.exit(1)


def _lost_files(found: Installation, from_us: int | None, to_us: int | None) -> Iterator[str]:
    """Lines for footage that Kilocam did not delete. Its cameras are not known any more."""
    for each in find_missing(found.footage, DiskIdentities(found.data.storage_marks)):
        if each.away or each.vanished_us is not None:
            if not (each.vanished_us and from_us and from_us >= each.vanished_us):
                yield each.describe()
            continue
        for name in each.files:
            first_us, last_us = recorded_time(name)
            ends_earlier = name.sealed and from_us is not None and last_us < from_us
            if not ends_earlier and (to_us is None or first_us < to_us):
                end = f"to {format_time(last_us)}" if name.sealed else "on"
                yield (
                    f"{each.path / str(name)}: the file is missing, and Kilocam did not delete "
                    f"it; it had footage from {format_time(first_us)} {end}"
                )


def _check_verified(files: list[Path], key: CameraKey | None, *, damaged: bool) -> None:
    """Raise an error if there was no footage to check, for example after a typing error."""
    known = {key for file in files for key in _cameras_in(file)}
    if key is not None and key not in known:
        names = ", ".join(map(str, sorted(known)[:10])) or "none"
        raise KilocamError(
            f"camera {key}: nothing is recorded; check the name, footage exists of: {names}"
        )
    if not damaged:
        what = "nothing" if key is None else f"camera {key}: nothing"
        raise KilocamError(f"{what} is recorded in this range; choose another range")


def _cameras_in(file: Path) -> set[CameraKey]:
    with contextlib.suppress(OSError):  # already reported as damaged
        return {camera_of(line.header.key) for line in list_records(file) if line.header.tenant}
    return set()


def _damage(damage: Damage) -> str:
    where = f"{damage.file} at byte {damage.offset}: {damage.reason}"
    if damage.key is None:
        return where
    times = [format_time(us) for us in (damage.from_us, damage.to_us) if us is not None]
    return f"{where}; camera {describe_stream(damage.key)} {' to '.join(times)}"


@click.command(epilog="\b\nExample:\n  kilocam reader data/footage/FILE.kcw")
@click.argument("file", type=FILE)
@click.option("--json", "as_json", is_flag=True, help="Print a JSON object for each record.")
def reader(file: Path, *, as_json: bool) -> None:
    """List the records of the log file FILE (.kcw)."""
    for line in _records(file):
        header = line.header
        times = [format_time(us) if us else None for us in (header.wall_us, header.key_us)]
        facts = {
            "offset": line.offset,
            "kind": line.kind,
            "camera": f"{header.tenant}/{header.camera}",
            "session": header.session,
            "time": times[0],
            "bytes": line.length,
            "packets": header.packets,
            "frames": header.frames,
            "key_frame": times[1],
            "flags": PieceFlag(header.flags).name or "",
        }
        if as_json:
            click.echo(json.dumps(facts))
        else:
            click.echo(" ".join(f"{name}={value}" for name, value in facts.items() if value))


def _records(file: Path) -> Iterator[RecordLine]:
    """The records of a file.

    Raises:
        KilocamError: the file cannot be read, or has no records.
    """
    lines = list_records(file)
    try:
        first = next(lines, None)
    except OSError as error:
        raise KilocamError(f"file {file} cannot be read: {error.strerror}") from None
    if first is None:
        raise KilocamError(
            f"file {file} is no log of Kilocam: it has no records; names of logs end in .kcw"
        )
    yield first
    yield from lines
