"""Shows that enrolled people stay silent and a stranger notifies, through Kilocam and Chromium.

    python -m bench.known_people FOLDER

FOLDER is a set of faces, as for `kilocam bench sight`. Its first three people are Anna, Ben and
a stranger. A user switches faces on, enrols the first two from photos, and asks to be told about
strangers. Then two walkers of the campus film pass three times, side by side: as Anna and Ben,
without faces, and as Anna and the stranger. The pasted faces are other photos, 60 pixels wide.

It takes two minutes. With `KILOCAM_PICTURES=FOLDER` it saves screenshots.
"""

import json
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from datetime import datetime
from fractions import Fraction
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from PIL import Image
from pillow_heif import from_pillow
from playwright.sync_api import expect
from testlib.model_cache import added_models
from testlib.page_user import PASSWORD, SIZES, Person, launch_chromium
from testlib.report import Check, load_average, parse_options, print_result, within
from testlib.running_kilocam import RunningKilocam, running_kilocam

from kilocam.analysis import cache_directory, models_directory
from kilocam.analysis.enrichments.faces.detector import FaceDetector
from kilocam.analysis.models.manifest import load_model
from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.sight.picture_sets import SetPicture, read_set
from kilocam.events.kinds.faces import FACE_MODEL
from kilocam.media.codecs import VideoEncoding, decode_pictures, encode_media

_LABELS = Path(__file__).parent / "labels" / "campus.json"
_WALKERS, _WALK = ("p4", "p5"), range(20, 55)
_LEFT, _TOP, _ZOOM, _SIZE, _FPS = 468, 196, 4, (1200, 720), 10
_START_S, _TURN_S, _LIMIT_S = 50, 18, 5
_FILM_S = _START_S + 3 * _TURN_S
_HEAD = (76, 104)
_EXPECTED = ["Anna", "Anna", "Ben", "not_seen", "not_seen", "stranger"]


def _cut_head(picture: SetPicture) -> np.ndarray:
    rgb = picture.decode().decoded.rgb()
    [face] = FaceDetector(load_model(FACE_MODEL, models_directory())).find(rgb, max(rgb.shape))
    return cv2.getRectSubPix(rgb, _HEAD, (round(face.middle.real), round(face.middle.imag) - 6))


def _walker_boxes(number: int) -> Iterator[list[int]]:
    for track in json.loads(_LABELS.read_text())["tracks"]:
        if track["id"] in _WALKERS:
            numbers, boxes = [*map(int, track["boxes"])], np.array([*track["boxes"].values()])
            x, y, w, h = (np.interp(number, numbers, column) for column in boxes.T)
            yield [round(each * _ZOOM) for each in (x - _LEFT, y - _TOP, w, h)]


