"""A Kilocam that prints its sign-in link, and a person who uses its page in Chromium."""

import os
import re
import signal
import subprocess
import sys
import threading
import time
import tty
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from playwright.sync_api import Browser, expect, sync_playwright
from testlib.accessibility import find_serious_faults
from testlib.process_tree import with_own_cpu_share
from testlib.recorder_harness import wait_until
from testlib.requirements import find_chromium, require

CHROMIUM_ARGUMENTS = [
    "--no-sandbox", "--disable-gpu", "--disable-background-networking",
    "--disable-component-update", "--no-first-run", "--disable-sync",
    "--accept-lang=en-GB",
]  # fmt: skip
"""The page writes times by the browser's locale. This has 24 hours; a context may name another."""
LEAN_ARGUMENTS = [
    "--js-flags=--no-turbofan --no-maglev --single-threaded-gc --min-semi-space-size=32",
    "--in-process-gpu",
    "--enable-features=NetworkServiceInProcess2",
]
"""For tests: a page that lives for seconds gains nothing from optimised code and more processes."""
_KILOCAM = [sys.executable, "-m", "kilocam"]
BOOT_S = 180.0
REFUSED = "rtsp://127.0.0.1:9/nobody"
"""Nobody listens at the discard port."""


@contextmanager
def launch_chromium(*arguments: str) -> Iterator[Browser]:
    """Playwright holds the event loop of this thread meanwhile."""
    require("chromium")
    program = find_chromium(is_headless=True)
    expect.set_options(timeout=30_000)  # a busy machine may take long
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch(
            executable_path=program, args=[*CHROMIUM_ARGUMENTS, *arguments]
        ) as it,
    ):
        yield it


class KilocamProcess:
    """A program that says line by line how far it is."""

    def __init__(self, arguments: list[str], log: Path, *, own_cpu_share: bool = False) -> None:
        command = [*_KILOCAM, *arguments]
        if own_cpu_share:
            command = with_own_cpu_share(command)
        self._log = log
        # Only a terminal outside of a pod gets a sign-in link.
        self._screen, terminal = os.openpty()
        tty.setraw(terminal)
        env = {name: each for name, each in os.environ.items() if name != "KUBERNETES_SERVICE_HOST"}
        with log.open("wb") as errors, os.fdopen(terminal, "wb") as output:
            self._process = subprocess.Popen(command, stdout=output, stderr=errors, env=env)
        self._lines: list[str] = []
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        with os.fdopen(self._screen) as out, suppress(OSError):  # a closed terminal gives EIO
            self._lines.extend(iter(out.readline, ""))

    def wait_line(self, pattern: str) -> str:
        """The first group of the first line that matches, as soon as it is printed."""
        deadline = time.monotonic() + BOOT_S
        while time.monotonic() < deadline and self._process.poll() is None:
            for line in list(self._lines):
                if found := re.search(pattern, line):
                    return found[1]
            time.sleep(0.05)
        raise AssertionError(f"never printed {pattern!r}: {self._log.read_text()[-2000:]}")

    def stop(self) -> None:
        self._process.send_signal(signal.SIGTERM)
        try:
            self._process.wait(40)
        finally:
            self._process.kill()
            self._process.wait()
            self._reader.join()


PASSWORD = "correct horse"
SIZES = {"desktop": {"width": 1100, "height": 760}, "phone": {"width": 390, "height": 844}}
VIDEOS = "[...document.querySelectorAll('video')]"
PATIENCE_MS = 180_000


class Person:
    """A browser of its own. `faults` gets script errors and the findings of axe."""

    def __init__(self, context, size, faults):
        context.set_default_timeout(60_000)
        self.page, self._size, self._faults = context.new_page(), size, faults
        self.page.on("pageerror", lambda error: faults.append(str(error)))

    @property
    def front(self):
        return self.page.locator("dialog[open], body:not(:has(dialog[open]))")

    def click(self, *names):
        for name in names:
            button, link = (
                self.front.get_by_role(role, name=name, exact=True) for role in ("button", "link")
            )
            button.or_(link).first.click()

    def sign_out(self):
        self.click("Account")
        self.page.wait_for_load_state()
        with self.page.expect_event("load"):
            self.click("Sign out")

    def field(self, label):
        return self.front.get_by_label(label, exact=True).first

    def submit(self, button, values):
        for label, value in values.items():
            self.field(label).fill(value)
        self.click(button)

    def sees(self, text):
        expect(self.page.locator("body")).to_contain_text(text, timeout=PATIENCE_MS)

    def is_refused_at(self, label, text):
        expect(self.field(label)).to_have_accessible_description(
            re.compile(text), timeout=PATIENCE_MS
        )

    def wait(self, script):
        return wait_until(lambda: self.page.evaluate(script), PATIENCE_MS / 1000, script)

    def wait_playing(self, count):
        self.wait(f"{VIDEOS}.filter(v => v.currentTime > 0 && v.readyState > 1).length == {count}")

    def check(self, step):
        if folder := os.environ.get("KILOCAM_PICTURES"):
            self.page.wait_for_timeout(1500)  # until videos have stopped their animations
            self.page.screenshot(path=f"{folder}/{self._size}-{step}.jpg", quality=60)
        self._faults += [f"{step}: {each}" for each in find_serious_faults(self.page)]
