"""Three browser engines with one small face: open a page, run a script in it, close.

    with open_browser("firefox") as browser:
        browser.open("http://127.0.0.1:8000/")
        title = browser.run("return document.title")

Chromium speaks its DevTools protocol, Firefox WebDriver BiDi, WebKit WebDriver Classic. They reach
this machine only: whatever a browser asks of others on its own meets a proxy that is not there.
"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, Protocol
from urllib.request import Request

from testlib.http_calls import urlopen
from testlib.requirements import find_chromium, find_webkit, require
from websockets.sync.client import ClientConnection, connect

ENGINES = ("chromium", "firefox", "webkit")
NOBODY = "127.0.0.1:9"
"""The discard port, at which no proxy listens."""
_START_S = 60.0
_SCRIPT_S = 180.0
_MESSAGE_BYTES = 64 << 20
SIZE = (1280, 900)
"""Width and height of the window."""
_FIREFOX = {
    "browser.shell.checkDefaultBrowser": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "media.autoplay.default": 0,
    "network.proxy.type": 1,
    "network.proxy.http": NOBODY.partition(":")[0],
    "network.proxy.http_port": int(NOBODY.partition(":")[2]),
    "network.proxy.ssl": NOBODY.partition(":")[0],
    "network.proxy.ssl_port": int(NOBODY.partition(":")[2]),
    "network.proxy.no_proxies_on": "localhost, 127.0.0.1",
}


class Browser(Protocol):
    """One page of one engine."""

    engine: str

    def open(self, url: str) -> None:
        """Go to an address; returns when the page has loaded."""

    def run(self, script: str) -> Any:
        """What the body of an async function returns, by way of JSON."""


@contextmanager
def open_browser(engine: str, size: tuple[int, int] = SIZE) -> Iterator[Browser]:
    """A browser with a profile of its own, closed in the end."""
    require(engine)
    with ExitStack() as stack:
        home = Path(tempfile.mkdtemp(prefix=f"{engine}-"))
        stack.callback(shutil.rmtree, home, ignore_errors=True)
        yield _OPENERS[engine](home, stack, size)


class _Socket:
    """Numbered JSON messages over a WebSocket, each awaited; events in between are dropped."""

    def __init__(self, url: str, stack: ExitStack) -> None:
        self._socket: ClientConnection = stack.enter_context(
            connect(url, max_size=_MESSAGE_BYTES, proxy=None, ping_interval=None)
        )
        self._count = 0

    def call(self, method: str, **params: object) -> dict[str, Any]:
        self._count += 1
        self._socket.send(json.dumps({"id": self._count, "method": method, "params": params}))
        while True:
            answer = json.loads(self._socket.recv(timeout=_SCRIPT_S))
            if answer.get("id") != self._count:
                continue
            if "error" in answer:
                raise RuntimeError(f"{method}: {answer}")
            result: dict[str, Any] = answer["result"]
            return result


class _Chromium:
    engine = "chromium"

    def __init__(self, home: Path, stack: ExitStack, size: tuple[int, int]) -> None:
        options = [
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--remote-debugging-port=0",
            f"--user-data-dir={home}",
            f"--proxy-server={NOBODY}",
            "--no-first-run",
            f"--window-size={size[0]},{size[1]}",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
        ]
        _start([find_chromium(), *options, "about:blank"], home, stack)
        port = _wait(lambda: _read(home / "DevToolsActivePort").split("\n")[0])
        pages = _get(f"http://127.0.0.1:{port}/json")
        url = next(page["webSocketDebuggerUrl"] for page in pages if page["type"] == "page")
        self._socket = _Socket(url, stack)
        self.devtools = self._socket.call

    def open(self, url: str) -> None:
        # A change of the fragment alone loads nothing.
        self._navigate("about:blank")
        self._navigate(url)

    def _navigate(self, url: str) -> None:
        """Wait for the new document: a navigation that ends late would cancel the next one."""
        loader = _wait(lambda: self._start_navigation(url))

        def is_loaded() -> bool:
            with suppress(RuntimeError):  # between two documents
                frame = self._socket.call("Page.getFrameTree")["frameTree"]["frame"]
                is_new = frame["loaderId"] == loader
                return is_new and self.run("return document.readyState === 'complete'")
            return False

        _wait(is_loaded)

    def _start_navigation(self, url: str) -> str:
        """The id of its loader; empty if the browser's own first navigation has cancelled it."""
        answer = self._socket.call("Page.navigate", url=url)
        return "" if answer.get("errorText") == "net::ERR_ABORTED" else answer["loaderId"]

    def run(self, script: str) -> Any:
        answer = self._socket.call(
            "Runtime.evaluate",
            userGesture=True,
            expression=_whole(script),
            awaitPromise=True,
            returnByValue=True,
        )
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{script}: {answer['exceptionDetails']}")
        return _value(answer["result"])