def _draw(campus: Path, turns: Sequence[Sequence[np.ndarray]]) -> Iterator[np.ndarray]:
    film = islice(decode_pictures(campus), 120)
    parts = [each[_TOP : _TOP + _SIZE[1] // _ZOOM, _LEFT:].copy() for each in film]
    empty = cv2.resize(np.median(parts, axis=0).astype(np.uint8), _SIZE)
    wide, high = _HEAD
    rows, columns = np.ogrid[-1 : 1 : high * 1j, -1 : 1 : wide * 1j]
    oval = rows**2 + columns**2 <= 1
    for number in range(_FILM_S * _FPS):
        turn, step = divmod(number - _START_S * _FPS, _TURN_S * _FPS)
        frame = empty.copy()
        if turn >= 0 and step < len(_WALK):
            real, boxes = cv2.resize(parts[_WALK[step]], _SIZE), list(_walker_boxes(_WALK[step]))
            for x, y, w, h in boxes:
                around = np.s_[y - 30 : y + h + 30, x - 30 : x + w + 30]
                frame[around] = real[around]
            for (x, y, w, _), head in zip(boxes, turns[turn], strict=False):
                frame[y - high // 2 :, x + (w - wide) // 2 :][:high, :wide][oval] = head[oval]
        yield frame


def _save_photos(pictures: Sequence[SetPicture], folder: Path) -> dict[str, Path]:
    """Both lie on their side, as those of phones do. Ben's has 48 million pixels."""
    anna, ben = (Image.open(each.path).rotate(90) for each in pictures)
    files, exif = {"Anna": folder / "IMG_1.HEIC", "Ben": folder / "IMG_2.JPG"}, Image.Exif()
    exif[0x0112] = 6
    from_pillow(anna.resize((1024, 1024))).save(files["Anna"], exif=exif.tobytes(), tile_size=512)
    ben.resize((6000, 6000)).crop((-1000, 0, 7000, 6000)).save(files["Ben"], exif=exif)
    return files


def _set_up(it: RunningKilocam, user: Person, photos: dict[str, Path]) -> None:
    link, page = it.post_json("/v1/users", {"name": "Olga", "role": "admin"})["link"], user.page
    login = {"invitation": link.rpartition("/")[2], "password": PASSWORD}
    assert page.request.put(f"{it.url}/v1/session/invitation", data=login).ok
    page.goto(f"{it.url}/#/settings/names")
    user.click("Choose cameras")
    user.field("door").check()
    user.front.get_by_label("I have read this").check()
    user.click("Save")
    for name, file in photos.items():
        user.click("Add a person")
        user.field("Add a photo").set_input_files(file)
        user.submit("Save", {"Name": name})
        expect(page.get_by_test_id("known-person").filter(has_text=name)).to_be_visible()
    question = {"question": "Tell me when a stranger is at the door"}
    proposal = page.request.post(f"{it.url}/v1/ask", data=question).json()
    assert not proposal["refused"], proposal["answer"]
    alert = {"name": "Strangers", "plan": proposal["plan"]}
    assert page.request.post(f"{it.url}/v1/alerts", data=alert).ok
    user.check("enrolled")


def _measure(it: RunningKilocam, user: Person, end_s: float, faults: list[str]) -> int:
    received: dict[str, float] = {}
    while time.time() < end_s:
        for each in user.page.request.get(f"{it.url}/v1/notifications").json()["items"]:
            received.setdefault(each["event_id"], time.time())
        time.sleep(0.25)
    events = it.get_json("/v1/events?class=person")["items"]
    for place in ("notifications", "search?q=person", "review"):
        user.page.goto(f"{it.url}/#/{place}")
        for size in ("phone", "desktop"):
            user.page.set_viewport_size(SIZES[size])
            user.check(f"{place.partition('?')[0]}-{size}")
    told = [each for each in events if each["id"] in received]
    delays_s = [received[e["id"]] - datetime.fromisoformat(e["start"]).timestamp() for e in told]
    seen = sorted(each["name"] or each["face"] for each in events)
    is_right = len(received) == 1 and [each["face"] for each in told] == ["stranger"]
    checks = [
        Check("load", load_average()),
        Check("people", " ".join(seen), "as shown", seen == _EXPECTED),
        Check("notifications", len(received), "the stranger's", is_right),
        within("from the event's start to the inbox, s", round(sum(delays_s), 1), _LIMIT_S),
        Check("faults of the page", len(faults), "0", not faults),
    ]
    lines = [f"{e['start']} {e['end']} {e['face']} {e['name']}" for e in events]
    return print_result({"events": lines, "faults": faults}, checks)


def main() -> int:
    pictures, faults = read_set(Path(parse_options(__doc__, "folder").folder)).pictures, []
    photos = {each.fields["person"]: each for each in pictures if each.fields["use"] == "enrol"}
    probes = {each.fields["person"]: each for each in pictures if each.fields["face_width"] == 60}
    encoding = VideoEncoding(
        width=_SIZE[0], height=_SIZE[1], fps=Fraction(_FPS), bitrate_kbps=2000, key_interval_s=2.0
    )
    campus = cache_directory() / "footage" / "vtest.avi"
    with added_models(FACE_MODEL), tempfile.TemporaryDirectory() as folder:
        files = _save_photos([*photos.values()][:2], Path(folder))
        anna, ben, stranger = (_cut_head(probes[person]) for person in islice(photos, 3))
        frames = _draw(campus, [(anna, ben), (), (anna, stranger)])
        film = encode_media("door", frames, encoding=encoding)
        with running_kilocam(
            groups=[CameraGroup(source=film, phase_s=0)],
            names=["door"],
            each_camera="health = false\n",  # the empty scene would count as frozen
        ) as it:
            end_s = time.time() + _FILM_S
            it.wait_ready()
            with launch_chromium() as browser:
                user = Person(browser.new_context(viewport=SIZES["desktop"]), "faces", faults)
                _set_up(it, user, files)
                return _measure(it, user, end_s, faults)


if __name__ == "__main__":
    sys.exit(main())
