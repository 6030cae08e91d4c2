"""A home is set up from an empty `kilocam up` in the page alone, while its cameras record."""

import json
import socket
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Message
from aiosmtpd.smtp import AuthResult
from anyio.from_thread import start_blocking_portal
from playwright.sync_api import expect
from testlib.llama_server import llama_server
from testlib.page_user import PASSWORD, SIZES, KilocamProcess, Person
from testlib.ports import free_port
from testlib.postgres import open_directory
from testlib.recorder_harness import EVER, simulated_cameras, wait_until
from testlib.running_kilocam import POLL_S
from tests.fakes.llm_server import calls, model_server, reacts, refuses

from kilocam.cameras.simulate import CameraGroup
from kilocam.client import Client
from kilocam.core import CameraKey
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import Archive

KEY, MAIL_SECRET = "sk-of-the-model", "of the mailbox "
CAMERAS = ("door", "drive", "garden", "shed")
FRIGATE = """
record: {{enabled: true, retain: {{days: 3}}}}
mqtt: {{host: broker}}
cameras:
{cameras}"""
DROP = """text => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], "config.yml"));
    document.body.dispatchEvent(new DragEvent("drop", {dataTransfer, bubbles: true}));
}"""


def now():
    return datetime.now(UTC)


class Mailbox(Message):
    def __init__(self):
        super().__init__()
        self.messages = []

    def handle_message(self, message):
        self.messages.append(message)


@contextmanager
def mail_server():
    def check_login(_server, _session, _envelope, _mechanism, login):
        return AuthResult(success=login.password == MAIL_SECRET.encode(), handled=False)

    mailbox = Mailbox()
    options = {"authenticator": check_login, "auth_require_tls": False}
    server = Controller(mailbox, "127.0.0.1", free_port(), **options)
    server.start()
    try:
        yield server.port, mailbox.messages
    finally:
        server.stop()


@contextmanager
def scripted_model():
    def answer(asked):
        if asked.headers["authorization"] != f"Bearer {KEY}":
            return refuses("wrong key", 401)
        if "tools" in asked.body:
            return "47 cars" if asked.results else calls("count", what="car")
        return "no" if b"dog" in asked.raw else "yes"

    with (
        start_blocking_portal() as thread,
        thread.wrap_async_context_manager(model_server()) as server,
    ):
        server.will(reacts(answer))
        yield server.base_url


class Home:
    def __init__(self, folder, stack, options):
        self._options = options
        self.data, self.second = folder / "data", folder / "second disk"
        self._folder, self._stack, self.port = folder, stack, free_port()

    def start(self):
        self.running = self._stack.enter_context(ExitStack())
        arguments = ["up", "--data", str(self.data), "--http", f"127.0.0.1:{self.port}"]
        up = KilocamProcess([*arguments, *self._options], self._folder / "up.log")
        self.running.callback(up.stop)
        url, token = up.wait_line(r"^ready (\S+)"), (self.data / "admin-token").read_text().strip()
        self.api = self.running.enter_context(Client(url, token))
        return up.wait_line(r"^sign in: (\S+)")

    def pids(self):
        status = json.loads((self.data / "run/status.json").read_text())
        return {each["name"]: each["pid"] for each in status["children"]}

    def footage(self, start, end):
        span = {"from_": start.isoformat(), "to": end.isoformat()}
        return [self.api.get_footage(id=name, **span) for name in CAMERAS]

    def has_footage_after(self, start):
        return all(each["ranges"] for each in self.footage(start, start + timedelta(hours=1)))


