"""Records each codec from five servers over each transport, and compares it with the source.

    python -m bench.camera_matrix

Prints a table with the codecs that came back unchanged. "not offered" means that the server lacks
the transport. It needs root, for namespaces of its own, and Debian's vlc-bin and vlc-plugin-base.
"""

import ctypes
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

from bench.camera_matrix.films import FPS, Film, compare_pictures, compare_sound, make_films
from bench.camera_matrix.servers import SERVERS, TRANSPORTS, Programs, Source
from testlib.cluster import own_network
from testlib.recorder_harness import camera_id, recorder, stored_sessions
from testlib.report import parse_options

from kilocam.core import CameraKey, KilocamError
from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange, export

_CLONE_NEWNS = 0x20000
_AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"


def make_certificate(folder: Path) -> Path:
    """A certificate with its key, which this process and its children see as the only authority.

    HTTPS sources need a trusted certificate. The simulator makes its own, which is pinned.
    """
    file = folder / "certificate.pem"
    new = "openssl req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=camera -addext"
    argv = [*new.split(), "subjectAltName=IP:127.0.0.1"]
    made = subprocess.run(argv, capture_output=True, check=True)
    file.write_bytes(made.stdout)
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "mount namespaces need root")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["mount", "--bind", file, _AUTHORITIES], check=True)
    return file


def record(sources: list[Source], folder: Path, seconds: float) -> Archive:
    cameras = "".join(
        f'[[camera]]\nid = "{camera_id(n)}"\nurl = "{each.url}"\n'
        f'transport = "{TRANSPORTS[each.transport]}"\n'
        for n, each in enumerate(sources)
    )
    with recorder(folder, [], extra=cameras) as recording:
        try:
            recording.wait_recording(len(sources), 30)
        except TimeoutError:
            print((folder / "recorder.log").read_text()[-4000:], file=sys.stderr)
        time.sleep(seconds + 4)
    return recording.archive()


def compare(
    archive: Archive, camera: int, film: Film, file: Path, seconds: float
) -> dict[str, str]:
    """For both codecs of the film, what is wrong with the camera's first session."""
    sessions = [each for each in stored_sessions(archive, camera) if each[1]]
    if not sessions:
        return dict.fromkeys((film.video, film.sound), "not recorded")
    session, pieces = sessions[0]
    key = CameraKey("default", camera_id(camera))
    wanted = FootageRange(key=key, from_us=pieces[0].wall_us, to_us=pieces[-1].wall_us)
    try:
        export(FootageCache(archive), wanted, file)
    except KilocamError as error:
        return dict.fromkeys((film.video, film.sound), str(error))
    return {
        film.video: compare_pictures(film, file, round(seconds * FPS)),
        film.sound: compare_sound(film, file, session, pieces, seconds),
    }


def cell(problems: dict[str, str], all_codecs: set[str]) -> str:
    if not problems:
        return "not offered"
    if problems.keys() == all_codecs and not any(problems.values()):
        return f"all {len(all_codecs)}"
    return ", ".join(f"**{name}: {why}**" if why else name for name, why in problems.items())


def main() -> int:
    options = parse_options(__doc__, seconds=8.0, only=("", "one server"))
    has_failed = False
    with tempfile.TemporaryDirectory(prefix="kilocam-matrix-") as name, own_network():
        root = Path(name)
        root.chmod(0o755)  # for the user of VLC
        certificate, films = make_certificate(root), make_films(root)
        codecs = {codec for film in films for codec in (film.video, film.sound)}
        print(f"| server | {' | '.join(TRANSPORTS)} |\n{'|---' * (len(TRANSPORTS) + 1)}|")
        for server in [options.only] if options.only else SERVERS:
            (folder := root / server).mkdir()
            with ExitStack() as stack:
                sources = list(SERVERS[server](Programs(stack, folder, certificate), films))
                archive = record(sources, folder, options.seconds)
            row: dict[str, dict[str, str]] = defaultdict(dict)
            for n, (film, transport, _) in enumerate(sources):
                found = compare(archive, n, film, folder / f"{n}.mp4", options.seconds)
                for codec, problem in found.items():
                    row[transport][codec] = row[transport].get(codec) or problem
                has_failed = has_failed or any(found.values())
            cells = (cell(row[transport], codecs) for transport in TRANSPORTS)
            print(f"| {server} | {' | '.join(cells)} |", flush=True)
        subprocess.run(["umount", _AUTHORITIES], check=True)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
