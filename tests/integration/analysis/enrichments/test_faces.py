"""Faces with the real models, on the demo's video call."""

import asyncio
import io
import json
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from av import VideoFrame
from PIL import Image, ImageFilter
from testlib.large_models import large_models_directory
from testlib.postgres import Installation
from testlib.sample_windows import make_contribution, make_result
from tests.fakes.encoded_footage import T0, encode, pictures_of, record
from tests.fakes.image_files import oversized_png
from tests.fakes.known_people import know_people

from kilocam.analysis import PIPELINE_VERSION, TimedBox, cache_directory, event_id
from kilocam.analysis.analyst.faces import face_enrichment
from kilocam.analysis.enrichments.faces.engine import FaceEngine
from kilocam.analysis.enrichments.faces.matching import FaceGallery
from kilocam.analysis.enrichments.faces.types import FacePhotoTask, FaceTask, PersonPicture
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.model_catalogue.trial import known_picture, try_face_model
from kilocam.analysis.models.manifest import load_model
from kilocam.analysis.on_demand.face_worker import face_worker
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.sight.run import measure_sight
from kilocam.core import SystemClock
from kilocam.core.background import in_background
from kilocam.core.types.camera_rules import REDACT_ALL
from kilocam.events import EventQueries, EventsUnavailable, WindowWriter, create_partitions
from kilocam.events.kinds.faces import FACE_MODEL, MAX_PHOTO_BYTES, FaceRefused
from kilocam.fleet import DocumentStore, Keyring
from kilocam.fleet.people.store import PeopleStore
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.needs("faces", "models")
S = 1_000_000
SIZE, MAN = (352, 288), (0.1, 0.1, 0.8, 0.9)


def frames(first, count):
    film = pictures_of(cache_directory() / "footage" / "carphone.mp4", first, count)
    return [VideoFrame.from_image(each.to_image()) for each in film]  # without their times


def jpeg(picture: Image.Image) -> bytes:
    picture.save(file := io.BytesIO(), "JPEG", quality=90)
    return file.getvalue()


@pytest.fixture(scope="module")
def engine():
    return FaceEngine(load_model(FACE_MODEL, large_models_directory()), PictureReader())


@pytest.fixture(scope="module")
def call():
    return record("door", encode(frames(0, 60), size=SIZE))


@pytest.fixture(scope="module")
def photo():
    return frames(72, 1)[0].to_image().resize(SIZE)


def read(engine, call, box=MAN, neighbours=(), masks=()):
    person = PersonPicture(at_us=T0, box=box, neighbours=neighbours)
    task = FaceTask(key=call.key, pictures=[person], masks=masks, footage=call.between(T0, T0 + S))
    return engine.do(task).readings


def test_converted_network_agrees_with_dlib():
    try_face_model(load_model(FACE_MODEL, large_models_directory()))


@pytest.mark.parametrize(("angle", "zoom"), [(0, 1), (90, 9), (180, 1), (270, 2), (20, 1)])
def test_photo_names_the_man_in_three_pictures(engine, call, photo, angle, zoom):
    turned = photo.rotate(angle, expand=True)
    task = FacePhotoTask(data=jpeg(turned.resize((turned.width * zoom, turned.height * zoom))))
    sample, readings = engine.do(task).sample, read(engine, call)
    gallery = FaceGallery({"tom": [sample.vector]})
    assert [gallery.judge(each).person_id for each in readings] == ["tom"] * 3
    assert "vector" not in repr([sample, readings])


def test_unfit_photos_get_their_cause(engine, photo):
    files = {
        "no_face": jpeg(Image.new("RGB", SIZE, "green")),
        "several": jpeg(Image.fromarray(np.hstack([photo, photo]))),
        "too_small": jpeg(photo.reduce(4)),
        "turned_away": jpeg(Image.fromarray(known_picture(832, 832))),
        "blurred": jpeg(photo.filter(ImageFilter.GaussianBlur(5))),
        "unreadable": jpeg(photo)[:2000],
        "too_large": oversized_png(9000),
    }
    outcomes = [engine.do(FacePhotoTask(data=each)) for each in files.values()]
    assert [each.sample or each.problem for each in outcomes] == list(files)


