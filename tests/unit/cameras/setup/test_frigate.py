"""The conversion of Frigate's settings, of old and new versions."""

import json
from pathlib import Path

import pytest
import yaml

from kilocam.cameras.setup.frigate.conversion import convert_settings
from kilocam.cameras.setup.frigate.import_report import parse_variables
from kilocam.cameras.setup.frigate.known_plates import convert_known_plates
from kilocam.cameras.setup.frigate.settings_file import read_settings
from kilocam.core import ConfigError
from kilocam.core.types.camera_rules import parse_rule
from kilocam.core.types.geometry import contains
from kilocam.core.units import DAY_US

SAMPLE = (Path(__file__).parents[3] / "fakes/frigate.yml").read_bytes()
VARIABLES = {"FRIGATE_PASSWORD": "hidden"}


def convert(camera="", top="", path="rtsp://cam.test/1"):
    text = f"{top}\ncameras: {{off: {{ffmpeg: {{inputs: [{{path: '{path}'}}]}}, {camera}}}}}"
    return convert_settings(text.encode(), {})[0][0]


def test_aliases_that_expand_without_end_are_refused():
    merges = "".join(f"a{n + 1}: &a{n + 1} {{<<: [*a{n}, *a{n}]}}\n" for n in range(60))
    with pytest.raises(ConfigError, match="aliases"):
        convert(top=f"a0: &a0 {{k: v}}\n{merges}")


def test_variables_are_read_as_people_write_them():
    text = '\ufeffexport A = "x #1" # door\r\n  B=y z  # yard\n#C=1\nD=\n'
    assert parse_variables(text) == {"A": "x #1", "B": "y z", "D": ""}


def test_variables_are_read_from_secrets_in_yaml():
    text = "---\nA: 0123 # door\n'B': 'it''s #1'\nC: a=b\nD: [\n  - E=x: y\n"
    assert parse_variables(text) == {"A": "0123", "B": "it's #1", "C": "a=b", "E": "x: y"}


@pytest.mark.parametrize("value", ["[" * 500, f"[{'1,' * 125_000}]"], ids=["deep", "long"])
def test_deep_or_long_lists_are_refused_before_they_are_built(value):
    with pytest.raises(ConfigError, match="too long a list"):
        convert(top=f"mqtt: {value}")


def test_yaml_and_json_give_streams_zones_and_what_is_left_out():
    (door, _), left_out = converted = convert_settings(SAMPLE, VARIABLES)
    assert door.fields == {
        "url": "rtsp://admin:hidden@127.0.0.1:9/main",
        "record": "main",
        "name": "Haustür",
        "detect_url": "rtsp://admin:hidden@127.0.0.1:9/sub",
        "groups": ["Outside"],
        "enabled": True,
        "onvif_url": "http://127.0.0.1:9/onvif/device_service",
        "classes": ["person", "car"],
        "min_score": {"person": 0.75},
        "min_area": {"car": 0.01},
    }
    assert door.rules["porch"]["polygon"] == [(0, 0.5), (0.5, 0.5), (0.5, 1)]
    assert door.rules["porch-loitering"]["seconds"] == 20
    assert left_out == ["mqtt"]
    assert all(each in str(door.notes) for each in ("umbrella", "zones.porch.inertia"))
    as_json = json.dumps(yaml.safe_load(SAMPLE), indent="\t").encode("utf-8-sig")
    assert convert_settings(as_json, VARIABLES) == converted


def test_masks_hide_nothing_and_motion_masks_become_the_zone_around_them():
    rules = convert_settings(SAMPLE, VARIABLES)[0][0].rules
    assert "mask" not in {each["kind"] for each in rules.values()}
    polygon = rules["unmasked"]["polygon"]
    assert [contains(polygon, (0.5, y)) for y in (0.1, 0.6, 1)] == [False, True, True]
    parked = [(0.4, 0.5), (0.6, 0.5), (0.6, 0.7), (0.4, 0.7)]
    assert rules["ignored-car"] == {"kind": "ignore", "polygon": parked, "classes": ["car"]}


