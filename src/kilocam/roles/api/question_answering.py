"""Sets up the question service: the built-in planner, and a language model if one is configured."""

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, tzinfo

from kilocam.core.settings import LlmSettings
from kilocam.events.ask import AnswerModel, AskService
from kilocam.llm import llm_endpoint

_log = logging.getLogger(__name__)
MAX_TURN_S = 30.0
"""Timeout for one answer of the model; a question as a whole gets less than a minute."""


@asynccontextmanager
async def question_service(settings: LlmSettings, zone: tzinfo = UTC) -> AsyncIterator[AskService]:
    """The question service for these settings; its connections are closed at the end."""
    if not settings.answers:
        yield AskService(zone=zone)
        return
    from kilocam.llm.client import LanguageModel  # loads an HTTP client

    endpoint = llm_endpoint(settings)
    _log.info("questions are sent to %s", endpoint.label)
    if endpoint.is_unencrypted:
        pictures = ", and pictures," if settings.looks else ""
        _log.warning(
            "questions, OCR text and transcripts%s are sent to %s unencrypted; use https",
            pictures, endpoint.label,
        )  # fmt: skip
    async with LanguageModel(endpoint, limit_s=MAX_TURN_S) as chat:
        model = AnswerModel(
            chat=chat,
            name=settings.model,
            most_tokens=settings.tokens_per_question,
            eye=chat,
            most_looks=settings.looks,
        )
        yield AskService(model, zone=zone)
