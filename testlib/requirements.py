"""What tests need beside Python packages, how to find it, and how to get it.

`./test` imports this module before any package is installed, so it uses only the standard library.
"""

import functools
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

CHECKOUT = Path(__file__).parents[1]
LARGE_MODELS = ("siglip2-base", "detr-resnet-50", "smolvlm-256m", "whisper-base")
FULL_MODELS = ("smollm2-1.7b", "smolvlm2-500m")
"""Large models that only `./test --full` adds."""
FROM_SETUP = ("models", "yolox-nano", "yamnet", "campus-film")
"""What `kilocam setup` gets for `./start`. Plain `./test` uses no other requirement."""
_MODEL_FILES = {"yolox-nano": "yolox_nano.onnx", "yamnet": "yamnet.tflite"}
_SYSTEM_FOLDERS = ("/usr/local/sbin", "/usr/sbin", "/sbin")
"""Servers such as nginx lie here, and only root has them on the `PATH`."""
_GSTREAMER_PROBE = """
import sys, gi
for each in ("Gst", "GstRtspServer", "GstRtp"):
    gi.require_version(each, "1.0")
from gi.repository import Gst
Gst.init(None)
elements = ("appsrc", "rtspsrc", "h264parse", "x264enc", "x265enc", "avdec_h264")
sys.exit(not all(map(Gst.ElementFactory.find, elements)))
"""


class MissingRequirementError(Exception):
    """A test or benchmark cannot run on this machine."""

    def __init__(self, name: str) -> None:
        super().__init__(f"{name} is missing: {REQUIREMENTS[name].remedy}")
        self.name = name


@dataclass(frozen=True, slots=True, kw_only=True)
class Requirement:
    """A program of others, or files in the cache of the tests."""

    programs: tuple[str, ...] = ()
    probe: Callable[[], object] = lambda: True
    """Checks what the presence of the programs does not show."""
    debian: str = ""
    conda: str = ""
    command: str = ""
    """Gets it, if it is no package."""
    is_only_for_full: bool = False

    @property
    def remedy(self) -> str:
        """How to get it."""
        if self.conda:
            return f"put micromamba on the PATH, or install {self.conda} of conda-forge"
        return f"sudo apt-get install {self.debian}" if self.debian else f"run {self.command}"


def cache_of_tests() -> Path:
    """Tests never write to the cache of `./start`, so they cannot change its models."""
    folder = os.environ.get("KILOCAM_TEST_CACHE") or Path.home() / ".cache" / "kilocam-tests"
    return Path(folder).absolute()


def find_model_copies() -> dict[str, Path]:
    """The default models' files in the folder `KILOCAM_TEST_MODELS`, by model.

    A file in `makers/MODEL/` is the one that users download, so it comes before another export.
    """
    folder = os.environ.get("KILOCAM_TEST_MODELS")
    copies = {}
    for model, file in _MODEL_FILES.items() if folder else ():
        places = Path(folder, "makers", model, file), Path(folder, file)
        if found := next(filter(Path.is_file, places), None):
            copies[model] = found
    return copies


def search_path() -> str:
    """The `PATH` with the programs of `.venv` and the system's servers."""
    folders = [str(Path(sys.executable).parent), *os.get_exec_path(), *_SYSTEM_FOLDERS]
    return os.pathsep.join(dict.fromkeys(folders))


def find_program(*names: str) -> str | None:
    """The path of the first that exists."""
    return next(filter(None, (shutil.which(name, path=search_path()) for name in names)), None)


def find_chromium(*, is_headless: bool = False) -> str | None:
    """Chromium without its own user interface costs less CPU time, but few systems have it."""
    first = ("chromium-headless-shell",) if is_headless else ()
    return find_program(*first, "chromium", "chromium-browser", "google-chrome")


def find_webkit() -> Path | None:
    """The browser that WebKit's driver starts."""
    return next(Path("/usr").glob("lib/*/webkit2gtk-4.*/MiniBrowser"), None)


def _output(*argv: str | None) -> str | None:
    """None if the program fails."""
    if argv[0] is None:
        return None
    try:
        return subprocess.run(argv, capture_output=True, text=True, check=True, timeout=120).stdout
    except OSError, subprocess.SubprocessError:
        return None


def _has_encoders() -> bool:
    """Fedora's own FFmpeg lacks them."""
    encoders = _output(find_program("ffmpeg"), "-hide_banner", "-encoders") or ""
    return "libx264" in encoders and "libx265" in encoders


def _has_chromium() -> bool:
    """Ubuntu has a script of this name that only says how to install it."""
    return _output(find_chromium(), "--version") is not None


def _has_history() -> bool:
    """An archive or a shallow clone lacks the code of earlier releases."""
    return (
        _output(find_program("git"), "-C", str(CHECKOUT), "cat-file", "-e", "f04e43cf") is not None
    )


def _is_cached(*files: str) -> Callable[[], bool]:
    return lambda: all((cache_of_tests() / file).exists() for file in files)


def _in_debian(package: str, *programs: str) -> Requirement:
    return Requirement(programs=programs or (package,), debian=package)


