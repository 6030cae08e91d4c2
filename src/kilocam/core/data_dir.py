"""The data directory: its layout and its version."""

import errno
import os
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from kilocam.core import ConfigError
from kilocam.core.files import write_atomic

VERSION = 1
_SOCKET_PATH_MAX = 107  # sun_path of unix(7), less the final zero
_ADVICE = {
    errno.ENOSPC: "free space there or choose another with --data",
    errno.EDQUOT: "free space there or choose another with --data",
    errno.ENAMETOOLONG: "choose a shorter one with --data",
}


def _permission_advice() -> str:
    """With numbers, because the user of a container has no name outside of it."""
    owner = f"{os.geteuid()}:{os.getegid()}"
    return f"make it writable for this user (chown -R {owner}) or choose another with --data"


def data_dir_error(root: Path, error: OSError) -> ConfigError:
    """The error for a data directory that cannot be used."""
    advice = _ADVICE.get(error.errno or 0) or _permission_advice()
    return ConfigError(f"data directory {root}: {error.strerror}; {advice}")


@cache
def _short_path(directory: Path) -> Path:
    """A short path of the same directory, valid as long as this process runs."""
    return Path(f"/proc/self/fd/{os.open(directory, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)}")


@dataclass(frozen=True, slots=True)
class DataDir:
    """Paths in the data directory, which `open` creates."""

    root: Path
    """Absolute, because the embedded servers have other working directories."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "root", self.root.absolute())

    @property
    def run(self) -> Path:
        """Sockets, status and metrics of running processes; not needed after a stop."""
        return self.root / "run"

    @property
    def footage(self) -> Path:
        """Footage, unless `storage.path` names other folders."""
        return self.root / "footage"

    @property
    def storage_marks(self) -> Path:
        """Ids of the disks with footage; valid on this machine only."""
        return self.root / "storage.json"

    @property
    def largest_size(self) -> Path:
        """The size limit for `storage.never_shrink`; valid on this machine only."""
        return self.root / "largest-size"

    @property
    def footage_maps(self) -> Path:
        """Which machine has footage of which camera and time; made again if it is lost."""
        return self.root / "footage-maps"

    @property
    def assignments(self) -> Path:
        """The cameras that each recorder records."""
        return self.root / "assignments"

    @property
    def outputs_marker(self) -> Path:
        """Exists once the database has an output; a single machine then starts their process."""
        return self.run / "outputs-wanted"

    @property
    def keys(self) -> Path:
        """Signing and encryption keys, unless `security.key_file` names another file."""
        return self.root / "keys.json"

    @property
    def footage_keys(self) -> Path:
        """The tenants' keys for footage, each encrypted with the key file."""
        return self.root / "footage-keys"

    @property
    def certificate_pins(self) -> Path:
        """Fingerprints of the certificates that encrypted cameras showed first."""
        return self.root / "certificate-pins"

    @property
    def https(self) -> Path:
        """The HTTPS address chosen in the web UI, and this machine's self-signed certificate."""
        return self.root / "https"

    @property
    def settings(self) -> Path:
        """The settings that were made in the web UI."""
        return self.root / "settings.json"

    @property
    def admin_token(self) -> Path:
        """The administrator's API token, mode 600."""
        return self.root / "admin-token"

    @property
    def restore_marker(self) -> Path:
        """Exists after `kilocam restore`, until the control process has handled it."""
        return self.root / "restored"

    @property
    def ended_sessions(self) -> Path:
        """Sessions that were signed out before they expired, mode 600."""
        return self.root / "signed-out.json"

    @property
    def masks(self) -> Path:
        """Masks of all cameras, for an API process that starts without the database."""
        return self.root / "masks.json"

    @property
    def users(self) -> Path:
        """A copy of users and camera groups, for sign-ins without the database; mode 600."""
        return self.root / "users.json"

    @property
    def machine_name(self) -> Path:
        """The name under which this machine has joined others."""
        return self.root / "machine-name"

    @property
    def declared_cameras(self) -> Path:
        """The cameras that the settings file of this machine has ever declared."""
        return self.root / "declared.json"

    @property
    def removed_cameras(self) -> Path:
        """A copy of the removed cameras, whose ids no new camera of the settings file gets."""
        return self.root / "removed-cameras.json"

    @property
    def audit_spool(self) -> Path:
        """The folder of the audit entries that the database does not have yet."""
        return self.root / "audit"

    @property
    def clock_correction(self) -> Path:
        """Exists while the clock of this machine differs from those of the others."""
        return self.root / "clock.json"

    @property
    def last_time(self) -> Path:
        """The time at which Kilocam last ran, for a start with a clock that is behind."""
        return self.root / "last-time.json"

    @property
    def machine_states(self) -> Path:
        """The state of all machines, as this one sees it."""
        return self.run / "machine-states.json"

    @property
    def machines(self) -> Path:
        """The last known machines of the installation, for times without the queue."""
        return self.root / "machines.json"

    @property
    def erasures(self) -> Path:
        """The erased times of all cameras."""
        return self.root / "erasures.json"

    @property
    def object_store(self) -> Path:
        """This machine's name in the object store, and the last known catalogue."""
        return self.root / "object-store"

    @property
    def evidence(self) -> Path:
        """Kept clips, which retention never deletes."""
        return self.root / "evidence"

    @property
    def footage_transfers(self) -> Path:
        """Footage that is being sent to, or received from, another machine."""
        return self.root / "parcels"

    @property
    def waiting_detections(self) -> Path:
        """Exists while detections of cameras wait for the database."""
        return self.root / "detections.jsonl"

    @property
    def played_films(self) -> Path:
        """The film played last, for each folder of films that is recorded like a camera."""
        return self.root / "films"

    @property
    def api_address(self) -> Path:
        """The address of the API, for commands on this machine."""
        return self.run / "address"

    @property
    def nats(self) -> Path:
        """The embedded NATS server's files."""
        return self.root / "nats"

    @property
    def postgres(self) -> Path:
        """The embedded Postgres's files."""
        return self.root / "postgres"

    def recorder_socket(self, recorder: str) -> Path:
        """The Unix socket of a recorder's footage server."""
        return self._socket(recorder)

    @property
    def upload_socket(self) -> Path:
        """The Unix socket at which the first API process takes the footage of sites."""
        return self._socket("uploads")

    @property
    def language_socket(self) -> Path:
        """Where the first API process offers its language model to the others."""
        return self._socket("language")

    @property
    def vision_socket(self) -> Path:
        """The Unix socket at which the first API process shares its vision-language model."""
        return self._socket("vision")

    @property
    def tunnel_socket(self) -> Path:
        """The Unix socket at which a site's first API process serves the central server."""
        return self._socket("tunnel")

    def _socket(self, name: str) -> Path:
        """The kernel limits the length of this path. A longer one goes through a descriptor."""
        socket = self.run / f"{name}.sock"
        if len(os.fsencode(socket)) <= _SOCKET_PATH_MAX:
            return socket
        return _short_path(self.run) / socket.name

    def seal_request(self, recorder: str) -> Path:
        """Asks a recorder to seal its files; it deletes this when its buffers are written."""
        return self.run / f"{recorder}.seal"

    def camera_status(self, recorder: str) -> Path:
        """The state of each camera, written by its recorder."""
        return self.run / f"{recorder}.cameras.json"

    def model_status(self, analyst: str) -> Path:
        """The state of the models, written by an analyst process."""
        return self.run / f"{analyst}.models.json"

    def lease(self, analyst: str) -> Path:
        """The name under which an analyst process leases partitions, for its successor."""
        return self.run / f"{analyst}.lease"

    def learned_thresholds(self, analyst: str) -> Path:
        """Learned activity thresholds of an analyst process, for its successor."""
        return self.root / f"quiet-{analyst}.json"

    def watermark(self, recorder: str) -> Path:
        """Position up to which a recorder has published its windows on the queue."""
        return self.root / f"announced-{recorder}.json"

    def assignment(self, recorder: str) -> Path:
        """The assignment file of one recorder."""
        return self.assignments / f"{recorder}.json"

    def open(self) -> None:
        """Create the directory, or check that this version can use it.

        Raises:
            ConfigError: it cannot be created or written, or a newer Kilocam has used it.
        """
        try:
            self.root.mkdir(parents=True, exist_ok=True)
            version = self.root / "version"
            if version.exists():
                self._check(version.read_text().strip())
            for folder in (self.run, self.assignments):
                folder.mkdir(mode=0o700, exist_ok=True)
            if not version.exists():
                write_atomic(version, f"{VERSION}\n", mode=0o644)
        except OSError as error:
            raise data_dir_error(self.root, error) from None
        if not os.access(self.root, os.W_OK):
            raise ConfigError(f"data directory {self.root} is read-only; {_permission_advice()}")

    def _check(self, found: str) -> None:
        if not found.isdigit():
            raise ConfigError(
                f"data directory {self.root}: its version file contains {found!r}, not a number; "
                "is this a Kilocam data directory?"
            )
        if int(found) > VERSION:
            raise ConfigError(
                f"data directory {self.root} has version {found}, this Kilocam reads {VERSION}; "
                "upgrade Kilocam or choose another directory with --data"
            )
