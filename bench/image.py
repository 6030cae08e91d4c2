"""Runs the steps of deploy/Dockerfile in a bare Debian, and uses Kilocam in the result.

    sudo python -m bench.image

It needs root, `debootstrap` and the package registries, and no container engine. Without GitHub,
put yolox-nano and yamnet into `deploy/models`. Kilocam runs as the image's user, with a read-only
root folder and a key file as Kubernetes mounts it. It gets two simulated cameras, one through
GStreamer. The exit status is 1 if it finds no people on either, or does not stop cleanly.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import psutil
from testlib.dockerfile import Image, build
from testlib.people_scenes import street
from testlib.recorder_harness import simulated_cameras, wait_until
from testlib.report import Check, at_least, parse_options, print_result

from kilocam.analysis.models.manifest import REQUIRED_MODELS
from kilocam.cameras.simulate import CameraGroup

ROOT = Path(__file__).resolve().parent.parent
USER_ID = 10001
EXTRAS = "import aiomqtt, confluent_kafka, pyarrow"
_ALWAYS = sorted({*REQUIRED_MODELS, "yolox-nano", "yamnet"})
MODELS = [sorted([*_ALWAYS, "whisper-base"]), _ALWAYS, sorted([*_ALWAYS, "whisper-base"])]


def main() -> int:
    options = parse_options(__doc__, mirror=("", "Debian mirror; empty for debootstrap's own"))
    if os.geteuid() != 0 or not shutil.which("debootstrap"):
        sys.exit("this needs root and debootstrap: apt-get install debootstrap")
    with tempfile.TemporaryDirectory(prefix="kilocam-image-") as folder:
        work, started = Path(folder), time.monotonic()
        bases = {"debian:bookworm-slim": bare_debian(work / "debian", options.mirror)}
        image = build(ROOT / "deploy/Dockerfile", ROOT, bases, work)
        size = subprocess.check_output(["du", "--summarize", "--block-size=1000000", image.root])
        figures = {"build_s": round(time.monotonic() - started), "size_mb": int(size.split()[0])}
        return print_result(figures, use(image, work))


def bare_debian(root: Path, mirror: str) -> Path:
    """The essential packages and apt, which is what the base image has."""
    print("debootstrap", file=sys.stderr)
    argv = ["debootstrap", "--variant=minbase", "bookworm", str(root), *filter(None, [mirror])]
    subprocess.run(["unshare", "--mount", *argv], check=True, stdout=subprocess.DEVNULL)
    for package in (root / "var/cache/apt/archives").glob("*.deb"):
        package.unlink()
    # The base image keeps no downloaded packages either.
    (root / "etc/apt/apt.conf.d/clean").write_text(
        'DPkg::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; };\nDir::Cache::pkgcache "";\n'
        'Dir::Cache::srcpkgcache "";\n'
    )
    return root


def use(image: Image, work: Path) -> list[Check]:
    """Start the image's command, and follow the manual's first steps."""
    data, log = work / "volume", work / "log"
    subprocess.run(["cp", "--archive", image.path("/data"), data], check=True)

    def execute(*argv: str) -> str:
        return subprocess.check_output(image.command(argv, {}, data), text=True, timeout=120)

    def people(camera: str) -> int:
        found = json.loads(execute("kilocam", "search", "person", "--camera", camera, "--json"))
        return len(found["items"] if isinstance(found, dict) else found)

    def installed_models() -> list[str]:
        found = json.loads(execute("kilocam", "models", "list", "--json"))["items"]
        return sorted(each["name"] for each in found if each["state"] == "installed")

    execute("kilocam", "keys", "create", "/data/new-keys.json")
    keys = (data / "new-keys.json").rename(image.path("/etc/keys.json"))
    os.chown(keys, 0, USER_ID)
    keys.chmod(0o440)
    env = {"KILOCAM_HTTP__LISTEN": "127.0.0.1:0", "KILOCAM_SECURITY__KEY_FILE": "/etc/keys.json"}
    command = image.command([*image.entrypoint, *image.cmd], env, data)
    groups = [CameraGroup(count=2, source=street())]
    with simulated_cameras(groups, work) as cameras, log.open("w") as out:
        running = psutil.Popen(command, stdout=out, stderr=out)
        try:
            wait_until(lambda: running.poll() is not None or is_ready(log), 180, "ready")
            url = (data / "run/address").read_text().strip()
            with urllib.request.urlopen(url, timeout=30) as answer:
                page = answer.read()
            execute("kilocam", "camera", "add", "street", cameras.url(0))
            execute("kilocam", "camera", "add", "gst", f"gst+{cameras.url(1)}")
            wait_until(lambda: people("street") > 0 and people("gst") > 0, 120, "events")
            execute("python", "-c", EXTRAS)
            execute(*image.health_check)
            models = [installed_models()]
            for change in ("remove", "add"):
                execute("kilocam", "models", change, "whisper-base")
                models.append(installed_models())
            users = {each.uids().effective for each in running.children(recursive=True)}
            events, link = min(people("street"), people("gst")), execute("kilocam", "link")
            running.children()[0].terminate()
            status = running.wait(120)
        except BaseException:
            print(log.read_text()[-4000:], file=sys.stderr)
            running.kill()
            running.wait()
            raise
    problems = [line for line in log.read_text().splitlines() if " ERROR " in line.upper()]
    print(*(line for line in log.read_text().splitlines() if "WARN" in line.upper()), sep="\n")
    return [
        Check("users of all processes", sorted(users), str([USER_ID]), users == {USER_ID}),
        Check("page is served", b"<script" in page, "True", b"<script" in page),
        Check("sign-in link", "link=" in link, "True", "link=" in link),
        at_least("events of people on each camera", events, 1),
        Check("models, also after remove and add", models, str(MODELS), models == MODELS),
        Check("errors in the log", problems, "[]", not problems),
        Check("exit status after SIGTERM", status, "0", status == 0),
    ]


def is_ready(log: Path) -> bool:
    return "\nready http" in log.read_text()


if __name__ == "__main__":
    sys.exit(main())