def test_face_of_a_neighbour_or_near_a_mask_is_not_read(engine, call):
    assert read(engine, call, neighbours=[(0.7, 0.1, 0.3, 0.9)], masks=("heads",))
    assert not read(engine, call, neighbours=[(0.3, 0.1, 0.6, 0.9)])
    assert not read(engine, call, box=(0.0, 0.1, 0.5, 0.9))
    assert not read(engine, call, masks=(((0, 0), (0.3, 0), (0.3, 1), (0, 1)),))


def test_scorer_counts_a_face_below_the_limits_as_not_named(photo, tmp_path):
    rows = [("enrol", 100, photo), ("probe", 50, photo.reduce(2)), ("probe", 20, photo.reduce(5))]
    labels = []
    for use, width, picture in rows:
        picture.save(tmp_path / (file := f"{width}.jpg"))
        labels += [{"file": file, "use": use, "face_width": width, "person": "a", "household": 0}]
    labels.append(labels[1] | {"person": "twin"})
    (tmp_path / "labels.json").write_text(json.dumps({"task": "name", "pictures": labels}))
    [(_, figures)] = measure_sight(tmp_path, large_models_directory())
    assert [figures[name] for name in ("named_50", "named_20", "strangers")] == [1, 0, 1]


@pytest.mark.asyncio
async def test_enrolment_is_refused_without_starting_a_worker(tmp_path):
    async with face_worker(tmp_path, None, None) as worker:
        with pytest.raises(FaceRefused, match="30 MB"):
            await worker.from_photo(bytes(MAX_PHOTO_BYTES + 1))
        with pytest.raises(EventsUnavailable, match="models add faces"):
            await worker.from_photo(b"")


@pytest.mark.asyncio
async def test_stranger_is_known_after_enrolment_from_the_event(postgres, call, tmp_path):
    key, keyring, models = call.key, Keyring.open(tmp_path / "keys"), large_models_directory()
    footage = SimpleNamespace(read=lambda _, *times: asyncio.sleep(0, call.between(*times)))

    async def visit(at_us, outcome):
        boxes, id_ = [TimedBox(at_us=at_us, box=MAN, score=0.9)], event_id(key, at_us, 0)
        result = make_result(
            0, replace(make_contribution(0, 0), event_id=id_, boxes=boxes), key=key
        )
        window = replace(result.window, start_us=at_us, end_us=at_us + S)
        await WindowWriter(database, PIPELINE_VERSION).write_all([replace(result, window=window)])
        declared = face_enrichment(
            footage, database, keyring, SystemClock(), worker.pool, models=models
        )
        runner = EnrichmentRunner([declared], models, SystemClock())
        async with in_background(runner.run()), asyncio.timeout(120):
            runner.add_objects(window, result.objects)
            while not declared.service.counts[outcome]:
                assert not runner.problem
                await asyncio.sleep(0.02)
        return await EventQueries(database).event(key.tenant, id_)

    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    async with (
        installation.database() as database,
        installation.control() as control,
        face_worker(models, footage, database) as worker,
    ):
        await create_partitions(control, T0)
        assert (await visit(T0, "off")).face == ""
        await know_people(DocumentStore(database), key.tenant, [key.camera], {})
        first = await visit(T0 + 2 * S, "kept")
        assert first.face == "stranger"
        with pytest.raises(FaceRefused, match="no face"):
            await worker.from_event(key.tenant, first, REDACT_ALL)
        face = await worker.from_event(key.tenant, first, ())
        tom = await PeopleStore(database, keyring).enrol(key.tenant, "Tom", face.vector, face.jpeg)
        second = await visit(T0 + 4 * S, "kept")
        assert (second.face, second.person_id) == ("known", tom.id)
