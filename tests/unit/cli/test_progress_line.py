"""Long commands show that they work, on a terminal and in a log."""

import io
import threading

from kilocam.analysis.model_catalogue.progress import SetupProgress
from kilocam.cli.progress_line import ProgressLine


class Output(io.StringIO):
    def __init__(self, *, is_terminal: bool) -> None:
        super().__init__()
        self.isatty = lambda: is_terminal
        self.flushes = threading.Semaphore(0)
        self.flush = self.flushes.release


def test_log_gets_lines_while_the_work_reports_nothing():
    output = Output(is_terminal=False)
    with ProgressLine(output, log_every_s=0.01) as line:
        line.show(SetupProgress("eye", "converting"))
        assert all(output.flushes.acquire(timeout=60) for _ in range(3))
    assert output.getvalue().count("eye: converting (") == output.getvalue().count("\n") >= 3


def test_terminal_gets_a_bar_that_messages_replace():
    output = Output(is_terminal=True)
    with ProgressLine(output) as line:
        line.show(SetupProgress("eye", "downloading", 5_000_000, 20_000_000))
        assert output.flushes.acquire(timeout=60)
        line.say("eye: installed")
    drawn = output.getvalue().split("\r\x1b[K")
    assert drawn[1] == "eye: downloading [#####---------------] 25 % of 20.0 MB"
    assert "eye: installed\n" in drawn
    assert drawn[-1] == ""
