"""Imports video files into a running Kilocam, and compares exports and clips with them.

    python -m bench.import_exports --films FOLDER

The files have all containers, B-frames, open GOPs, a changing rate and rotations. Each picture
must have the same hash and time (1 ms), and each beep the same time (10 ms).
"""

import json
import subprocess
import sys
from pathlib import Path

import httpx
from testlib.report import Check, parse_options, print_checks
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.video_files import FPS, UNCHANGED, decode_video, differences, samples_in
from testlib.video_import import import_video

START = "2024-05-21T13:05:09Z"


def main() -> int:
    options = parse_options(__doc__, films=("", "also the films of a folder with labels.json"))
    with running_kilocam(1, own_cpu_share=True) as kilocam:
        files = dict.fromkeys(map(samples_in(kilocam.folder), UNCHANGED), FPS)
        if options.films:
            films = json.loads(Path(options.films, "labels.json").read_text())["films"]
            files |= {Path(options.films, film["file"]): film["fps"] for film in films}
        kilocam.wait_ready()
        headers = {"Authorization": f"Bearer {kilocam.token}"}
        with httpx.Client(base_url=kilocam.url, headers=headers, timeout=120) as http:
            checks = [_compare(kilocam, http, path, fps) for path, fps in files.items()]
    return print_checks(checks)


def _compare(kilocam: RunningKilocam, http: httpx.Client, path: Path, fps: float) -> Check:
    camera = f"file-{path.name.replace('.', '-')}"
    end = import_video(http, path, camera, START)["to"]
    exported, clip = kilocam.folder / f"{camera}.mp4", kilocam.folder / "clip.mp4"
    subprocess.run(
        [
            sys.executable,
            "-m",
            "kilocam",
            "export",
            "--data",
            kilocam.data,
            "--camera",
            camera,
            "--from",
            START,
            "--to",
            end,
            "-o",
            exported,
        ],
        check=True,
        stdout=sys.stderr,
    )
    query = {"from": START, "to": end, "h265": "yes"}
    answer = http.get(f"/v1/cameras/{camera}/clip.mp4", params=query).raise_for_status()
    clip.write_bytes(answer.content)
    source = decode_video(path, fps)
    wrong = [
        f"{what} of the {kind}"
        for kind, made in (("export", exported), ("clip", clip))
        for what in differences(source, decode_video(made))
    ]
    found = ", ".join(wrong) or f"{len(source.hashes)} pictures"
    return Check(path.name, found, "equal", not wrong)


if __name__ == "__main__":
    sys.exit(main())
