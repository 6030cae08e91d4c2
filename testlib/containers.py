"""Builds and runs Kilocam's images with Podman, as root, in a store of the tests' own.

No image is pulled: the bases are made from Debian's packages and conda-forge's Python.
Containers share this machine's network, where the simulated cameras are.
"""

import json
import resource
import secrets
import shutil
import ssl
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml
from testlib.conda import PYTHON, install_from_conda
from testlib.ports import free_port
from testlib.recorder_harness import wait_until
from testlib.requirements import CHECKOUT, cache_of_tests, find_model_copies, require

DOCKERFILE = CHECKOUT / "deploy/Dockerfile"
_BASE = "localhost/debian:bookworm-slim"
_PYTHON_BASE = f"localhost/python:{PYTHON}-slim-bookworm"
_ENGINE = ("--isolation=chroot", "--pull-never", "--layers", "--format=docker")
_CERTIFICATES = "/etc/build-certificates.crt"
# What the usual base image leaves out.
_SLIM = {
    "etc/dpkg/dpkg.cfg.d/slim": "".join(
        f"path-exclude=/usr/share/{each}/*\n" for each in ("doc", "info", "locale", "man")
    )
    + "path-include=/usr/share/doc/*/copyright\n",
    "etc/apt/apt.conf.d/clean": 'DPkg::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; };\n'
    'Dir::Cache::pkgcache "";\nDir::Cache::srcpkgcache "";\n',
    "usr/sbin/policy-rc.d": "#!/bin/sh\nexit 101\n",
}


def instructions(dockerfile: Path = DOCKERFILE) -> Iterator[tuple[str, str]]:
    """Each instruction with its arguments."""
    lines = [line for line in dockerfile.read_text().splitlines() if not line.startswith("#")]
    for line in "\n".join(lines).replace("\\\n", "").splitlines():
        if line.strip():
            name, _, rest = line.partition(" ")
            yield name, rest.strip()


def podman(*argv: str | Path, check: bool = True) -> subprocess.CompletedProcess[str]:
    """Run Podman. Its default runtime, crun, refuses machines with both kinds of cgroups."""
    store = ["--root", cache_of_tests() / "podman", "--runroot", "/run/kilocam-tests-podman"]
    command = ["podman", *store, "--runtime", "runc", *argv]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=2400)
    assert not (check and done.returncode), f"{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done


def _make_base() -> None:
    """It trusts this machine's certificate authorities, so that builds work behind a proxy."""
    with tempfile.TemporaryDirectory() as name:
        root = Path(name, "root")
        argv = ["unshare", "--mount", "debootstrap", "--variant=minbase", "bookworm", root]
        subprocess.run(argv, check=True, stdout=subprocess.DEVNULL)
        for file, text in _SLIM.items():
            (root / file).write_text(text)
        (root / "usr/sbin/policy-rc.d").chmod(0o755)
        folders = ["var/cache/apt", "var/lib/apt/lists"]
        folders += [f"usr/share/{each}" for each in ("doc", "info", "locale", "man")]
        unused = ["find", *folders, "-type", "f", "!", "-name", "copyright", "-delete"]
        subprocess.run(unused, cwd=root, check=True)
        shutil.copy(ssl.get_default_verify_paths().cafile, f"{root}{_CERTIFICATES}")
        subprocess.run(["tar", "-C", root, "-cf", f"{name}/base.tar", "."], check=True)
        variables = ("SSL_CERT_FILE", "PIP_CERT", "NODE_EXTRA_CA_CERTS")
        changes = [f"--change=ENV {each}={_CERTIFICATES}" for each in variables]
        podman("import", *changes, "--change=ENV HF_HUB_DISABLE_XET=1", f"{name}/base.tar", _BASE)


def _make_python_base() -> None:
    """Outside `/usr/local`, conda's libraries do not hide those of Debian."""
    with tempfile.TemporaryDirectory() as name:
        python = Path(name, "python")
        install_from_conda(
            python, "--relocate-prefix=/opt/python", f"python={PYTHON}", "python-gil"
        )
        link = "ln -s /opt/python/bin/python3 /usr/local/bin/"
        Path(name, "Dockerfile").write_text(f"FROM {_BASE}\nCOPY python /opt/python\nRUN {link}\n")
        podman("build", *_ENGINE, f"--tag={_PYTHON_BASE}", name)


