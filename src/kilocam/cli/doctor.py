"""The checks of `kilocam doctor`: each finds a problem and tells how to fix it."""

import asyncio
import os
import resource
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Never, get_args

from kilocam.alerts.outputs import check_outputs
from kilocam.analysis.detection.default_detector import (
    configured_detector,
    fallback_notice,
    missing_reason,
)
from kilocam.analysis.detection.plugins import check_detector
from kilocam.analysis.enrichments.embeddings.image_model import check_embedding_model
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.errors import ModelError, WorkerError
from kilocam.analysis.hardware_decoders import explain_no_device
from kilocam.analysis.models.manifest import (
    ModelManifest,
    is_installed,
    list_manifests,
    load_manifest,
    load_model,
    models_directory,
)
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.analysis.workers.worker_pool import PoolOptions, WorkerPool, worker_command
from kilocam.cli.check_result import CheckResult
from kilocam.cli.doctor_health import examine_health
from kilocam.cli.doctor_network import (
    examine_mail,
    examine_oidc,
    examine_public_url,
    examine_restream,
)
from kilocam.cli.doctor_outputs import examine_outputs
from kilocam.cli.doctor_shards import examine_shards
from kilocam.cli.startup import check_cameras, choose_address, listen_address
from kilocam.cli.sub_stream_offer import examine_sub_streams
from kilocam.core import ConfigError, url_scheme
from kilocam.core.compiled import describe_compiled
from kilocam.core.data_dir import DataDir
from kilocam.core.files import read_text_or_empty
from kilocam.core.llm import llm_endpoint
from kilocam.core.machine.kernel_clock import synchronised_time_us
from kilocam.core.settings import LlmSettings, Settings
from kilocam.core.settings.forms import FormName
from kilocam.core.types.accelerators import Accelerator, split_accelerator, with_accelerator
from kilocam.events.kinds.model_states import LARGE_VISION_MODEL
from kilocam.media.codecs import gstreamer_process
from kilocam.media.codecs.gstreamer_process import INSTALL_COMMAND
from kilocam.media.codecs.hwaccel import DeviceTrial, try_devices
from kilocam.recording.log import DiskIdentities
from kilocam.recording.log.folder_trial import try_folder
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import running_supervisor

_MIN_OPEN_FILES = 4096
_WRITE_TEST_MB = 64
_MIN_MB_S = 40.0


def run_checks(installation: Installation, http: str | None = None) -> Iterator[CheckResult]:
    """Run all checks. They change nothing; those of disks and store write and delete a file."""
    yield _files()
    yield _clock()
    yield from examine_health(installation.data)
    yield examine_cameras(installation.settings)
    yield from examine_sub_streams(installation.settings, installation.data.root)
    yield examine_streams(installation.settings)
    yield from examine_outputs(installation)
    if installation.settings.edge.centre:
        from kilocam.cli.doctor_site import examine_link  # loads the WebSocket client

        yield examine_link(installation.settings.edge)
    yield from asyncio.run(examine_shards(installation))
    yield examine_port(http or own_address(installation), installation.data)
    yield from examine_model_files(models_directory())
    for form in get_args(FormName):
        yield from examine_form(form, installation)
    yield examine_gstreamer(installation.settings)
    yield CheckResult(name="packet scanner", ok=True, text=describe_compiled())
    yield examine_decoders(asyncio.run(try_devices()))
    missing = "missing; only `kilocam bench record` needs it (apt-get install ffmpeg)"
    yield CheckResult(name="ffmpeg", ok=True, text=shutil.which("ffmpeg") or missing)


def examine_form(form: FormName, installation: Installation) -> Iterator[CheckResult]:
    """The checks behind "Test" in a form of the web UI; none for what is switched off."""
    settings, models = installation.settings, models_directory()
    analysis = settings.analysis
    match form:
        case "llm":
            yield from (trials := [*examine_model(settings.llm)])
            uses = examine_llm(settings.llm), examine_answers(settings.llm)
            works = all(each.ok for each in trials)
            yield from (each for each in uses if works or not each.ok)  # they only repeat settings
        case "mail":
            yield from examine_mail(settings)
        case "restream":
            yield from examine_restream(installation)
        case "folders":
            marks = DiskIdentities(installation.data.storage_marks)
            yield from (_disk(path, marks) for path in installation.footage)
        case "store" if settings.storage.cold:
            from kilocam.cli.doctor_store import examine_store  # loads the S3 client

            yield examine_store(settings.storage, installation.data.object_store)
        case "speech":
            choice = SpeechModelChoice(models, analysis.speech_model)
            yield examine_speech(choice, settings.site.language)
        case "detector":
            if (detector := configured_detector(analysis.detector, models)) != analysis.detector:
                text = fallback_notice(missing_reason(models))
                yield CheckResult(name="default detector", ok=True, text=text)
            yield from examine_models(
                models, detector, analysis.canary, analysis.likeness, analysis.accelerator
            )
        case "address":
            yield from examine_public_url(installation)
        case "oidc":
            yield from examine_oidc(settings.oidc)
        case "backup" if settings.backup.path:
            from kilocam.cli.backup.nightly import examine_backups  # loads the dumps

            yield examine_backups(installation)


