"""Sets up the question service: the grammar, and a language model if one is configured."""

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.ask import AskService, PlanModel
from kilocam.ask.service import MODEL_TIMEOUT_S
from kilocam.core.settings import LlmSettings
from kilocam.core.settings.site import SiteSettings
from kilocam.llm import llm_endpoint

_log = logging.getLogger(__name__)


@asynccontextmanager
async def question_service(settings: LlmSettings, site: SiteSettings) -> AsyncIterator[AskService]:
    """The question service for these settings; its connections are closed at the end."""
    if not settings.answers:
        yield AskService(zone=site.zone, language=site.language)
        return
    from kilocam.llm.client import LanguageModel  # loads an HTTP client

    endpoint = llm_endpoint(settings)
    _log.info("questions are sent to %s", endpoint.label)
    if endpoint.is_unencrypted:
        sent = "questions and pictures" if settings.looks else "questions"
        _log.warning("%s are sent to %s unencrypted; use https", sent, endpoint.label)
    async with LanguageModel(endpoint, use="questions", patience_s=MODEL_TIMEOUT_S / 2) as chat:
        model = PlanModel(chat=chat, name=settings.model, max_tokens=settings.tokens_per_question)
        yield AskService(model, zone=site.zone, language=site.language)
