"""Why a model could not be installed, kept beside the models for every process to read."""

from pathlib import Path

from kilocam.analysis.models.manifest import is_installed


def install_problem(name: str, directory: Path) -> str:
    """Why the last attempt to install a model failed; empty if none did, or it is installed."""
    if is_installed(name, directory):
        return ""
    try:
        return (directory / ".install" / f"{name}.problem").read_text(errors="replace").strip()
    except OSError:
        return ""
