"""Runs the checks of `kilocam doctor` for the web UI, on settings that are not saved yet.

It is a process of its own, because checks load models and may wait for a disk that hangs. The
request comes on standard input, and each result is a line of JSON.
"""

import gc
import json
import os
import sys
from collections.abc import Collection, Iterator
from dataclasses import asdict, replace
from pathlib import Path

from kilocam.cli.check_result import CheckResult
from kilocam.cli.settings_check import check_settings
from kilocam.core import ConfigError
from kilocam.core.settings.forms import FormName, form_keys
from kilocam.core.types.store_url import parse_store_url
from kilocam.recording.log import DiskIdentities, prepare_paths
from kilocam.recording.log.file_names import unusable_path_error
from kilocam.recording.log.folder_trial import try_folder
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.exec_wrapper import die_with_parent

_NICE = 5
_GUARDED = {
    "rtsp.listen": "restream",
    "rtsp.tls_listen": "restream",
    "analysis.detector": "detector",
    "analysis.accelerator": "detector",
    "analysis.canary": "canary",
    "analysis.likeness": "likeness",
    "analysis.speech_model": "speech",
    "storage.cold": "store folder",
    "backup.path": "backup folder",
}
"""The check that a new value must pass. The processes would start with it, but not work."""


def find_obstacles(installation: Installation, keys: Collection[str]) -> Iterator[CheckResult]:
    """Why changed keys are refused; each result has the name of a key. Creates new folders."""
    key = "analysis.classes"
    try:
        check_settings(installation.settings)
        key = "storage.path"
        if key in keys:
            _prepare_folders(installation)
    except ConfigError as error:
        yield CheckResult(name=key, ok=False, text=str(error))
    if (llm := installation.settings.llm).base_url and {"llm.api_key", "llm.base_url"} & {*keys}:
        from kilocam.cli.doctor import examine_key  # slow to import

        yield from (replace(e, name="llm.api_key") for e in [examine_key(llm)] if not e.ok)
    guarded = {check: key for key, check in _GUARDED.items() if key in keys}
    forms = {form_keys()[key] for key in guarded.values()}
    for form in forms if _store_folder(installation) else forms - {"store"}:  # S3 may come later
        failed = (e for e in _examine(form, installation) if not e.ok and e.name in guarded)
        yield from (replace(each, name=guarded[each.name]) for each in failed)


def _examine(form: FormName, installation: Installation) -> Iterator[CheckResult]:
    """The checks of a form. Most changes need none, and importing them doubles the wait."""
    from kilocam.cli.doctor import examine_form

    return examine_form(form, installation)


def _store_folder(installation: Installation) -> Path | None:
    cold = installation.settings.storage.cold
    return url if cold and isinstance(url := parse_store_url(cold), Path) else None


def _prepare_folders(installation: Installation) -> None:
    """A folder that was used before may be on a disk that is away."""
    marks, seen = DiskIdentities(installation.data.storage_marks), list[Path]()
    for path in installation.footage:
        if not path.is_absolute():
            raise ConfigError(f"storage path {path}: write the whole path, such as /mnt/footage")
        if (store := _store_folder(installation)) and (
            store.is_relative_to(path) or path.is_relative_to(store)
        ):
            raise ConfigError(f"storage path {path} overlaps the object store: name another folder")
        if path.resolve() in seen:
            raise ConfigError(f"storage path {path} is named twice: remove one")
        seen.append(path.resolve())
    for path in installation.footage:
        if not marks.was_used(path):
            prepare_paths([path])
            try:
                try_folder(path)
            except OSError as error:
                raise unusable_path_error(path, error) from None
            prepare_paths([path], marks=marks)  # only a folder that works counts as used


def main() -> None:
    """Test a `form`, or without one find the obstacles to changed `keys`."""
    request = json.load(sys.stdin)
    die_with_parent(request["parent"])
    os.nice(_NICE)
    installation, form = Installation.from_json(request["config"]), request["form"]
    if form == "mail":
        from kilocam.cli.doctor_network import examine_mail

        results = examine_mail(installation.settings, sends=True)
    elif form:
        results = _examine(form, installation)
    else:
        results = find_obstacles(installation, request["keys"])
    for each in results:
        print(json.dumps(asdict(each)), flush=True)  # noqa: T201 - the API reads it
    gc.freeze()  # the API waits for the exit, which would search all modules for garbage


if __name__ == "__main__":
    main()
