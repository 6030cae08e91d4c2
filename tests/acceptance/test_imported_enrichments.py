"""Imported files get the results of all installed models, in a whole Kilocam."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

import httpx
import pytest
from bench.enrichments import search
from PIL import Image
from testlib.measurements import recording_kilocam
from testlib.model_cache import added_models
from testlib.running_kilocam import RunningKilocam
from testlib.state_scenes import drawn_bay
from testlib.video_import import import_video
from tests.fakes.drawn_porch import FLOOR, porch
from tests.fakes.eventful_film import ALARM, FPS, PLATE, SIGN, WORDS, eventful_film, write_film
from tests.integration.analysis.enrichments.test_faces import frames, jpeg

MODELS = "siglip2-base", "detr-resnet-50", "faces"
pytestmark = [pytest.mark.full, pytest.mark.timeout(900), pytest.mark.needs("yamnet", *MODELS)]
EARLIER, START = "2021-06-01T10:00:00Z", "2021-06-01T12:00:00Z"


def connect(it: RunningKilocam) -> httpx.Client:
    headers = {"Authorization": f"Bearer {it.token}"}
    return httpx.Client(base_url=it.url, headers=headers, timeout=300, trust_env=False)


def ok(answer: httpx.Response) -> Any:
    assert answer.is_success, answer.text
    return answer.json()


def events(http: httpx.Client, camera: str, label: str) -> list[dict[str, Any]]:
    wanted = {"camera": camera, "class": label, "from": START}
    return ok(http.get("/v1/events", params=wanted))["items"][::-1]


def check_default_models(it: RunningKilocam, film: Path) -> None:
    """Nothing waits: all is searchable when the import ends."""
    with connect(it) as http:
        assert import_video(http, film, "yard", EARLIER)["notes"] == []
        answer = it.post_json("/v1/ask", {"question": "did a dog bark at yard?"})["answer"]
        assert answer.startswith("No"), answer
        for _ in range(2):
            assert import_video(http, film, "yard", START)["notes"] == []
        for words in (SIGN, WORDS, ALARM, PLATE):
            assert len([e for e in search(it, words) if e["camera"] == "yard"]) == 2, words
        car = ok(http.get("/v1/events", params={"plate": PLATE}))["items"][0]
        assert ok(http.get(f"/v1/events/{car['id']}/similar"))["items"]


def scenes_film(folder: Path, *scenes: Image.Image, each_s: int) -> Path:
    return write_film(folder / "scenes.mp4", (e for e in scenes for _ in range(each_s * FPS)))


@pytest.fixture(scope="module")
def inputs(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, list[Image.Image]]:
    """They are read before `added_models` hides the cache of footage."""
    return eventful_film(tmp_path_factory.mktemp("film")), [e.to_image() for e in frames(0, 73)]


@pytest.fixture(scope="module")
def it(inputs: object) -> Iterator[RunningKilocam]:
    with added_models(*MODELS), recording_kilocam(cameras=1, own_cpu_share=True) as it:
        yield it


@pytest.fixture
def http(it: RunningKilocam) -> Iterator[httpx.Client]:
    with connect(it) as http:
        yield http


def test_objects_are_found_by_description(it, inputs) -> None:
    check_default_models(it, inputs[0])
    found = it.post_json("/v1/search", {"query": "blue cartoon hatchback at yard"})
    assert (len(found["items"]), found["pictures"]["unchecked"]) == (2, 0), found


def test_faces_are_named_only_at_chosen_cameras(http, inputs, tmp_path) -> None:
    *call, photo = (each.resize((352, 288)) for each in inputs[1])
    film = write_film(tmp_path / "call.mp4", call)
    import_video(http, film, "door", EARLIER)
    ok(http.put("/v1/faces", json={"cameras": ["door"], "accept_notice": True}))
    ok(http.post("/v1/people/from-photo", params={"name": "Tom"}, content=jpeg(photo)))
    for camera, name in (("door", "Tom"), ("hall", "")):
        import_video(http, film, camera, START)
        assert {each["name"] for each in events(http, camera, "person")} == {name}


def test_parcel_is_delivered_and_taken(http, tmp_path) -> None:
    """It is taken at the border between two steps."""
    film = scenes_film(tmp_path, porch(), porch(100), porch(), each_s=148)
    import_video(http, film, "porch", EARLIER)
    area = {"kind": "zone", "polygon": FLOOR, "classes": ["package"]}
    ok(http.put("/v1/cameras/porch/rules/mat", json=area))
    for _ in range(2):
        import_video(http, film, "porch", START)
        assert [each["state"] for each in events(http, "porch", "package")] == [
            "delivered",
            "taken",
        ]


def test_taught_box_gets_its_states(http, tmp_path) -> None:
    bay, boxes = drawn_bay(), "/v1/cameras/bay/state-boxes"
    states, scenes = zip(*bay.live, strict=True)
    import_video(http, film := scenes_film(tmp_path, *scenes, each_s=50), "bay", EARLIER)
    box = ok(http.post(boxes, json={"name": "bay", "box": bay.box, "states": states}))
    for at in ("0:02", "0:12", "1:02", "1:12"):
        example = {"state": states[int(at[0])], "at": f"2021-06-01T10:0{at}Z"}
        ok(http.put(f"{boxes}/{box['id']}/examples", json=example))
    for _ in range(2):
        import_video(http, film, "bay", START)
        assert tuple(each["state"] for each in events(http, "bay", "state")) == states


def test_killed_analyst_gives_the_same_events(it, http, inputs) -> None:
    """It is killed whenever a new result shows, which is before the checkpoint of its step."""

    def results(camera: str) -> list[tuple[str, ...]]:
        found = [each for each in events(http, "", "") if each["camera"] == camera]
        return sorted(
            tuple(e[n] for n in ("class", "text", "plate", "start", "end")) for e in found
        )

    import_video(http, inputs[0], "calm", START)
    with ThreadPoolExecutor(1) as threads:
        importing, known = threads.submit(import_video, http, inputs[0], "rough", START), []
        while not wait([importing], 0.1).done:
            if (found := results("rough")) != known:
                known = found
                it.wait_replaced("analyst-0", it.kill("analyst-0"), 120)
    assert importing.result()["notes"] == []
    assert results("rough") == results("calm") != []
