"""Logging of a process: one line for each record on standard error, without secrets.

Logging never blocks: a thread writes the lines.
"""

import json
import logging
import os
import queue
import re
import sys
import threading
import traceback
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import TextIO

from kilocam.core import format_time
from kilocam.core.tracing import current_traceparent
from kilocam.run.supervisor.log_files import LogFile

FORMAT_VARIABLE = "KILOCAM_LOG__FORMAT"
"""Children and their children get the setting `log.format` through it."""
_STDERR = 2
_MAX_LINE_LENGTH = 1 << 20
_WAITING_LINES = 2000
_LAST_LINES_S = 2.0
_LOGIN = re.compile(r"([a-zA-Z][a-zA-Z0-9+.-]*://)[^/\s@]+@")
_SECRET = re.compile(r"(?i)\b(bearer|password|token|secret)(\s*[=:]\s*|\s+)(?=\S{8})\S+")


def redact(text: str) -> str:
    """The text without logins in URLs, and without words that look like tokens or passwords."""
    return _SECRET.sub(r"\1\2***", _LOGIN.sub(r"\1***@", text))


class LineFormatter(logging.Formatter):
    """`2026-11-23T21:40:14.000001Z WARNING recorder-0 kilocam.cameras: text`, on one line."""

    def __init__(self, process: str) -> None:
        super().__init__()
        self._process = process

    def format(self, record: logging.LogRecord) -> str:
        """Format a record as one line; the lines of a traceback are joined."""
        text = record.getMessage()
        if record.exc_info:
            text = f"{text}\n{self.formatException(record.exc_info)}"
        line = redact(" | ".join(part.rstrip() for part in text.splitlines() if part.strip()))
        time = format_time(int(record.created * 1e6))
        return f"{time} {record.levelname} {self._process} {record.name}: {line}"


class JsonFormatter(LineFormatter):
    """One JSON object on one line; docs/how-to/monitoring.md has its fields."""

    def format(self, record: logging.LogRecord) -> str:
        """Format a record; a line that a child has formatted stays as it is."""
        text, child = record.getMessage(), getattr(record, "child", "")
        if child and text.startswith('{"time": '):
            with suppress(ValueError):  # a child that is killed may leave half a line
                return json.dumps(json.loads(text))
        fields = {
            "time": format_time(int(record.created * 1e6)),
            "level": record.levelname,
            "process": child or self._process,
            "logger": record.name,
            "message": redact(text),
        }
        if record.exc_info:
            fields["exception"] = redact(self.formatException(record.exc_info))
        if traceparent := current_traceparent():
            fields["trace_id"], fields["span_id"] = traceparent.split("-")[1:3]
        return json.dumps(fields)


class NonBlockingHandler(logging.Handler):
    """Writes lines in a thread, so that a log reader that hangs does not stop the process.

    If `_WAITING_LINES` lines wait, further ones are dropped, and their number is logged later.
    """

    def __init__(self, stream: TextIO | LogFile) -> None:
        super().__init__()
        self._stream = stream
        self._lines: queue.Queue[str | None] = queue.Queue(_WAITING_LINES)
        self._dropped = 0
        self._thread = threading.Thread(target=self._write, name="log", daemon=True)
        self._thread.start()

    def emit(self, record: logging.LogRecord) -> None:
        """Queue a line, or drop it if the queue is full."""
        try:
            self._lines.put_nowait(self.format(record))
        except queue.Full:
            self._dropped += 1

    def close(self) -> None:
        """Wait a moment for the last lines to be written."""
        for thread in threading.enumerate():
            if thread.name == "child-log":
                thread.join(_LAST_LINES_S)
        try:
            self._lines.put(None, timeout=_LAST_LINES_S)
        except queue.Full:
            return
        self._thread.join(_LAST_LINES_S)
        super().close()

    def _write(self) -> None:
        while (line := self._lines.get()) is not None:
            dropped, self._dropped = self._dropped, 0
            if dropped:
                text = f"{dropped} lines were dropped: the log was not read"
                line = f"{line}\n{self.format(_record(logging.WARNING, text))}"
            try:
                self._stream.write(line + "\n")
                self._stream.flush()
            except OSError, ValueError:
                return  # standard error is closed


def set_up_logging(process: str, run_dir: Path | None = None) -> ExitStack:
    """Send all log records to standard error, and to a file in `run_dir`; close the result."""
    handler = NonBlockingHandler(sys.stderr)
    handler.setFormatter(JsonFormatter(process) if _is_json() else LineFormatter(process))
    logging.captureWarnings(_is_json())
    root, handlers = logging.getLogger(), ExitStack()
    root.handlers[:] = [handlers.enter_context(closing(handler))]
    root.setLevel(logging.INFO)
    if run_dir is not None:  # with its own thread: standard error must work while a disk hangs
        kept = NonBlockingHandler(LogFile(run_dir, process))
        kept.setFormatter(JsonFormatter(process))
        kept.addFilter(_is_for_file)
        root.addHandler(handlers.enter_context(closing(kept)))
    return handlers


def _is_for_file(record: logging.LogRecord) -> bool:
    """Requests would push all other lines out, and children have their own files."""
    is_request = record.name.endswith(".access_log") and record.levelno <= logging.INFO
    return not is_request and not hasattr(record, "child")


def use_json_log() -> None:
    """Make all output of `kilocam up` JSON, also that from before and after its handler."""
    os.environ[FORMAT_VARIABLE] = "json"
    if logging.lastResort:
        logging.lastResort.setFormatter(JsonFormatter("up"))

    def report_crash(_type: object, error: BaseException, _traceback: object) -> None:
        text = "".join(traceback.format_exception(error))
        sys.stderr.write(output_line(text, logging.CRITICAL) + "\n")

    sys.excepthook = report_crash


def output_line(text: str, level: int = logging.INFO) -> str:
    """A line that `kilocam up` prints; containers mix it into the log."""
    return JsonFormatter("up").format(_record(level, text)) if _is_json() else text


@contextmanager
def child_output(name: str) -> Iterator[int]:
    """The file descriptor with which to start a child.

    For JSON it is a pipe, because C libraries, workers and a crashing Python write plain text.
    """
    if not _is_json():
        yield _STDERR
        return
    reading, writing = os.pipe()
    threading.Thread(target=_pass_on, args=(reading, name), name="child-log", daemon=True).start()
    try:
        yield writing
    finally:
        os.close(writing)


def _pass_on(reading: int, child: str) -> None:
    with os.fdopen(reading, errors="replace") as lines:
        while line := lines.readline(_MAX_LINE_LENGTH):
            if text := line.rstrip():
                logging.getLogger("stderr").warning("%s", text, extra={"child": child})


def _is_json() -> bool:
    return os.environ.get(FORMAT_VARIABLE) == "json"


def _record(level: int, text: str) -> logging.LogRecord:
    return logging.LogRecord("kilocam", level, "", 0, text, (), None)