def examine_cameras(settings: Settings) -> CheckResult:
    """Check the addresses in the settings file without connecting to a camera."""
    text = f"{len(settings.camera)} in the file, with valid addresses"
    return _check_settings("cameras", lambda: check_cameras(settings), text)


def examine_streams(settings: Settings) -> CheckResult:
    """Check the settings of outputs without connecting to a receiver."""
    text = f"{len(settings.stream)} in the file"
    return _check_settings("streams", lambda: check_outputs(settings.stream), text)


def _check_settings(name: str, check: Callable[[], None], text: str) -> CheckResult:
    try:
        check()
    except ConfigError as error:
        remedy = "Kilocam does not start until it is fixed"
        return CheckResult(name=name, ok=False, text=str(error), remedy=remedy)
    return CheckResult(name=name, ok=True, text=text)


def _files() -> CheckResult:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    enough = hard == resource.RLIM_INFINITY or hard >= _MIN_OPEN_FILES
    shown = "no limit" if hard == resource.RLIM_INFINITY else str(hard)
    return CheckResult(
        name="open files",
        ok=enough,
        text=f"{shown} allowed, a camera needs one",
        remedy=(
            f"raise the hard limit (ulimit -Hn {_MIN_OPEN_FILES}, or LimitNOFILE= of the service)"
        ),
    )


def _clock() -> CheckResult:
    """Check whether the clock is synchronised."""
    synced = synchronised_time_us() is not None
    return CheckResult(
        name="clock",
        ok=synced,
        text="synchronised" if synced else "not synchronised",
        remedy="run a time service (apt-get install chrony), or times of footage drift",
    )


def _disk(path: Path, marks: DiskIdentities) -> CheckResult:
    name = f"disk of {path}"
    try:
        marks.check(path)
    except ConfigError as error:
        text, _, remedy = str(error).partition("; ")
        return CheckResult(name=name, ok=False, text=text, remedy=remedy)
    place = next(parent for parent in (path, *path.absolute().parents) if parent.is_dir())
    block = os.urandom(1 << 20)
    probe = place / f".kilocam-doctor-{os.getpid()}"
    try:
        try_folder(place)
        with probe.open("wb") as file:
            began = time.monotonic()
            for _ in range(_WRITE_TEST_MB):
                file.write(block)
            file.flush()
            os.fdatasync(file.fileno())
            speed = _WRITE_TEST_MB / (time.monotonic() - began)
    except OSError as error:
        return CheckResult(
            name=name,
            ok=False,
            text=f"cannot be written: {error.strerror}",
            remedy="make it writable, or set storage.path to another directory",
        )
    finally:
        with suppress(OSError):
            probe.unlink()
    free = shutil.disk_usage(place).free / 1e9
    return CheckResult(
        name=name,
        ok=speed >= _MIN_MB_S,
        text=f"writes {speed:.0f} MB/s, {free:.0f} GB free",
        remedy="1000 cameras of 256 kbit/s need 33 MB/s: use a faster disk, or fewer cameras",
    )


def own_address(installation: Installation) -> str:
    """`HOST:PORT` of the running server, which `--http` may have chosen; else of the settings."""
    is_running = running_supervisor(installation.data.run) is not None
    address = _address(installation.data).removeprefix("http://") if is_running else ""
    return address or installation.settings.http.listen


def examine_port(listen: str, data: DataDir) -> CheckResult:
    """Check whether the port is free, or this Kilocam uses it already."""
    pid = running_supervisor(data.run)
    if pid is not None and _address(data).endswith(f":{listen.rpartition(':')[2]}"):
        text = f"{listen} is used by Kilocam itself, process {pid}, with {data.root}"
        return CheckResult(name="port", ok=True, text=text)
    try:
        choose_address(*listen_address(listen))
    except ConfigError as error:
        return CheckResult(
            name="port", ok=False, text=str(error), remedy="choose another with --http"
        )
    return CheckResult(name="port", ok=True, text=f"{listen} is free")


def _address(data: DataDir) -> str:
    """The address of the API of this data directory; empty before its first start."""
    return read_text_or_empty(data.api_address).strip()


def examine_model_files(folder: Path) -> Iterator[CheckResult]:
    """Check the files of all models."""
    for known in list_manifests(folder):
        yield (
            _check_files(known, folder)
            if isinstance(known, ModelManifest)
            else _bad_model("model", known)
        )


def examine_models(
    folder: Path,
    detector: str,
    canary: str = "",
    likeness: str = "",
    accelerator: Accelerator = "cpu",
) -> Iterator[CheckResult]:
    """Run the models that the settings name.

    Models may contain code of plug-ins, so they run in a worker process as in normal operation.
    """
    for name, reference, check, kind in (
        ("detector", detector, check_detector, "look"),
        ("canary", canary, check_detector, "look"),
        ("likeness", likeness, check_embedding_model, "embed"),
    ):
        if reference:
            command = enrichment_command(folder, kind, reference)
            if kind == "look":
                command = with_accelerator(worker_command(folder, kind, reference), accelerator)
            yield _run_model(name, reference, check, command, folder)