class _Firefox:
    engine = "firefox"

    def __init__(self, home: Path, stack: ExitStack, size: tuple[int, int]) -> None:
        lines = [f"user_pref({json.dumps(n)}, {json.dumps(v)});\n" for n, v in _FIREFOX.items()]
        (home / "user.js").write_text("".join(lines))
        options = [
            "--headless",
            "--no-remote",
            "--remote-debugging-port=0",
            f"--width={size[0]}",
            f"--height={size[1]}",
        ]
        log = _start(["firefox-esr", *options, "--profile", str(home)], home, stack)
        found = _wait(lambda: re.search(r"BiDi listening on (ws://\S+)", _read(log)))
        self._socket = _Socket(f"{found[1]}/session", stack)
        self._socket.call("session.new", capabilities={})
        [page, *_] = self._socket.call("browsingContext.getTree")["contexts"]
        self._page = page["context"]

    def open(self, url: str) -> None:
        for each in ("about:blank", url):
            self._socket.call(
                "browsingContext.navigate", context=self._page, url=each, wait="complete"
            )

    def run(self, script: str) -> Any:
        answer = self._socket.call(
            "script.evaluate",
            expression=_whole(script),
            target={"context": self._page},
            awaitPromise=True,
        )
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{script}: {answer['exceptionDetails']}")
        return _value(answer["result"])


class _WebKit:
    engine = "webkit"

    def __init__(self, home: Path, stack: ExitStack, size: tuple[int, int]) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        display = {"DISPLAY": _display(home, stack)}
        _start(["WebKitWebDriver", f"--port={port}"], home, stack, display)
        driver = f"http://127.0.0.1:{port}"
        _wait(lambda: _answers(port))
        binary = find_webkit()
        geometry = f"--geometry={size[0]}x{size[1]}"
        wanted = {
            "webkitgtk:browserOptions": {"binary": str(binary), "args": ["--automation", geometry]},
            "timeouts": {"script": int(1000 * _SCRIPT_S)},
            "proxy": {
                "proxyType": "manual",
                "httpProxy": NOBODY,
                "sslProxy": NOBODY,
                "noProxy": ["127.0.0.1"],
            },
        }
        made = _get(f"{driver}/session", {"capabilities": {"alwaysMatch": wanted}})
        self._session = f"{driver}/session/{made['value']['sessionId']}"
        stack.callback(_delete, self._session)

    def open(self, url: str) -> None:
        for each in ("about:blank", url):
            _get(f"{self._session}/url", {"url": each})

    def run(self, script: str) -> Any:
        given = {"script": f"return {_whole(script)}", "args": []}
        value = _get(f"{self._session}/execute/sync", given)["value"]
        return None if value is None else json.loads(value)


def _answers(port: int) -> bool:
    with suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
        return True
    return False


def _delete(url: str) -> None:
    with urlopen(Request(url, method="DELETE"), timeout=_START_S):
        pass


def _display(home: Path, stack: ExitStack) -> str:
    """A screen that nobody sees."""
    reading, writing = os.pipe()
    with os.fdopen(reading) as number:
        command = [
            "Xvfb",
            "-displayfd",
            str(writing),
            "-screen",
            "0",
            "1400x1000x24",
            "-nolisten",
            "tcp",
        ]
        _start(command, home, stack, keep=writing)
        os.close(writing)
        return f":{number.readline().strip()}"


def _start(
    command: Sequence[str],
    home: Path,
    stack: ExitStack,
    others: Mapping[str, str] | None = None,
    *,
    keep: int | None = None,
) -> Path:
    """Run a program until the end; its output is in the file."""
    log = home / f"{Path(command[0]).name}.log"
    environment = {**os.environ, "HOME": str(home), "XDG_RUNTIME_DIR": str(home), **(others or {})}
    with log.open("wb") as output:
        process = subprocess.Popen(
            command,
            stdout=output,
            stderr=output,
            env=environment,
            start_new_session=True,
            pass_fds=() if keep is None else (keep,),
        )
    stack.callback(_end, process)
    return log


def _end(process: subprocess.Popen[bytes]) -> None:
    """The program with all that it started."""
    process.terminate()
    try:
        process.wait(10)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def _wait[T](found: Callable[[], T]) -> T:
    deadline = time.monotonic() + _START_S
    while not (value := found()):
        assert time.monotonic() < deadline, "the browser did not get ready"
        time.sleep(0.05)
    return value


def _read(file: Path) -> str:
    return file.read_text(errors="replace") if file.exists() else ""


def _get(url: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    with urlopen(Request(url, data), timeout=_SCRIPT_S) as answer:
        return json.load(answer)


def _whole(script: str) -> str:
    """An expression whose value is a promise of JSON."""
    return f"(async () => {{ {script} }})().then(value => JSON.stringify(value))"


def _value(result: Mapping[str, Any]) -> Any:
    return json.loads(result["value"]) if "value" in result else None


_OPENERS: dict[str, Callable[[Path, ExitStack, tuple[int, int]], Browser]] = {
    "chromium": _Chromium,
    "firefox": _Firefox,
    "webkit": _WebKit,
}
