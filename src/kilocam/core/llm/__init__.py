"""Client for language models behind an OpenAI-compatible API.

Owns: the endpoint's address and key, requests with a picture, a text or tools, answers of limited
size, and the reasons why a request fails.
Never does: act on an answer; log an answer; send the key anywhere but to the endpoint.
Start reading at: `client.py`. Import it by its own name: it loads an HTTP client, which most users
of this package do not need.
"""

from kilocam.core.llm.endpoint import LlmEndpoint, llm_endpoint
from kilocam.core.llm.errors import LlmError, LlmFailure
from kilocam.core.llm.requests import PictureQuestion, TextPrompt

__all__ = ["LlmEndpoint", "LlmError", "LlmFailure", "PictureQuestion", "TextPrompt", "llm_endpoint"]
