"""Errors of analysis.

KilocamError
└── AnalysisError
    ├── ModelError            a model is missing, damaged or does not match its manifest
    ├── SetupError            a model or the demo's footage cannot be downloaded or installed
    │   └── DownloadError     the server does not give the expected file
    ├── FootageError          the footage of a window cannot be read or decoded
    │   └── FootageAwayError  the machine with the footage does not answer
    └── WorkerError           a worker process crashed, hung or sent an invalid answer
        └── WorkerStartError  no worker process could be started; the task is not the cause

Storage raises `ResultDeferred` and `ResultRejected` of `kilocam.events.kinds.analysis_results`.
"""

from kilocam.core import KilocamError

MAX_ERROR_LENGTH = 300
"""The most characters kept of a library's error message, which can be pages long."""


def format_error(error: BaseException) -> str:
    """The type and text of a library's error in one short line, for a message of ours."""
    line = " ".join(f"{type(error).__name__}: {error}".split())
    return line if len(line) <= MAX_ERROR_LENGTH else line[: MAX_ERROR_LENGTH - 1] + "…"


class AnalysisError(KilocamError):
    """The analysis of footage failed."""


class ModelError(AnalysisError):
    """A model is missing, damaged or does not match its manifest."""


class SetupError(AnalysisError):
    """A download, a conversion or the trial of a new model failed."""


class DownloadError(SetupError):
    """A server cannot be reached, or does not give the expected file."""


class FootageError(AnalysisError):
    """The footage of a window cannot be read, or no picture in it can be decoded."""


class FootageAwayError(FootageError):
    """The machine or object store with the footage of a window does not answer."""


class WorkerError(AnalysisError):
    """A worker process crashed, hung or sent an invalid answer."""


class WorkerStartError(WorkerError):
    """No worker process could be started in time. The task is not the cause and can be repeated."""
