"""A user's ONNX file is recognised, tried and installed, or refused in one line."""

import json

import numpy as np
import onnx
import pytest
from click.testing import CliRunner
from tests.fakes.onnx_detectors import MAN, SIDE, constant_network, logits, rows, yolo_network
from tests.fakes.yolox import yolox_network

from kilocam.analysis.detection.plugins import make_detector
from kilocam.analysis.errors import SetupError
from kilocam.analysis.model_catalogue.conversion.external_data import open_with_weights
from kilocam.analysis.model_catalogue.conversion.own_detector import describe_detector
from kilocam.analysis.model_catalogue.installer import add_detector
from kilocam.analysis.models.manifest import YOLOX_MODEL, Model, load_model, models_directory
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.cli.commands.models import models
from kilocam.events.kinds.model_states import MAX_DETECTOR_BYTES, OwnDetector

CORNERS = np.multiply((0, 0.12, 0.64, 0.99), SIDE)
BOXES = rows(MAN)
LISTS = {"labels": np.zeros(300, np.int64), "boxes": rows(CORNERS), "scores": rows([0.9])[:, 0]}
OWN_CLASSES = constant_network({"logits": logits(3, 1), "pred_boxes": BOXES})
RF_NOTES = {"rfdetr_inference": json.dumps({"class_id_to_name": {0: "cone", 1: "Person"}})}


@pytest.fixture
def recognise(tmp_path):
    def model_of(network: bytes, family: str = "", classes: str = "") -> Model:
        file = tmp_path / "network.onnx"
        file.write_bytes(network)
        manifest = describe_detector(file, "mine.onnx", family, classes)
        return Model(manifest=manifest, directory=tmp_path.parent, network=network)

    return model_of


def external_network() -> bytes:
    model = onnx.load_model_from_string(yolo_network())
    onnx.external_data_helper.set_external_data(model.graph.node[0].attribute[0].t, "weights")
    return model.SerializeToString()


