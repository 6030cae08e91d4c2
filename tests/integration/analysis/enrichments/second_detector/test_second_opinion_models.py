"""The real SigLIP2 and DETR name drawn things that the small detector cannot."""

import io
from collections.abc import Callable

import numpy as np
import pytest
from PIL import Image, ImageDraw, ImageFilter
from testlib.large_models import large_models_directory
from tests.fakes.siglip import MemoisedSiglip
from tools.class_vectors import class_vector

from kilocam.analysis.enrichments.embeddings.text_model import TextEmbedder
from kilocam.analysis.enrichments.embeddings.types import TextEmbeddingTask
from kilocam.analysis.enrichments.second_detector.class_votes import ClassVotes, detector_opinion
from kilocam.analysis.enrichments.second_detector.crop_classifier import CLASS_TEXTS, CropClassifier
from kilocam.analysis.enrichments.second_detector.engine import SecondDetectorEngine
from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.analysis.models.manifest import STRONG_MODEL, load_model
from kilocam.analysis.picture_reader import StoredPicture
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.media.codecs import decode_image

WIDTH, HEIGHT = 640, 360
BOX = (250 / WIDTH, 100 / HEIGHT, 140 / WIDTH, 160 / HEIGHT)


def car_from_above(draw: ImageDraw.ImageDraw) -> None:
    for x in (228, 408):
        draw.line((x, 0, x, HEIGHT), fill="#ccc", width=3)
    draw.rounded_rectangle((282, 104, 364, 266), 26, fill="#222")
    draw.rounded_rectangle((282, 100, 358, 260), 26, fill="#b01820")
    draw.polygon([(290, 144), (320, 138), (350, 144), (344, 168), (296, 168)], fill="#1c2630")
    draw.polygon([(297, 220), (343, 220), (347, 238), (320, 242), (293, 238)], fill="#1c2630")
    for x, side in ((286, 1), (354, -1)):
        draw.polygon([(x, 154), (x + 7 * side, 172), (x + 7 * side, 216), (x, 230)], fill="#1c2630")
        draw.line((x - 3 * side, 152, x - 12 * side, 156), fill="#b01820", width=5)
        draw.line((x + 3 * side, 114, x + 16 * side, 105), fill="#eee", width=5)
        draw.line((x + 16 * side, 108, x + 10 * side, 138), fill="#d04048", width=2)


def deer_in_infra_red(draw: ImageDraw.ImageDraw) -> None:
    fur = "#aaa"
    draw.ellipse((256, 156, 356, 202), fill=fur)
    draw.polygon([(332, 164), (354, 122), (368, 130), (354, 186)], fill=fur)
    draw.polygon([(352, 124), (364, 116), (390, 132), (386, 138), (362, 136)], fill=fur)
    draw.polygon([(356, 124), (346, 102), (362, 118), (366, 100), (368, 120)], fill=fur)
    draw.line((260, 168, 250, 180), fill="#ddd", width=6)
    for x, knee, hoof in ((268, -8, -8), (278, -2, 8), (334, 0, -6), (344, 6, 10)):
        draw.line((x, 186, x + knee, 222), fill=fur, width=10)
        draw.line((x + knee, 220, x + hoof, 260), fill=fur, width=4)
    draw.ellipse((367, 122, 372, 127), fill="white")


def spot_of_light(draw: ImageDraw.ImageDraw) -> None:
    draw.ellipse((250, 120, 390, 240), fill="#999")


def picture_of(image: Image.Image) -> StoredPicture:
    file = io.BytesIO()
    image.save(file, "JPEG")
    return StoredPicture(0, decode_image(file.getvalue(), max_pixels=WIDTH * HEIGHT))


def scene(paint: Callable[[ImageDraw.ImageDraw], None], ground: str) -> StoredPicture:
    image = Image.new("RGB", (WIDTH, HEIGHT), ground)
    paint(ImageDraw.Draw(image))
    noise = np.random.default_rng(1).normal(0, 5, (HEIGHT, WIDTH, 1))
    pixels = np.array(image.filter(ImageFilter.GaussianBlur(1.2))) + noise
    return picture_of(Image.fromarray(pixels.clip(0, 255).astype(np.uint8)))


@pytest.mark.needs(DESCRIPTION_MODEL)
def test_siglip_names_a_car_from_above_and_a_deer_in_infra_red_but_no_light() -> None:
    embedder, classifier = MemoisedSiglip(), CropClassifier.load()

    def name(picture: StoredPicture) -> str | None:
        votes, opinion = (
            ClassVotes(),
            classifier.classify(embedder.embed_region(lambda: picture, BOX)),
        )
        for _ in range(2):
            votes.add([opinion])
        return votes.label(None)

    scenes = (car_from_above, "#555"), (deer_in_infra_red, "#282828"), (spot_of_light, "#282828")
    assert [name(scene(*each)) for each in scenes] == ["car", "animal", None]


@pytest.mark.needs(DESCRIPTION_MODEL)
def test_the_vectors_of_the_package_are_those_of_the_texts() -> None:
    texts = TextEmbedder(load_model(DESCRIPTION_MODEL, large_models_directory()))
    for number in (0, len(CLASS_TEXTS) // 3, -1):
        vector = class_vector(
            CLASS_TEXTS[number][1], lambda text: texts.embed(TextEmbeddingTask(text=text)).vector
        )
        assert vector @ CropClassifier.load().vectors[number] > 0.995


@pytest.mark.needs(STRONG_MODEL)
def test_detr_names_what_fills_a_box_and_not_its_neighbour() -> None:
    engine = SecondDetectorEngine.load(large_models_directory())
    image = Image.new("RGB", (WIDTH, HEIGHT), "#a0a0a0")
    image.paste(Image.fromarray(known_picture(120, 120)), (400, 200))
    man = (400 / WIDTH, 214 / HEIGHT, 77 / WIDTH, 105 / HEIGHT)
    beside = (330 / WIDTH, *man[1:])

    assert detector_opinion(engine.find_in_box(picture_of(image), man))["person"] > 0.7
    assert engine.find_in_box(picture_of(image), beside) == []
