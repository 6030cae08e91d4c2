"""The main job with default settings: a camera is recorded, and a question finds what it saw."""

import io
from collections.abc import Iterator
from typing import Any

import av
import pytest
from testlib.measurements import recording_kilocam
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage, open_outdoor

pytestmark = pytest.mark.timeout(600)


@pytest.fixture
def kilocam() -> Iterator[RunningKilocam]:
    """`kilocam up` with one RTSP camera, which shows the demo's street with people."""
    footage = DemoFootage.find(cache_directory())
    street = CameraGroup(source=open_outdoor(footage.outdoor[0], footage))
    with recording_kilocam(groups=[street], own_cpu_share=True) as it:
        yield it


def test_answer_cites_an_event_whose_footage_plays(kilocam: RunningKilocam) -> None:
    def list_people() -> list[dict[str, Any]]:
        return kilocam.get_json("/v1/events?class=person&limit=500")["items"]

    wait_until(list_people, 300, "an event of a person", every_s=0.5)

    answer = kilocam.post_json("/v1/ask", {"question": "was there a person in the last hour?"})
    assert answer["verdict"] == "yes"
    citation = answer["citations"][0]
    assert citation["camera"] == "cam0"
    assert citation["event_id"] in {each["id"] for each in list_people()}

    clip = kilocam.get(citation["clip_url"], seconds=60)
    with av.open(io.BytesIO(clip)) as video:
        pictures = [each.to_ndarray(format="gray") for each in video.decode(video=0)]
    assert {each.shape for each in pictures} == {(480, 640)}
    assert (pictures[0] != pictures[-1]).any()

    assert kilocam.stop() == 0
    recorded = kilocam.recorded()
    assert recorded.packets > 0
    assert (recorded.differences, recorded.gaps) == ([], [])