def test_filters_are_inherited_key_by_key_and_the_rest_is_named():
    camera = convert(
        "detect: {width: 200, height: 100}, objects: {track: [person, car, dog], filters: {"
        "person: {threshold: 0.6, max_area: 9000}, car: {min_area: 0.05, min_ratio: 1},"
        "dog: {threshold: 70, min_area: big}, cat: {min_score: 0.9}}}",
        top="objects: {filters: {person: {threshold: 0.8, min_area: 500}, car: {min_score: 0.7}}}",
    )
    assert camera.fields["min_score"] == {"person": 0.6, "car": 0.7}
    assert camera.fields["min_area"] == {"person": 0.025, "car": 0.05}
    left_out = "person.max_area", "car.min_ratio", "filters.cat", "score of dog", "area of dog"
    assert all(each in str(camera.notes) for each in left_out)


def test_area_in_pixels_needs_the_size_of_the_detect_stream():
    camera = convert("objects: {filters: {person: {min_area: 500, min_score: 0.6}}}")
    assert (camera.fields["min_score"], camera.fields.get("min_area")) == ({"person": 0.6}, None)
    assert "detect.width" in str(camera.notes)


def test_object_masks_become_ignored_areas():
    camera = convert(
        "detect: {width: 100, height: 100}, objects: {track: [person, dog, cat], filters: {"
        "person: {mask: ['0,0,50,0,50,50', '0.5,0.5,1,1,1,0.5,0.5,1']}, cat: {mask: '0,1'}}}",
        top="objects: {mask: '0,0,1,0,1,0.1', filters: {dog: {mask: '0,0.5,1,0.5,1,1'}}}",
    )
    assert {name: each["classes"] for name, each in camera.rules.items()} == {
        "ignored": [],
        "ignored-dog": ["dog"],
        "ignored-person": ["person"],
        "ignored-person-2": ["person"],
        "ignored-person-3": ["person"],
    }
    assert {parse_rule(name, each).kind for name, each in camera.rules.items()} == {"ignore"}
    assert camera.rules["ignored-person"]["polygon"] == [(0, 0), (0.5, 0), (0.5, 0.5)]
    assert "masks of cat" in str(camera.notes)


@pytest.mark.parametrize(
    ("camera", "days"),
    [
        ("record: {retain_days: 5}, clips: {enabled: true, retain: {default: 7}}", (5, 7)),
        ("record: {retain: {days: 4}, events: {retain: {default: 2}}}", (4, 0)),
        ("record: {events: {retain: {default: 2, objects: {dog: 20}}}}", (1, 20)),
        ("record: {retain: {days: 14, mode: motion}}", (14, 0)),
        ("record: {retain: {days: 3, mode: active_objects}}", (3, 10)),
        ("record: {continuous: {days: 2}, motion: {days: 7}}", (7, 10)),
        ("record: {events: {retain: {default: 2}}, detections: {retain: {days: 30}}}", (1, 30)),
        ("record: {continuous: {days: 0.5}, alerts: {retain: {days: 3}}}", (0.5, 10)),
    ],
)
def test_retention_of_each_version(camera, days):
    found = convert(camera, "record: {enabled: yes}").retention_us
    assert (found["keep"] / DAY_US, found["keep_events"] / DAY_US) == days


def test_camera_that_frigate_does_not_record_is_switched_off():
    camera = convert("record: {enabled: false}", "record: {enabled: true}")
    assert (camera.id, camera.fields["enabled"]) == ("off", False)


def test_password_of_an_input_is_encoded():
    top = "environment_vars: {FRIGATE_PIN: 0123}"
    camera = convert(top=top, path="rtsp://a:{FRIGATE_PIN}#/@%{{@cam.test/1")
    assert camera.fields["url"] == "rtsp://a:0123%23%2F%40%25%7B@cam.test/1"


