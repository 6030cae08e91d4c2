"""Reads the footage of one machine, without other machines and the object store."""

from kilocam.recording.footage_server import UnsealedFileClient
from kilocam.recording.log import Archive
from kilocam.run.installation.archives import recorder_sockets
from kilocam.run.installation.installation import Installation


def open_local_archive(installation: Installation) -> Archive:
    """The footage on the disks of this machine."""
    live = UnsealedFileClient(recorder_sockets(installation))
    return Archive(
        installation.footage,
        live,
        cipher=installation.record_cipher,
        erasures=installation.erasures,
    )
