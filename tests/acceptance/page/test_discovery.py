"""Several ONVIF cameras are found and added with one login, in the page and by commands."""

import json
import subprocess
import sys

import pytest
from bench.onvif_camera import LOGIN, empty_installation, find_cameras
from playwright.sync_api import expect
from testlib.page_user import SIZES, Person

pytestmark = pytest.mark.full


def kilocam(*arguments, stdin=""):
    command = [sys.executable, "-m", "kilocam", *map(str, arguments)]
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert "p@ss" not in done.stdout + done.stderr
    assert "p%40ss" not in done.stdout + done.stderr
    return done


@pytest.mark.timeout(600)
@pytest.mark.parametrize("size", SIZES)
def test_cameras_are_found_and_added(chromium, size):
    faults = []
    with empty_installation(3) as it, chromium.new_context(viewport=SIZES[size]) as context:
        owner = Person(context, size, faults)
        find_cameras(owner, it)
        left_out = it.onvif_urls[2]
        owner.page.locator(f"input[value='{left_out}']").uncheck()
        owner.submit("Test the chosen cameras", LOGIN | {"Password of the camera": "wrong"})
        owner.is_refused_at("Password of the camera", "refuses")
        owner.check("discovered")
        owner.submit("Test the chosen cameras", LOGIN)
        owner.sees("Sub stream for analysis")
        owner.check("name-cameras")
        owner.submit("Add 2 cameras", {"Name of camera 1": "Gate", "Name of camera 2": "Yard"})
        owner.wait_playing(2)
        change_options(owner, it)
        owner.click("Add a camera")
        owner.check("add-by-address")
        owner.click("Find cameras in the network")
        owner.field("Network").fill("127.0.0.0/9")
        owner.click("Search this network")
        owner.is_refused_at("Network", "too large")
        owner.check("network")
        owner.submit("Search this network", {"Network": it.network})
        owner.sees("added as Gate")
        expect(owner.front.get_by_role("checkbox", checked=True)).to_have_count(1)
        if size == "desktop":
            add_by_commands(it, left_out)
    assert not faults, "\n".join(faults)


def change_options(owner, it):
    owner.click("Settings")
    owner.sees("My account")
    owner.click("Cameras", "Change Gate")
    owner.front.get_by_text("Streams and functions").click()
    owner.field("Stream to record").select_option("both")
    owner.field("Turn the picture").select_option("270")
    owner.field("Report trouble, such as a covered lens").select_option("false")
    owner.field("Write down what is said").select_option("false")
    owner.submit("Save", {"ONVIF address": "http://127.0.0.2/"})
    owner.is_refused_at("ONVIF address", "hosts")
    owner.check("options")
    with it.client() as client:
        before = client.get_camera(id="gate")
        assert (before["transport"], bool(before["detect_url"])) == ("auto", True)
        owner.submit("Save", {"ONVIF address": before["onvif_url"]})
        owner.sees("Change saved")
        after = client.get_camera(id="gate")
        assert (after["record"], after["health"], after["rotation"]) == ("both", False, 270)
        assert (after["ocr"], after["speech"]) == (True, False)


def add_by_commands(it, onvif_url):
    host, (user, password) = onvif_url.split("/")[2], LOGIN.values()
    probed = kilocam("probe", host, "--user", user, "--seconds", 1, stdin=password).stdout
    assert all(word in probed for word in ("sub stream: ", onvif_url, "transport: tcp"))
    add = ("camera", "add", "dock", host, "--user", user, "--record=sub", "--data", it.data)
    assert kilocam(*add, stdin=password).returncode == 0
    assert "already" in kilocam(*add, stdin=password).stderr
    assert kilocam("camera", "discover", "--data", it.data).returncode == 2
    found = json.loads(
        kilocam("camera", "discover", it.network, "--json", "--data", it.data).stdout
    )
    assert {each["onvif_url"]: each["added_as"] for each in found}[onvif_url] == ["dock"]
    alone = kilocam("camera", "discover", it.network, "--data", it.data / "none").stdout
    assert onvif_url in alone