@pytest.mark.timeout(1200)
@pytest.mark.parametrize(
    ("model", "options"),
    [
        pytest.param(scripted_model, ["--roles", "recorder,control,api"], id="without analysis"),
        pytest.param(
            llama_server,
            [],
            id="whole",
            marks=[pytest.mark.full(alone=True), pytest.mark.needs("llama.cpp")],
        ),
    ],
)
def test_home_needs_no_settings_file(chromium, model, options, monkeypatch):
    # Analysis would take all free CPU time from the browser.
    monkeypatch.setenv("KILOCAM_ANALYSIS__EFFORT", "minimal")
    faults = []
    with open_directory() as folder, ExitStack() as stack:
        pattern = PatternSpec(width=320, height=180, fps=5, seconds=10)
        group = CameraGroup(count=len(CAMERAS), source=pattern)
        cameras = stack.enter_context(simulated_cameras([group], folder))
        home = Home(folder, stack, options)
        context = stack.enter_context(chromium.new_context(viewport=SIZES["desktop"]))
        owner = Person(context, "desktop", faults)
        owner.page.goto(home.start())
        come_from_frigate(owner, cameras)
        wait_until(partial(home.has_footage_after, now()), 120, "footage", every_s=POLL_S)
        owner.page.locator(".welcome-steps").get_by_label("Account").click()
        owner.submit("Create the administrator", {"Your name": "Owner", "New password": PASSWORD})
        owner.click("Finish", "Settings")
        began, before = now(), home.pids()

        connect_model(owner, stack.enter_context(model()), checks_key=model is scripted_model)
        wait_until(lambda: home.pids()["api-0"] not in (None, before["api-0"]), 60, "its status")
        assert {name for name, pid in home.pids().items() if before.get(name) != pid} == {"api-0"}
        set_up_mail(owner, *stack.enter_context(mail_server()))
        restream_port = open_restream(owner, home)
        add_folder(owner, home)
        assert home.pids()["recorder-0"] == before["recorder-0"]
        assert_no_gap(home, began)
        read_log(owner)
        try_store_folder(owner, home)
        given = {"http": {"public_url": f"http://localhost:{home.port}"}}
        assert home.api.test_settings(form="address", changes=given)["items"][0]["ok"]

        settings = home.api.get_settings()
        home.running.close()
        assert not files_with_secrets(folder)
        home.start()
        assert home.api.get_settings() == settings
        assert settings["storage"]["path"] == [str(home.data / "footage"), str(home.second)]
        assert_rtsp_answers(restream_port)
        assert home.api.test_settings(form="mail")["items"][0]["ok"]  # with the stored password
        wait_until(partial(home.has_footage_after, now()), 120, "footage after the restart")
        undo_what_cannot_start(owner, home)
    assert not faults, "\n".join(faults)


def come_from_frigate(owner, cameras):
    urls = [cameras.url(n).replace("//", "//me:{FRIGATE_PIN}@") for n in range(len(CAMERAS))]
    lines = (
        f"  {name}: {{ffmpeg: {{inputs: [{{path: '{url}', roles: [record]}}]}}}}\n"
        for name, url in zip(CAMERAS, urls, strict=True)
    )
    owner.click("Continue")
    owner.sees("Come from Frigate")
    owner.page.evaluate(DROP, FRIGATE.format(cameras="".join(lines)))
    owner.sees("FRIGATE_PIN: not set")
    owner.field("Variables").fill("FRIGATE_PIN=1234")
    expect(owner.page.locator(".frigate-rows .state")).to_have_text(["New"] * len(CAMERAS))
    owner.sees("Left out: mqtt")
    owner.check("frigate")
    owner.click("Import")
    owner.sees("The cameras were imported")


def open_form(owner, name):
    owner.click("Server")
    owner.page.locator(".server-forms a", has_text=name).click()


def save(owner):
    owner.click("Save")
    owner.sees("Saved, and in use.")


def connect_model(owner, url, *, checks_key):
    open_form(owner, "Language model")
    owner.field("Address of the server").fill(url)
    owner.submit("Save", {"API key": KEY})
    owner.sees("model is not")
    owner.sees("This server has: ")
    owner.field("Model").fill(owner.page.locator("datalist option").last.get_attribute("value"))
    if checks_key:
        owner.submit("Test", {"API key": "sk-wrong"})
        owner.sees("correct llm.api_key")
        expect(owner.page.locator(".checks .good")).to_have_count(0)
        owner.click("Save")
        owner.is_refused_at("API key", "refuses the key")
        owner.field("API key").fill(KEY)
    owner.click("Test")
    owner.sees("It sees pictures.")
    expect(owner.page.locator(".checks")).to_contain_text("tools.")
    owner.check("language-model")
    has_failed = owner.page.locator(".checks .bad").count()  # the small real model calls no tools
    owner.click("Save")
    owner.sees("Saved, but the test" if has_failed else "Saved, and in use.")
    expect(owner.field("API key")).to_have_value("")
    expect(owner.field("API key")).to_have_attribute("placeholder", "Saved, and never shown")