LAYOUTS = {
    "yolo: cells": yolo_network(),
    "yolo: two classes": yolo_network(classes=2, notes={"names": "{0: 'person', 1: 'cone'}"}),
    "yolo: any size": yolo_network(size=("h", "w"), notes={"imgsz": f"[{SIDE}, {SIDE}]"}),
    "yolo: list": constant_network({"output0": rows([*CORNERS, 0.9, 0])}),
    "rt-detr: lists": constant_network(LISTS, inputs={"orig_target_sizes": ("n", 2)}),
    "rt-detr: queries": constant_network({"output0": rows([*MAN, 0.9, *[0] * 79])}),
    "rt-detr: list": constant_network(
        {"output0": rows([*MAN, 0.9, 0])}, notes={"head": "RTDETRDecoder"}
    ),
    "rt-detr: logits": constant_network({"logits": logits(80, 0), "pred_boxes": BOXES}),
    "detr: logits": constant_network(
        {"logits": logits(92, 1), "pred_boxes": BOXES}, inputs={"pixel_mask": ("n", 64, 64)}
    ),
    "rf-detr: logits": constant_network({"dets": BOXES, "labels": logits(91, 1)}),
    "rf-detr: notes": constant_network({"dets": BOXES, "labels": logits(3, 1)}, notes=RF_NOTES),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_layout_is_recognised_and_decoded(recognise, layout):
    model = recognise(LAYOUTS[layout])
    assert model.manifest.runtime == f"onnx-{layout.partition(':')[0]}"
    detector = make_detector(model)
    assert detector.reference == model.manifest.reference  # events name it
    [found] = detector.detect(np.zeros((SIDE, SIDE, 3), np.uint8), 1.0, 7)
    assert (found.label, found.at_us) == ("person", 7)
    assert found.score > 0.89
    assert found.box == pytest.approx((0, 0.12, 0.64, 0.87), abs=1e-4)


@pytest.mark.parametrize(
    ("layout", "middle", "top"),
    [
        ("yolo: cells", (1, 0, 0), (114 / 255,) * 3),
        ("rt-detr: lists", (1, 0, 0), (1, 0, 0)),
        ("rf-detr: logits", (2.249, -2.036, -1.804), (2.249, -2.036, -1.804)),
    ],
)
def test_wide_red_picture_is_prepared_as_the_makers_do(recognise, monkeypatch, layout, middle, top):
    detector, given, run = make_detector(recognise(LAYOUTS[layout])), {}, OnnxSession.run_inputs
    monkeypatch.setattr(OnnxSession, "run_inputs", lambda s, v: given.update(v) or run(s, v))
    detector.detect(np.full((SIDE, SIDE, 3), (255, 0, 0), np.uint8), 2.0, 0)
    assert given["images"][0, :, SIDE // 2, 0] == pytest.approx(middle, abs=1e-3)
    assert given["images"][0, :, 0, 0] == pytest.approx(top, abs=1e-3)


def test_boxes_of_a_padded_picture_are_shares_of_the_picture(recognise):
    detector = make_detector(recognise(yolo_network((0.5, 0.375, 0.25, 0.25))))
    [found] = detector.detect(np.zeros((SIDE, SIDE, 3), np.uint8), 2.0, 0)
    assert found.box == pytest.approx((0.375, 0, 0.25, 0.5))


def test_family_and_classes_can_be_named(recognise):
    detector = make_detector(recognise(OWN_CLASSES, "d-fine", "cone, Dog,car"))
    [found] = detector.detect(np.zeros((SIDE, SIDE, 3), np.uint8), 1.0, 0)
    assert found.label == "dog"


def test_larger_yolox_gets_a_larger_input(recognise, monkeypatch):
    monkeypatch.setattr("tests.fakes.yolox.SIZE", 640)
    assert make_detector(recognise(yolox_network())).input_size(1920, 1080) == (608, 352)


@pytest.mark.parametrize(("family", "columns"), [("", 85), ("yolox", "columns")])
def test_yolox_with_a_free_size_is_recognised(recognise, family, columns):
    model = onnx.load_model_from_string(yolox_network())
    for each, shape in (
        (model.graph.input, ("n", 3, "h", "w")),
        (model.graph.output, ("n", "cells", columns)),
    ):
        each[0].CopyFrom(onnx.helper.make_tensor_value_info(each[0].name, 1, shape))
    added = recognise(model.SerializeToString(), family)
    assert added.manifest.input == (1, 3, 416, 416)
    red = np.full((224, 384, 3), (255, 0, 0), np.uint8)
    assert make_detector(added).detect(red, 16 / 9, 0)[0].label == "person"


def test_weights_in_a_second_file_are_joined(recognise, tmp_path):
    file, weights = tmp_path / "two.onnx", "two.onnx.data"
    model = onnx.load_model_from_string(yolox_network())
    onnx.save_model(model, file, save_as_external_data=True, location=weights, size_threshold=100)
    with open_with_weights(file) as joined:
        assert make_detector(recognise(joined.read())).input_size(1920, 1080) == (384, 224)
    (tmp_path / weights).unlink()
    with pytest.raises(SetupError, match=weights), open_with_weights(file):
        pass


REFUSALS = {
    "not a whole ONNX": (b"a text", "", ""),
    "export the model as ONNX": (yolo_network()[:500], "", ""),
    "external data": (external_network(), "", ""),
    "no known detector": (constant_network({"scores": rows([0] * 1000)[0]}), "yolo", ""),
    "not one picture": (yolo_network(size=(16,)), "", ""),
    "'pose'": (yolo_network(notes={"task": "pose"}), "", ""),
    "several families": (OWN_CLASSES, "", ""),
    "does not name its 3 classes": (OWN_CLASSES, "rt-detr", ""),
    "80 classes, not 2": (yolo_network(), "", "person,car"),
    "none of its classes": (OWN_CLASSES, "rt-detr", "a,b,c"),
}


@pytest.mark.parametrize("keyword", REFUSALS)
def test_refusal_says_what_is_wrong(recognise, keyword):
    with pytest.raises(SetupError, match=keyword):
        recognise(*REFUSALS[keyword])


@pytest.mark.parametrize(
    ("name", "size_bytes", "keyword"),
    [
        ("../up", 0, "not valid"),
        (YOLOX_MODEL, 0, "catalogue"),
        ("huge", MAX_DETECTOR_BYTES + 1, "smaller"),
        ("taken", 0, "exists"),
    ],
)
def test_name_and_size_are_checked_first(tmp_path, name, size_bytes, keyword):
    (tmp_path / "taken.json").touch()
    with (tmp_path / "file").open("wb+") as file, pytest.raises(SetupError, match=keyword):  # noqa: PT012
        file.truncate(size_bytes)
        add_detector(file, OwnDetector(file_name="mine.onnx", name=name), tmp_path)


def test_detector_that_misses_the_person_leaves_nothing(tmp_path):
    (tmp_path / "file").write_bytes(yolo_network((0.8, 0.8, 0.1, 0.1)))
    with (tmp_path / "file").open("rb") as file, pytest.raises(SetupError, match="known picture"):
        add_detector(file, OwnDetector(file_name="mine.onnx"), tmp_path / "models")
    assert [each.name for each in (tmp_path / "models").rglob("*")] == [".install", "mine.lock"]


@pytest.mark.needs(YOLOX_MODEL)
def test_real_yolox_is_added_listed_and_removed(tmp_path):
    def run(*arguments: str) -> str:
        result = CliRunner().invoke(models, [*arguments, "--cache", str(tmp_path)])
        assert result.exit_code == 0, result
        return result.stdout

    (tmp_path / "My YOLOX.onnx").write_bytes(load_model(YOLOX_MODEL, models_directory()).network)
    assert 'detector = "my-yolox"' in run("add-detector", str(tmp_path / "My YOLOX.onnx"))
    listed = json.loads(run("list", "--json"))["items"][-1]
    assert (listed["name"], listed["state"], listed["is_own"]) == ("my-yolox", "installed", True)
    assert "removed" in run("remove-detector", "my-yolox")
    assert "my-yolox" not in run("list")
    assert "not in" in run("remove", YOLOX_MODEL.upper())
    for refused in (["remove", ".."], ["remove-detector", ".."], ["remove-detector", YOLOX_MODEL]):
        assert CliRunner().invoke(models, [*refused, "--cache", str(tmp_path)]).exit_code == 2
