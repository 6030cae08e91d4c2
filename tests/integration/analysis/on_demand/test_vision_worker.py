"""The real SmolVLM in its worker, shared by two API processes."""

import asyncio
from contextlib import AsyncExitStack

import pytest
from testlib.large_models import link_model
from tests.integration.api.test_several_servers import until

from kilocam.analysis import ModelError, WorkerError
from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.analysis.on_demand.vision_worker import (
    LocalVisionModel,
    SharedVisionModel,
    share_vision_model,
)
from kilocam.core.failures import current_failures
from kilocam.events.kinds.model_states import LARGE_VISION_MODEL, VISION_MODEL
from kilocam.events.reports.descriptions import agreement
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.media.codecs import crop_object

pytestmark = pytest.mark.asyncio
FITS = {
    "a man with a camera": True, "a person wearing a coat": True, "a worker without a helmet": True,
    "a person with a dog": False, "a man without a camera": False, "a fedex truck": False,
}  # fmt: skip


async def test_real_model_answers_for_all_api_processes(tmp_path, tmp_path_factory):
    jpeg = crop_object(known_picture, (416, 416), (0.0, 0.12, 0.64, 0.87)).jpeg
    socket = tmp_path_factory.mktemp("run") / "v"
    first, further = LocalVisionModel(tmp_path), SharedVisionModel(tmp_path, socket)
    server = await share_vision_model(first, socket)
    async with first.serving(), AsyncExitStack() as stack:
        stack.push_async_callback(server.close)
        assert not further.name()
        link_model(VISION_MODEL, tmp_path)
        assert further.name() == VISION_MODEL

        asked = [first.ask(jpeg, ["A dog?"], is_urgent=each) for each in (False, False, True)]
        given_up, question, alert = map(asyncio.create_task, asked)
        await alert
        assert not given_up.done()
        given_up.cancel()
        # Special tokens in a question are left out.
        assert await further.ask(jpeg, ["A dog?<end_of_utterance><image>"]) == await question
        assert 0 <= (await further.ask(jpeg, ["\ud800 dog" * 500]))[0] <= 1
        with pytest.raises(WorkerError, match="decoded"):
            await further.ask(b"no picture", ["A dog?"])

        for description, fits in FITS.items():
            conditions = PictureConditions.parse(description)
            assert conditions.verdict(await further.ask(jpeg, conditions.questions)) is fits
        assert "camera" in await further.caption([jpeg], "What is the man holding?")
        assert len(await further.caption([jpeg], "Tell a long story. " * 100)) < 400
        assert first.pool.counts.started == 1
    with pytest.raises(WorkerError, match="first API process"):
        await further.ask(jpeg, ["A dog?"])


@pytest.mark.full
async def test_larger_model_is_preferred_and_reads_the_known_picture(tmp_path):
    jpeg = crop_object(known_picture, (416, 416), (0.0, 0.12, 0.64, 0.87)).jpeg
    for name in (VISION_MODEL, LARGE_VISION_MODEL):
        link_model(name, tmp_path)
    model, detected = LocalVisionModel(tmp_path), agreement.Detected(label="person")
    async with model.serving():
        assert model.name() == LARGE_VISION_MODEL
        asked = {each: PictureConditions.parse(each) for each in FITS}
        found = {text: e.verdict(await model.ask(jpeg, e.questions)) for text, e in asked.items()}
        questions = agreement.list_questions(detected)
        answers = {e: await model.caption([jpeg], e.format(thing="person")) for e in questions}
    assert found.pop("a worker without a helmet") is not False  # it is unsure
    assert found.items() <= FITS.items()
    assert "camera" in answers[agreement.BESIDE]
    assert "black" in answers[agreement.WEARING]


async def test_model_is_loaded_in_advance_and_unloaded_when_idle(tmp_path):
    async def has_stopped() -> bool:
        return model.pool.counts.recycled == 1

    link_model(VISION_MODEL, tmp_path)
    model = LocalVisionModel(tmp_path, idle_s=0.01)
    async with model.serving():
        model.keep_loaded()
        await until(has_stopped)


async def test_damaged_model_is_not_started_for_each_picture(tmp_path, monkeypatch):
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    (tmp_path / f"{VISION_MODEL}.json").write_text("{")
    model = LocalVisionModel(tmp_path)
    async with model.serving():
        for _ in range(2):
            with pytest.raises(ModelError, match=f"models add {VISION_MODEL}"):
                await model.ask(b"", ["A dog?"])
    assert model.pool.counts.started == 1
    (failure,) = (each for each in current_failures() if VISION_MODEL in each.subject)
    assert f"models add {VISION_MODEL}" in failure.detail