def examine_speech(choice: SpeechModelChoice, language: str) -> CheckResult:
    """Check that a speech model is installed."""
    try:
        manifest = load_manifest(choice.name, choice.directory)
    except ModelError as error:
        return _bad_model("speech", error)
    text = f'{manifest.reference} transcribes the language "{language}"'
    return CheckResult(name="speech", ok=True, text=text)


def _run_model(
    name: str,
    reference: str,
    check: Callable[[ModelManifest], None],
    command: tuple[str, ...],
    folder: Path,
) -> CheckResult:
    """Check whether a worker with the model starts, which includes analysing a black picture."""
    try:
        manifest = load_manifest(reference, folder)
        check(manifest)
        asyncio.run(_start_worker(command))
    except ModelError as error:
        return _bad_model(name, error)
    except WorkerError as error:
        remedy = "see its output above; fix the model or plug-in, or name another"
        return CheckResult(name=name, ok=False, text=f"model {reference}: {error}", remedy=remedy)
    text = f"{manifest.reference} works on {split_accelerator(command)[0]}"
    return CheckResult(name=name, ok=True, text=text)


async def _start_worker(command: tuple[str, ...]) -> None:
    async with WorkerPool[Never, Never](command, PoolOptions(workers=1)):
        pass


def _check_files(manifest: ModelManifest, folder: Path) -> CheckResult:
    """Compare the files of a model with its manifest."""
    try:
        load_model(manifest.reference, folder)
    except ModelError as error:
        return _bad_model("model", error)
    classes = f", {len(manifest.classes)} classes" if manifest.classes else ""
    text = (
        f"{manifest.reference}, {manifest.licence}, files match the manifest{classes}; "
        f"from {manifest.source}"
    )
    return CheckResult(name="model", ok=True, text=text)


def _bad_model(name: str, error: ModelError) -> CheckResult:
    """The result for an error whose text ends with the advice."""
    text, _, remedy = str(error).rpartition("; ")
    return CheckResult(name=name, ok=False, text=text, remedy=remedy)


def examine_llm(settings: LlmSettings) -> CheckResult:
    """Check the settings for descriptions of incidents."""
    if not settings.describes:
        text = f"off; llm.base_url or the model {LARGE_VISION_MODEL} switches them on"
        if not settings.descriptions_per_day:
            text = "off, as llm.descriptions_per_day is 0"
        elif is_installed(LARGE_VISION_MODEL, models_directory()):
            text = f"by {LARGE_VISION_MODEL}, in idle time"
        return CheckResult(name="descriptions", ok=True, text=text)
    endpoint = llm_endpoint(settings)
    text = f"by {endpoint.label}, {settings.descriptions_per_day} a day for each tenant"
    return CheckResult(
        name="descriptions",
        ok=not endpoint.is_unencrypted,
        text=f"{text}, unencrypted" if endpoint.is_unencrypted else text,
        remedy="use https: others can read pictures and llm.api_key",
    )


def examine_answers(settings: LlmSettings) -> CheckResult:
    """Show the settings for questions."""
    text = "by the built-in planner"
    if settings.answers:
        limit = f"at most {settings.tokens_per_question} tokens and {settings.looks} pictures each"
        text = f"{text}, or else by {llm_endpoint(settings).label}, {limit}"
    return CheckResult(name="answers", ok=True, text=text)


def examine_model(settings: LlmSettings) -> Iterator[CheckResult]:
    """Send short questions to the built-in vision-language model and to the endpoint, if any."""
    from kilocam.cli.doctor_llm import try_model  # loads an HTTP client

    async def ask() -> list[CheckResult]:
        return [each async for each in try_model(settings)]

    yield from asyncio.run(ask())


def examine_key(settings: LlmSettings) -> CheckResult:
    """Ask the endpoint whether it accepts the key."""
    from kilocam.cli.doctor_llm import try_key  # loads an HTTP client

    return asyncio.run(try_key(settings))


def examine_gstreamer(settings: Settings) -> CheckResult:
    """Check whether GStreamer is installed, which cameras without RTSP need."""
    needed = [each.id for each in settings.camera if url_scheme(each.url) != "rtsp"]
    if not gstreamer_process.is_installed():
        return CheckResult(
            name="gstreamer",
            ok=not needed,
            text=f"missing; cameras without RTSP need it: {', '.join(needed) or INSTALL_COMMAND}",
            remedy=INSTALL_COMMAND,
        )
    return CheckResult(name="gstreamer", ok=True, text="installed, for cameras without RTSP")


def examine_decoders(trials: Sequence[DeviceTrial]) -> CheckResult:
    """Show which device decodes video that is converted for players."""
    found = [
        f"{each.codec} by {each.device} {each.ms:g} ms a picture, by software {each.software_ms:g}"
        f" ({each.device if each.pays else 'software'} is used)"
        for each in trials
    ]
    text = "; ".join(found) or f"software; no hardware decoder works, because {explain_no_device()}"
    return CheckResult(name="decoders", ok=True, text=text)