def _copy_sources(context: Path, commit: str) -> None:
    git = ["git", "-C", CHECKOUT]
    if commit:
        archive = subprocess.check_output([*git, "archive", commit])
    else:
        files = subprocess.check_output([*git, "ls-files", "-zco", "--exclude-standard"])
        pack = ["tar", "-C", CHECKOUT, "--null", "--ignore-failed-read", "-T-", "-c"]
        archive = subprocess.check_output(pack, input=files)
    subprocess.run(["tar", "-x", "-C", context], input=archive, check=True)
    if commit:  # without this option, Debian's pip fails since a later release of PyJWT
        recipe = context / "deploy/Dockerfile"
        recipe.write_text(recipe.read_text().replace("--require-h", "--no-deps --require-h"))
    for model, copy in find_model_copies().items():
        (context / "deploy/models" / model).mkdir()
        shutil.copy(copy, context / "deploy/models" / model)


def build_image(name: str, *options: str, commit: str = "") -> str:
    """Build the Dockerfile of this checkout or of a commit; returns the image's address."""
    require("podman", "git", "git-history")
    for base, make in ((_BASE, _make_base), (_PYTHON_BASE, _make_python_base)):
        if podman("image", "exists", base, check=False).returncode:
            make()
    with tempfile.TemporaryDirectory() as context:
        _copy_sources(Path(context), commit)
        recipe = f"--file={context}/deploy/Dockerfile"
        podman("build", *_ENGINE, recipe, f"--tag=localhost/{name}", *options, context)
    return f"localhost/{name}"


def image_megabytes(image: str) -> int:
    """Unpacked."""
    return round(json.loads(podman("image", "inspect", image).stdout)[0]["Size"] / 1e6)


def compose_options() -> list[str]:
    """What the compose file asks of the engine."""
    compose = yaml.safe_load((CHECKOUT / "deploy/compose.yaml").read_text())
    service = compose["services"]["kilocam"]
    lists = {"tmpfs": "--tmpfs", "cap_drop": "--cap-drop", "security_opt": "--security-opt"}
    return [
        f"--read-only={service['read_only']}",
        "--read-only-tmpfs=false",  # as in Docker
        *(f"{option}={each}" for key, option in lists.items() for each in service[key]),
    ]


@dataclass(frozen=True, slots=True)
class Container:
    """A container with Kilocam."""

    name: str
    url: str

    def run(self, *argv: str) -> str:
        """Run a program in it."""
        return podman("exec", self.name, *argv).stdout

    def log(self) -> str:
        """Of all its starts."""
        done = podman("logs", self.name)
        return done.stdout + done.stderr

    def state(self, key: str) -> object:
        """Such as `Running`, `ExitCode` or `Pid`."""
        return json.loads(podman("inspect", self.name).stdout)[0]["State"][key]

    def wait_ready(self, starts: int = 1) -> None:
        """Wait until Kilocam has been ready so often."""

        def is_ready() -> bool:
            assert self.state("Running"), self.log()[-4000:]
            return self.log().count("ready http") >= starts

        wait_until(is_ready, 300, "ready")

    def stop(self) -> object:
        """Returns the exit status."""
        podman("stop", "--time=120", self.name)
        return self.state("ExitCode")


@contextmanager
def container(image: str, options: Sequence[str], *command: str) -> Iterator[Container]:
    """Start a container, and remove it at the end."""
    address = f"127.0.0.1:{free_port()}"
    started = Container(f"kilocam-{secrets.token_hex(4)}", f"http://{address}")
    files = min(65536, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    limits = [f"--ulimit=nofile={files}:{files}", "--ulimit=nproc=4096:4096"]
    network = ["--network=host", f"--env=KILOCAM_HTTP__LISTEN={address}"]
    try:
        podman("run", "-d", f"--name={started.name}", *limits, *network, *options, image, *command)
        yield started
    except BaseException:
        print(podman("logs", "--tail=40", started.name, check=False).stderr)
        raise
    finally:
        podman("rm", "--force", "--time=0", "--volumes", started.name, check=False)
