"""The picture check, captions and reworded questions with llama.cpp's real server."""

import pytest
from testlib.llama_server import llama_server

from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.ask.reading.rewording import try_rewording
from kilocam.cli.doctor_llm import try_picture_check
from kilocam.core.llm import llm_endpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings import LlmSettings
from kilocam.events.kinds.model_states import LANGUAGE_MODEL
from kilocam.events.reports.descriptions.agreement import OVERVIEW
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.media.codecs import encode_jpeg


@pytest.mark.full
@pytest.mark.timeout(1200)
@pytest.mark.asyncio
async def test_llama_cpp_passes_the_picture_check() -> None:
    jpeg = encode_jpeg(known_picture(416, 416))
    with llama_server() as base_url:
        settings = LlmSettings(base_url=base_url, model="smolvlm")
        async with LanguageModel(llm_endpoint(settings), limit_s=600) as chat:
            model = EndpointVisionModel(chat, settings)
            result = await try_picture_check(model, "")
            assert result.ok, result.text

            for description, fits in [("without a helmet", True), ("without a camera", False)]:
                conditions = PictureConditions.parse(f"a man {description}")
                answers = await model.ask(jpeg, conditions.questions)
                assert conditions.verdict(answers) is fits
                assert all(0 < each < 1 for each in answers)  # probabilities, not only the word

            caption = (await model.caption([jpeg], OVERVIEW)).lower()
            assert any(each in caption for each in ("camera", "photo", "taking a picture", "black"))


@pytest.mark.full
@pytest.mark.timeout(2400)
@pytest.mark.asyncio
async def test_llama_cpp_rewords_a_question_within_the_schema() -> None:
    with llama_server(LANGUAGE_MODEL) as base_url:
        endpoint = llm_endpoint(LlmSettings(base_url=base_url, model="smollm2"))
        async with LanguageModel(endpoint, limit_s=1500) as chat:
            assert await try_rewording(chat) == ""
            assert not chat._dialect.drops_schema
