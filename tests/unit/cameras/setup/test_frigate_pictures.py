"""Frigate's rotations, mirrors and crops, and where its zones then lie."""

import json
from fractions import Fraction

import av
import numpy as np
import pytest

from kilocam.cameras.setup.frigate.conversion import convert_settings

URL = "rtsp://a:hidden@cam.test/1"
CORNERS = [(0.1, 0.2), (0.4, 0.2), (0.4, 0.6)]


def camera(arguments=None, path=URL, role="detect", **more):
    ffmpeg = {"inputs": [{"path": path, "roles": ["detect", "record"]}]}
    zone = {"coordinates": ",".join(f"{x},{y}" for x, y in CORNERS), "loitering_time": 5}
    return {"ffmpeg": ffmpeg | {"output_args": {role: arguments}}, "zones": {"pool": zone}} | more


def convert(*cameras, **top):
    settings = {"cameras": {f"c{n}": each for n, each in enumerate(cameras)}, **top}
    converted = convert_settings(json.dumps(settings).encode(), {})[0]
    assert not any(each.problem or "hidden" in str(each.notes) for each in converted)
    return converted[0]


def filtered(picture, chain):
    """What FFmpeg itself makes of a grey picture."""
    graph, (height, width) = av.filter.Graph(), picture.shape
    source = graph.add_buffer(width=width, height=height, format="gray", time_base=Fraction(1))
    steps = [graph.add(*each.split("=", 1)) for each in chain.split(",")]
    graph.link_nodes(source, *steps, graph.add("buffersink")).configure()
    graph.push(av.VideoFrame.from_ndarray(picture, format="gray"))
    return graph.pull().to_ndarray(format="gray")


@pytest.mark.parametrize(
    ("chain", "rotation"),
    [
        ("transpose=1", 90),
        ("transpose=dir=cclock", 270),
        ("transpose=clock,transpose=clock", 180),
        ("transpose=0", 90),
        ("transpose=3", 270),
        ("hflip,vflip", 180),
        ("hflip", 0),
        ("vflip", 180),
        ("rotate=PI", 180),
        ("rotate=-90*PI/180:ow=ih:oh=iw", 270),
        ("crop=iw/2:ih:iw/2:0", 0),
        ("crop=w=in_w/2:h=in_h/2", 0),
        ("crop=iw/4:ih/2:iw-ow:ih,scale=64:-1,transpose=1", 90),
        ("transpose=2,crop=iw:ih/2:0:0", 270),
        ("scale=400x200,crop=100:80:30:50", 0),
        ("crop=160:180:160:0", 0),
    ],
)
def test_zone_covers_the_pixels_that_it_covered_in_frigate(chain, rotation):
    converted = convert(camera(f"-f rawvideo -vf fps=5,{chain} -pix_fmt yuv420p"))
    assert converted.fields.get("rotation", 0) == rotation
    for gradient in np.meshgrid(np.linspace(0, 255, 320), np.linspace(0, 255, 180)):
        stream = np.ascontiguousarray(gradient, np.uint8)
        pictures = filtered(stream, chain), np.rot90(stream, -rotation // 90)
        for corners in zip(CORNERS, converted.rules["pool"]["polygon"], strict=True):
            there, here = (
                int(each[int(y * each.shape[0]), int(x * each.shape[1])])
                for each, (x, y) in zip(pictures, corners, strict=True)
            )
            assert abs(there - here) < 5


@pytest.mark.parametrize(
    ("source", "rotation"),
    [
        (f"ffmpeg:{URL}#video=h264#hardware#rotate=90", 90),
        ("ffmpeg:raw#video=h264#width=640#rotate=-90", 270),
        ("ffmpeg:turned#video=h264#rotate=90", 180),
        (f'ffmpeg:{URL}#video=h264#raw=-vf "hflip,vflip"', 180),
        (f"ffmpeg:{URL}#video=h264#raw=left", 270),
        (f"exec:ffmpeg -i {URL} -vf transpose_vaapi=reversal -f rtsp {{{{output}}}}", 180),
        (f"exec:ffmpeg -display_rotation 90 -i {URL} -f rtsp {{output}}", 270),
    ],
)
def test_rotation_of_go2rtc_is_taken_over(source, rotation):
    streams = {"gate": source, "raw": URL, "turned": "ffmpeg:raw#video=h264#rotate=90"}
    go2rtc = {"streams": streams, "ffmpeg": {"left": "-vf transpose=2"}}
    converted = convert(camera(path="rtsp://127.0.0.1:8554/gate"), go2rtc=go2rtc)
    assert (converted.fields["url"], converted.fields["rotation"]) == (URL, rotation)
    assert converted.rules["pool"]["polygon"] == CORNERS


def test_rotation_of_the_recordings_alone_turns_the_zones():
    converted = convert(camera(["-vf", "vpp_qsv=transpose=clock"], role="record"))
    assert converted.fields["rotation"] == 90
    assert converted.rules["pool"]["polygon"][0] == (0.8, 0.1)


def test_crop_of_the_other_lens_tells_the_size_of_the_stream():
    sizes = {"objects": {"filters": {"person": {"min_area": 0.02}}}}
    left = convert(camera("-vf crop=2048:1152:0:0", **sizes), camera("-vf crop=2048:1152:2048:0"))
    assert left.rules["pool"]["polygon"] == [(0.05, 0.2), (0.2, 0.2), (0.2, 0.6)]
    assert left.fields["min_area"] == {"person": 0.01}


@pytest.mark.parametrize("crop", ["crop=2048:1152:0:0", "crop=640:480:100:50", "crop=ih:ih"])
def test_zones_of_a_crop_with_an_unknown_place_are_named_and_left_out(crop):
    converted = convert(camera(f"-vf {crop}"))
    assert not converted.rules
    assert "pool, pool-loitering: left out" in str(converted.notes)


@pytest.mark.parametrize(
    ("arguments", "name"),
    [
        ("-vf v360=fisheye:flat", "v360"),
        ("-vf rotate=0.3", "rotate"),
        ("-vf crop=t*2:9**9**9", "crop"),
        ("-vf drawbox=t=fill", "drawbox"),
        ("-metadata:s:v rotate=90", "metadata"),
    ],
)
def test_other_changes_of_the_picture_are_named(arguments, name):
    assert f"{name} is not taken over" in str(convert(camera(arguments)).notes)