@pytest.mark.parametrize(
    ("source", "keyword"),
    [
        ("rtsp://a:{FRIGATE_X}@cam.test/", "FRIGATE_X"),
        ("rtsp://a:hidden word@cam.test/", "not valid"),
        ("exec:tool --password hidden", "no stream"),
        ("ffmpeg:a", "no stream"),
    ],
)
def test_unusable_source_is_refused_without_its_password(source, keyword):
    camera = convert(top=f"go2rtc: {{streams: {{a: '{source}'}}}}", path="rtsp://nvr.test:8554/a")
    assert keyword in camera.problem
    assert "hidden" not in camera.problem


@pytest.mark.parametrize(
    "corners", ["0,0,640,0,640,480", "0,0,1", "0,0,1,1,1,0,0,1", "0,0,0,0,0,0"]
)
def test_doubtful_zone_is_named_and_left_out(corners):
    camera = convert(f"zones: {{lawn: {{coordinates: '{corners}'}}}}")
    assert not camera.rules
    assert "zone lawn is left out" in str(camera.notes)


@pytest.mark.parametrize(
    "data",
    [
        b"",
        pytest.param(b"a: " + b"[" * 200_000, id="nested"),
        b"- a",
        b"a: 'hidden\nb: [",
        b"a: !secret hidden",
        b"\xe4",
    ],
)
def test_broken_file_is_refused_without_a_quotation(data):
    with pytest.raises(ConfigError) as raised:
        convert_settings(data, {})
    assert "hidden" not in str(raised.value)


@pytest.mark.parametrize(
    ("path", "keyword"),
    [
        ("rtsp://a:{YARD_SECRET}@cam.test/", "YARD_SECRET"),
        ("rtsp://a:${yard.secret}@cam.test/", "yard.secret"),
        ("rtsp://a:$FRIGATE_X@cam.test/", "FRIGATE_X"),
        ("rtsp://{HOST}:554/{frigate_path}", "HOST, frigate_path"),
        ("rtsp://a:{FRIGATE_NESTED}@cam.test/", "FRIGATE_NESTED"),
        ("rtsp://{{host}}:554/", "inputs.0.path"),
        ("rtsp://$HOST/", "inputs.0.path"),
    ],
)
def test_placeholder_without_a_value_refuses_the_camera(path, keyword):
    assert keyword in convert(top="environment_vars: {FRIGATE_NESTED: '${X}'}", path=path).problem


def test_variables_of_any_name_and_defaults_are_filled():
    camera = convert(top="environment_vars: {PIN: 12}", path="rtsp://${WHO:al}:${PIN}@cam.test/1")
    assert camera.fields["url"] == "rtsp://al:12@cam.test/1"


def test_zones_and_masks_beyond_the_picture_are_cut_at_its_border():
    camera = convert(
        "detect: {width: 640, height: 480}, zones: {path: {coordinates: '320,0,960,0,320,480'},"
        "far: {coordinates: '700,0,900,0,900,99'}},"
        "motion: {mask: ['0,0,900,0,900,48,0,48', '700,0,900,0,900,99']}"
    )
    assert {*camera.rules["path"]["polygon"]} == {(0.5, 0), (1, 0), (1, 0.5), (0.5, 1)}
    assert camera.rules.keys() == {"path", "unmasked"}
    assert all(each in str(camera.notes) for each in ("640x480", "zone far is left out"))


def test_known_plates_are_spelled_out_or_named_as_left_out():
    text = """
    cameras: {a: {}}
    lpr:
      known_plates:
        Van: 0123456
        Al: ["[S5]XX-?1234", "^AB 12(3|4)$", "J*N-*234", "EMP-[0-9]{3}", "AB.123", "X"]
        Bo: {a: b}
    """
    entries, notes = convert_known_plates(read_settings(text.encode()))
    assert [(each["plate"], each["name"]) for each in entries] == [
        ("0123456", "Van"),
        ("SXX 1234", "Al"),
        ("5XX 1234", "Al"),
        ("AB 123", "Al"),
        ("AB 124", "Al"),
    ]
    assert [each.split()[0] for each in notes] == [
        "J*N-*234",
        "EMP-[0-9]{3}",
        "AB.123",
        "X",
        "left",
    ]
