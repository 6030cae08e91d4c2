"""Runs the steps of a Dockerfile in folders, with `chroot` in place of a container engine.

It knows the instructions that `deploy/Dockerfile` uses, and refuses all others.
"""

import json
import os
import shlex
import shutil
import ssl
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_CERTIFICATES = "/run/build-certificates.crt"
_REGISTRY_VARIABLES = (
    "http_proxy", "https_proxy", "no_proxy", "pip_index_url", "pip_default_timeout",
    "npm_config_registry",
)  # fmt: skip
# The mounts exist in a namespace of their own, so they end with the command.
_ENTER = """
set -e
root=$1 volume=$2 user=$3 workdir=$4
shift 4
if [ -n "$volume" ]; then
  mount --bind "$root" "$root"
  mount -o remount,bind,ro "$root"
  mount --bind "$volume" "$root/data"
  mount -t tmpfs -o mode=1777 tmp "$root/tmp"
fi
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
exec chroot --userspec="$user" "$root" /usr/bin/env --ignore-environment --chdir="$workdir" "$@"
"""


@dataclass
class Image:
    """The files and the configuration of one stage."""

    root: Path
    env: dict[str, str] = field(default_factory=lambda: {"PATH": _PATH})
    workdir: str = "/"
    user: str = "0:0"
    entrypoint: list[str] = field(default_factory=list)
    cmd: list[str] = field(default_factory=list)
    health_check: list[str] = field(default_factory=list)

    def path(self, name: str) -> Path:
        """Where a path of the image is on this machine."""
        return self.root / Path(self.workdir, name).relative_to("/")

    def command(
        self, argv: Sequence[str], env: Mapping[str, str], volume: Path | None = None
    ) -> list[str]:
        """A command that runs `argv` as process 1 in the image; a volume makes that read-only."""
        home = "/root" if self.user == "0:0" else "/tmp"
        variables = [f"{k}={v}" for k, v in {"HOME": home, **self.env, **env}.items()]
        return [
            "unshare",
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
            "sh",
            "-c",
            _ENTER,
            "enter",
            str(self.root),
            str(volume or ""),
            self.user,
            self.workdir,
            *variables,
            *argv,
        ]


def instructions(dockerfile: Path) -> Iterator[tuple[str, str]]:
    """Each instruction with its arguments."""
    lines = [line for line in dockerfile.read_text().splitlines() if not line.startswith("#")]
    for line in "\n".join(lines).replace("\\\n", "").splitlines():
        if line.strip():
            name, _, rest = line.partition(" ")
            yield name, rest.strip()


def build(dockerfile: Path, context: Path, bases: Mapping[str, Path], work: Path) -> Image:
    """Build the last stage in `work`; `bases` has the files of each base image."""
    stages: dict[str, Image] = {}
    image = Image(work)
    for name, text in instructions(dockerfile):
        print(f"{name} {' '.join(text.split())[:90]}", file=sys.stderr, flush=True)
        match name, shlex.split(text):
            case "FROM", [base, *alias]:
                image = Image(work / f"stage-{len(stages)}")
                stages[alias[-1] if alias else str(len(stages))] = image
                _copy(bases[base], image.root)
            case "RUN", _:
                _run(image, text)
            case "COPY", [origin, source, target] if origin.startswith("--from="):
                _copy(stages[origin.removeprefix("--from=")].path(source), image.path(target))
            case "COPY", [*sources, target]:
                for source in sources:
                    _copy_from_context(context, source, image.path(target))
            case "ARG", [pair] if pair.endswith("="):
                pass  # empty by default, like a variable that is not set
            case "ENV", pairs if "$" not in text:
                image.env |= dict(pair.split("=", 1) for pair in pairs)
            case "WORKDIR", [folder]:
                image.path(folder).mkdir(parents=True, exist_ok=True)
                image.workdir = folder
            case "USER", [user]:
                image.user = user
            case "ENTRYPOINT", _:
                image.entrypoint = json.loads(text)
            case "CMD", _:
                image.cmd = json.loads(text)
            case "HEALTHCHECK", _:
                image.health_check = json.loads(text.partition("CMD ")[2])
            case (("LABEL" | "EXPOSE" | "VOLUME"), _):
                pass
            case _:
                raise SystemExit(f"{dockerfile}: {name} {text} is not supported by this script")
    return image


def _copy(source: Path, target: Path) -> None:
    subprocess.run(["cp", "--archive", "--no-target-directory", source, target], check=True)


def _copy_from_context(context: Path, source: str, target: Path) -> None:
    patterns = (context / ".dockerignore").read_text().split()

    def ignored(folder: str, names: list[str]) -> list[str]:
        inside = Path(folder).relative_to(context)
        anywhere = [each.removeprefix("**/") for each in patterns if each.startswith("**/")]
        return [
            name
            for name in names
            if str(inside / name) in patterns or any(Path(name).match(each) for each in anywhere)
        ]

    if (context / source).is_dir():
        shutil.copytree(context / source, target, ignore=ignored, dirs_exist_ok=True)
    else:
        shutil.copy(context / source, target)


def _run(image: Image, script: str) -> None:
    """Run a step with the registries and certificates of this machine; the image keeps neither."""
    env = {k: v for k, v in os.environ.items() if k.lower() in _REGISTRY_VARIABLES}
    certificates = image.path(_CERTIFICATES)
    if trusted := ssl.get_default_verify_paths().cafile:
        shutil.copy(trusted, certificates)
        env |= dict.fromkeys(("SSL_CERT_FILE", "PIP_CERT", "NODE_EXTRA_CA_CERTS"), _CERTIFICATES)
    try:
        # Through standard input: the address of a registry may contain a login.
        argv = image.command(["sh", "-c", 'set -a; eval "$(cat)"; set +a; ' + script], {})
        assignments = "".join(f"{k}={shlex.quote(v)}\n" for k, v in env.items())
        done = subprocess.run(
            argv, input=assignments, text=True, capture_output=True, check=False, timeout=1800
        )
    finally:
        certificates.unlink(missing_ok=True)
    if done.returncode:
        raise SystemExit(f"{done.stdout[-2000:]}{done.stderr[-4000:]}\nthis step failed: {script}")
