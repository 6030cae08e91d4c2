"""Finds a server that drops pictures without a word, as Ollama can. Its model then guesses."""

from io import BytesIO

from kilocam.core.llm.client import LanguageModel

_SIDE = 224
_KNOWN = {"Is this picture red?": True, "Is there a dog in this picture?": False}
_EVEN = 0.5


async def sees_pictures(model: LanguageModel) -> bool:
    """Ask about a red picture; raises `LlmError`."""
    from PIL import Image  # few servers ever get this check

    Image.new("RGB", (_SIDE, _SIDE), "red").save(file := BytesIO(), "JPEG")
    for question, is_true in _KNOWN.items():
        yes = await model.ask_yes_no(file.getvalue(), f"{question} Answer yes or no.")
        if yes is None or (yes > _EVEN) is not is_true:
            return False
    return True