def set_up_mail(owner, port, messages):
    open_form(owner, "Mail")
    owner.field("Encryption").select_option("none")
    server = {"Mail server": "localhost", "Port": str(port), "User": "me", "Password": "wrong"}
    addresses = {"Sender": "cams@example.org", "Recipients": "a@example.org, b@example.org"}
    owner.submit("Test", server | addresses)
    owner.sees("it refuses mail.user and mail.secret")
    owner.submit("Test", {"Password": MAIL_SECRET})
    owner.sees("a message went to")
    assert [each["X-RcptTo"] for each in messages] == ["a@example.org, b@example.org"]
    owner.check("mail")
    save(owner)


def open_restream(owner, home):
    open_form(owner, "Restream")
    owner.submit("Save", {"Port": f"127.0.0.1:{home.port}"})
    owner.is_refused_at("Port", "already in use")
    owner.field("Port").fill(f"127.0.0.1:{(port := free_port())}")
    save(owner)
    assert_rtsp_answers(port)
    owner.click("Test")
    owner.sees("is served")
    return port


def assert_rtsp_answers(port):
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        connection.sendall(b"OPTIONS rtsp://127.0.0.1/door RTSP/1.0\r\nCSeq: 1\r\n\r\n")
        assert connection.recv(100).startswith(b"RTSP/1.0")


def add_folder(owner, home):
    open_form(owner, "Detector")
    owner.page.get_by_text("More settings").click()
    expect(owner.field("analysis.effort")).to_be_disabled()
    owner.sees("The variable KILOCAM_ANALYSIS__EFFORT decides this")
    owner.check("detector")
    owner.click("Storage", "Footage folders")
    first = owner.field("Folders").input_value()
    owner.submit("Save", {"Folders": f"{first}\n{home.data / 'version'}"})
    owner.is_refused_at("Folders", "is a file")
    owner.field("Folders").fill(f"{first}\n{home.second}")
    save(owner)
    keys = [CameraKey("default", name) for name in CAMERAS]
    wait_until(lambda: any(Archive([home.second]).marks(e, *EVER) for e in keys), 60, "footage")
    owner.check("folders")
    owner.click("Server")
    owner.sees("second disk")
    owner.check("server")


def assert_no_gap(home, began):
    """Up to a moment at which both folders have footage; it is read through the API."""
    wait_until(partial(home.has_footage_after, end := now()), 60, "later footage")
    for found in home.footage(began, end):
        assert (found["gaps"], len(found["ranges"])) == ([], 1), found


def read_log(owner):
    owner.click("Log")
    owner.field("Find a camera, a process or a word").fill("new settings for RESTREAM")
    expect(owner.page.locator(".log-lines code")).to_have_text(["new settings for restream-0"] * 2)
    owner.check("log")
    owner.click("Audit log")
    owner.sees("Owner changed the settings rtsp.listen.")


def try_store_folder(owner, home):
    (nas := home.data.with_name("my nas")).mkdir()
    owner.click("Storage", "NAS or object store")
    owner.submit("Save", {"Folder or address": f"file://{home.second}"})
    owner.is_refused_at("Folder or address", "name a folder outside it")
    owner.submit("Test", {"Folder or address": f"file://{nas}"})
    owner.sees("can be listed, written, read and deleted in")
    owner.check("store")
    assert not list(nas.iterdir())


def files_with_secrets(folder):
    files = [folder / "up.log", folder / "data/settings.json", *folder.glob("data/run/log/*")]
    return [e for e in files if KEY in e.read_text() or MAIL_SECRET in e.read_text()]


def undo_what_cannot_start(owner, home):
    """As if the only folder had become unusable between its check and the restart."""
    file = home.data / "settings.json"
    state = json.loads(file.read_text())
    values = state["accepted"]["values"] | {"storage.path": [str(home.data / "version")]}
    changed = file.with_suffix(".new")
    changed.write_text(json.dumps(state | {"on_trial": state["accepted"] | {"values": values}}))
    changed.replace(file)
    wait_until(lambda: json.loads(file.read_text())["undone"], 300, "the undo")
    owner.click("Storage", "Footage folders")
    owner.sees("The last change was undone: recorder-0")
    assert str(home.second) in owner.field("Folders").input_value()
    wait_until(partial(home.has_footage_after, now()), 120, "footage after the undo")
