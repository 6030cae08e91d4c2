"""The sub stream in the API: its cost, who may see it, and when it stands in for the main one."""

import io
from collections.abc import AsyncIterator
from pathlib import Path

import av
import httpx
import pytest
import pytest_asyncio
from tests.fakes.encoded_footage import T0
from tests.fakes.two_streams import store_streams, stream
from tests.fakes.whole_api import WholeApi, ok, whole_api
from tests.integration.api.test_permissions import FRONT

from kilocam.cameras.ingest import CameraState, CameraStatus
from kilocam.cameras.recorders.camera_status_writer import CameraStatusWriter
from kilocam.cameras.recorders.recorded_cameras import SubStreamStatus
from kilocam.cli.stream_table import stream_lines
from kilocam.core import CameraKey, format_time
from kilocam.fleet import Principal, Role

pytestmark = pytest.mark.asyncio
S = 1_000_000
SPAN = {"from": format_time(T0), "to": format_time(T0 + 3 * S)}
VIEWER = Principal(tenant="default", role=Role.VIEWER, subject="token/viewer")
MASK = {"kind": "mask", "polygon": [[0, 0], [0.5, 0], [0.5, 1], [0, 1]]}


@pytest.fixture(scope="module")
def log(tmp_path_factory: pytest.TempPathFactory) -> Path:
    views = ("main", "gate"), ("squeezed", "gate"), ("main", "yard"), ("cropped", "yard")
    return store_streams(tmp_path_factory.mktemp("log"), *(stream(*each) for each in views))


def report(api: WholeApi, problem: str = "") -> None:
    """Write what a recorder would."""
    statuses = [
        CameraStatus(
            tenant="default",
            camera=camera,
            state=CameraState.RECORDING,
            since_us=T0,
            cause=None,
            reason="",
            last_packet_us=T0 + 4 * S,
            packets=0,
            bytes=0,
            frames=0,
            quirks=(),
            pipeline="",
            graph="",
        )
        for camera in ("gate", "yard")
    ]
    state = CameraState.WAITING if problem else CameraState.RECORDING
    subs = {
        CameraKey("default", each.camera): SubStreamStatus(each._replace(state=state), problem)
        for each in statuses
    }
    CameraStatusWriter(api.installation.data.camera_status("recorder-0")).write(statuses, 1, subs)


@pytest_asyncio.fixture
async def api(postgres, tmp_path: Path, log: Path) -> AsyncIterator[WholeApi]:
    async with whole_api(postgres, tmp_path / "data", log) as made:
        for camera, record in (("gate", "both"), ("yard", "main")):
            change = {"detect_url": "rtsp://127.0.0.1:9/small", "record": record}
            ok(await made.admin().patch(f"/v1/cameras/{camera}", json=change))
        report(made)
        yield made


async def width(client: httpx.AsyncClient, path: str, **params: str) -> int:
    answer = await client.get(f"/v1/cameras/{path}", params=params)
    assert answer.is_success, answer.text
    with av.open(io.BytesIO(answer.content)) as container:
        return container.streams.video[0].cctx.width


async def test_cost_and_use_of_each_stream(api: WholeApi) -> None:
    found = ok(await api.admin().get("/v1/cameras/gate/streams"))
    main, sub = found["items"]
    assert found["fit"] == "squeezed"
    assert [(e["width"], e["height"], e["fps"]) for e in (main, sub)] == [
        (640, 360, 10),
        (352, 288, 10),
    ]
    assert [(e["recorded"], e["analysed"]) for e in (main, sub)] == [(True, False), (True, True)]
    stored = sum(len(piece.payload) for piece in stream("main").pieces)
    assert main["bytes_per_day"] == pytest.approx(stored / 3 * 86_400, rel=0.2)
    assert 0 < sub["bitrate_bps"] < main["bitrate_bps"]
    assert "h264 352x288" in stream_lines(found)[2]

    found = ok(await api.admin().get("/v1/cameras/yard/streams"))
    assert (found["fit"], found["items"][1]["bytes_per_day"]) == ("cropped", 0)

    report(api, "rtsp://127.0.0.1:9/small refused the connection")
    main, sub = ok(await api.client(VIEWER).get("/v1/cameras/gate/streams"))["items"]
    assert (main["analysed"], sub["analysed"], sub["state"]) == (True, False, "waiting")
    status = ok(await api.client(VIEWER).get("/v1/cameras/gate"))["status"]
    assert "refused" in status["sub_stream_problem"]
    assert "small" not in status["sub_stream_problem"] + sub["reason"]
    assert not status["reason"], "that would report footage as not stored"

    ok(await api.admin().patch("/v1/cameras/gate", json={"record": "sub"}))
    items = ok(await api.admin().get("/v1/cameras/gate/streams"))["items"]
    assert [(e["name"], e["state"], e["recorded"]) for e in items] == [
        ("main", "off", False),
        ("sub", "recording", True),
    ]


async def test_sub_stream_plays_and_is_no_camera(api: WholeApi) -> None:
    viewer, at = api.client(VIEWER), format_time(T0 + S)
    assert await width(viewer, "gate/snapshot.jpg", at=at) == 640
    assert await width(viewer, "gate/snapshot.jpg", at=at, stream="sub") == 352
    assert await width(viewer, "gate/clip.mp4", **SPAN, stream="auto", quality="low") == 352
    # Boxes and zones would not fit a cropped picture.
    assert await width(viewer, "yard/clip.mp4", **SPAN, stream="auto", quality="low") == 640
    assert await width(viewer, "yard/clip.mp4", **SPAN, stream="auto") == 352

    early = {"from": format_time(T0 - 9 * S), "to": format_time(T0 - S), "stream": "sub"}
    refused = await viewer.get("/v1/cameras/gate/clip.mp4", params=early)
    assert (refused.status_code, "both" in refused.text) == (404, True)
    assert (await viewer.get("/v1/cameras/gate.sub/clip.mp4", params=SPAN)).status_code == 422
    assert [each["id"] for each in ok(await viewer.get("/v1/status"))["items"]] == ["gate", "yard"]


async def test_masks_and_permissions_cover_the_sub_stream(api: WholeApi) -> None:
    viewer, sub = api.client(VIEWER), SPAN | {"stream": "sub"}
    outsider = await api.user("eve", grants=FRONT)
    assert (await outsider.get("/v1/cameras/yard/clip.mp4", params=sub)).status_code in (403, 404)

    async def segment(client: httpx.AsyncClient) -> str:
        lines = (await client.get("/v1/cameras/gate/hls/index.m3u8", params=sub)).text.splitlines()
        return next(line for line in lines if line and not line.startswith("#"))

    earlier = await segment(viewer)
    assert (await api.client().get(earlier)).status_code == 200
    ok(await api.admin().put("/v1/cameras/gate/rules/door", json=MASK))

    assert (await api.client().get(earlier)).status_code == 404
    for path, params in (
        ("clip.mp4", sub),
        ("hls/index.m3u8", sub),
        ("snapshot.jpg", {"stream": "sub"}),
    ):
        assert (await viewer.get(f"/v1/cameras/gate/{path}", params=params)).status_code == 403
    assert await width(viewer, "gate/snapshot.jpg", at=format_time(T0 + S), stream="auto") == 640
    assert (await api.client().get(await segment(api.admin()))).status_code == 200