def _in_conda(package: str, *programs: str, is_only_for_full: bool = False) -> Requirement:
    return Requirement(programs=programs, conda=package, is_only_for_full=is_only_for_full)


REQUIREMENTS = {
    "caddy": _in_debian("caddy"),
    "chromium": Requirement(probe=_has_chromium, debian="chromium chromium-headless-shell"),
    "compiler": _in_debian("gcc g++", "gcc", "g++"),
    "curl": _in_debian("curl"),
    "espeak-ng": _in_debian("espeak-ng"),
    "ffmpeg": Requirement(programs=("ffmpeg", "ffprobe"), probe=_has_encoders, debian="ffmpeg"),
    "firefox": _in_debian("firefox-esr"),
    "git": _in_debian("git"),
    "git-history": Requirement(probe=_has_history, command="`git fetch --unshallow` in a clone"),
    "gstreamer": Requirement(
        programs=("gst-launch-1.0",),
        probe=lambda: _output("/usr/bin/python3", "-c", _GSTREAMER_PROBE) is not None,
        debian="gstreamer1.0-tools gstreamer1.0-plugins-base gstreamer1.0-plugins-good "
        "gstreamer1.0-plugins-bad gstreamer1.0-plugins-ugly gstreamer1.0-libav glib-networking "
        "gir1.2-gst-rtsp-server-1.0 gir1.2-gst-plugins-base-1.0 python3-gi",
    ),
    # Its set-up fails without a database, and would otherwise choose MySQL.
    "glewlwyd": Requirement(
        programs=("glewlwyd",), debian="glewlwyd dbconfig-sqlite3", is_only_for_full=True
    ),
    "haproxy": _in_debian("haproxy"),
    "iproute2": _in_debian("iproute2", "ip"),
    "jq": _in_debian("jq"),
    "nftables": _in_debian("nftables", "nft"),
    "nginx": _in_debian("nginx-core", "nginx"),
    "nginx-rtmp": Requirement(
        programs=("nginx",),
        probe=Path("/usr/lib/nginx/modules/ngx_rtmp_module.so").exists,
        debian="nginx-core libnginx-mod-rtmp",
    ),
    "openssl": _in_debian("openssl"),
    "podman": Requirement(
        programs=("podman", "runc", "debootstrap"),
        probe=lambda: os.geteuid() == 0,
        debian="podman runc debootstrap",
        is_only_for_full=True,
    ),
    "promtool": _in_debian("prometheus", "promtool"),
    "webkit": Requirement(
        programs=("WebKitWebDriver", "Xvfb"), probe=find_webkit, debian="webkit2gtk-driver xvfb"
    ),
    "bindfs": Requirement(
        programs=("bindfs",),
        probe=lambda: os.access("/dev/fuse", os.W_OK) and os.geteuid() == 0,
        debian="bindfs",
        is_only_for_full=True,
    ),
    "qemu-user": Requirement(
        programs=("qemu-aarch64", "apt-get", "dpkg-deb"), debian="qemu-user", is_only_for_full=True
    ),
    "helm": _in_conda("kubernetes-helm", "helm"),
    "seaweedfs": _in_conda("seaweedfs", "weed"),
    "garage": _in_conda("garage", "garage", is_only_for_full=True),
    "minio": _in_conda("minio-server", "minio", is_only_for_full=True),
    "llama.cpp": _in_conda("llama.cpp=*=cpu*", "llama-server", is_only_for_full=True),
    "micromamba": Requirement(programs=("micromamba",), command="the installer of its makers"),
    # `kilocam setup` writes this file last.
    "models": Requirement(
        probe=_is_cached("footage/index.json"), command="./test with a network connection"
    ),
    "yolox-nano": Requirement(
        probe=_is_cached("models/yolox-nano.json"),
        command="./test where github.com answers, or with KILOCAM_TEST_MODELS",
    ),
    "yamnet": Requirement(
        probe=_is_cached("models/yamnet.json"),
        command="./test where github.com answers, or with KILOCAM_TEST_MODELS",
    ),
    "faces": Requirement(
        probe=_is_cached("large/models/faces.json"),
        command="./test --all where github.com answers, or with KILOCAM_TEST_MODELS",
    ),
    "campus-film": Requirement(
        probe=_is_cached("footage/vtest.avi"),
        command="./test where `apt-get download opencv-doc alsa-utils` works",
    ),
    **{
        model: Requirement(
            probe=_is_cached(f"large/models/{model}.json"),
            command=f"./test --{'full' if model in FULL_MODELS else 'all'} "
            "where huggingface.co answers",
        )
        for model in (*LARGE_MODELS, *FULL_MODELS)
    },
}


hidden: set[str] = set()
"""Requirements that count as missing even where they are installed; `pytest --plain` fills it."""


@functools.cache
def is_present(name: str) -> bool:
    """Whether this machine has a requirement."""
    requirement = REQUIREMENTS[name]
    return all(map(find_program, requirement.programs)) and bool(requirement.probe())


def require(*names: str) -> None:
    """Call this before using them. A test that gets the error is skipped.

    Raises:
        MissingRequirementError: for the first that this machine lacks.
    """
    for name in names:
        if name in hidden or not is_present(name):
            raise MissingRequirementError(name)
