"""Runs SmolLM2 on a prompt and a text. Runs in a worker process.

A step takes as long as reading all weights from memory, even for several tokens. So each step also
tests a guess: that the answer goes on as the text does (prompt lookup decoding).

Reading the prompt takes half a minute. Its keys and values are therefore kept in a file beside the
model. Nothing of a user's text gets there, or is used for the next text.
"""

import os
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Self

import numpy as np
import tokenizers

from kilocam.analysis.enrichments.language.types import (
    HEAD_COUNT,
    HEAD_WIDTH,
    LAYER_COUNT,
    MAX_POSITIONS,
    LanguageTask,
)
from kilocam.analysis.models.manifest import Model, load_model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core.llm import TextPrompt
from kilocam.events.kinds.model_states import LANGUAGE_MODEL

PROMPT_FILE = "prompt.npz"
_TOKENS_AT_ONCE = 96
_GUESSED_TOKENS = 5
_STEP_COST = 10
"""However few tokens a step has, it takes as long as so many in a large one."""
_MAX_COST = 130
"""Of one text, in tokens; it keeps a question below 5 CPU seconds."""
# The makers' chat template.
_START, _END = "<|im_start|>", "<|im_end|>"


class LanguageEngine:
    """The loaded network and the tokenizer. Not thread-safe."""

    def __init__(self, model: Model) -> None:
        folder = model.path(model.manifest.name)
        self._tokenizer = tokenizers.Tokenizer.from_file(str(folder / "tokenizer.json"))
        self._special_ids = frozenset(self._tokenizer.get_added_tokens_decoder())
        self._network = OnnxSession(model)
        self._file = folder / PROMPT_FILE
        self._memory = np.zeros(
            (2 * LAYER_COUNT, 1, HEAD_COUNT, MAX_POSITIONS, HEAD_WIDTH), np.float32
        )
        self._prompt_ids: list[int] = []

    @classmethod
    def load(cls, directory: Path) -> Self:
        """Hashing the weights takes longer than loading them, so only changed ones are hashed."""
        checked_ns = 0
        with suppress(OSError):  # whoever wrote this file had checked them
            checked_ns = (directory / LANGUAGE_MODEL / PROMPT_FILE).stat().st_mtime_ns
        return cls(load_model(LANGUAGE_MODEL, directory, checked_ns=checked_ns))

    def complete(self, task: LanguageTask) -> str:
        """The most likely answer, up to the end of its first line or question."""
        start = self.read_prompt(task.prompt)
        source = [*self._encode_text(f" {task.text.rstrip('?.! ')}"), *self._encode(_END)]
        examples = [self._encode(each) for _, each in task.prompt.examples]
        ids = [*self._encode_text(task.text), *self._encode(f"{_END}\n{_START}assistant\n")]
        answer, cost = list[int](), 0
        while True:
            guess = guess_tokens(answer, source, examples)
            cost += max(_STEP_COST, len(ids) + len(guess))
            if cost > _MAX_COST or start + len(ids) + len(guess) > MAX_POSITIONS:
                return ""
            chosen = self._advance(start, [*ids, *guess], len(guess) + 1)
            right_count = next((n for n, e in enumerate(guess) if e != chosen[n]), len(guess))
            for token in chosen[: right_count + 1]:
                if token in self._special_ids or {"\n", "?"} & {*self._tokenizer.decode([token])}:
                    return str(self._tokenizer.decode(answer)).strip()
                answer.append(token)
            start, ids = start + len(ids) + right_count, answer[-1:]

    def read_prompt(self, prompt: TextPrompt) -> int:
        """Have the keys and values of a prompt in memory; returns the number of its tokens."""
        turns = "".join(f"{_START}{role}\n{text}{_END}\n" for role, text in prompt.messages())
        ids = self._encode(f"{turns}{_START}user\n")
        if ids != self._prompt_ids and not self._load_memory(ids):
            for start in range(0, len(ids), _TOKENS_AT_ONCE):
                self._advance(start, ids[start : start + _TOKENS_AT_ONCE], 1)
            self._save_memory(ids)
        self._prompt_ids = ids
        return len(ids)

    def _advance(self, start: int, ids: Sequence[int], count: int) -> list[int]:
        """Read tokens from a position on; returns the best successors of the last `count`."""
        length = start + len(ids)
        scores = self._network.run_in_place(
            {
                "ids": np.array([ids], np.int64),
                "wanted": np.arange(-count, 0, dtype=np.int64),
                "last": np.array([length - 1], np.int32),
                "length": np.array(length, np.int32),
            },
            {(f"past{n}", f"present{n}"): each for n, each in enumerate(self._memory)},
        )
        return [int(each) for each in scores[0].argmax(axis=-1)]

    def _load_memory(self, ids: Sequence[int]) -> bool:
        """The checksums of the ZIP format show a damaged file."""
        with (
            suppress(OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile),
            np.load(self._file) as stored,
        ):
            if stored["ids"].tolist() == ids:
                for number, each in enumerate(self._memory):
                    each[:, :, : len(ids)] = stored[str(number)]
                return True
        return False

    def _save_memory(self, ids: Sequence[int]) -> None:
        """In a read-only folder, each new worker reads the prompt again."""
        used = self._memory[:, :, :, : len(ids)]
        for each in used:  # so that answers do not depend on whether the file was there
            each[:] = each.astype(np.float16)
        unfinished = self._file.with_suffix(f".{os.getpid()}")
        with suppress(OSError):
            try:
                with zipfile.ZipFile(unfinished, "w") as archive:
                    for name, each in (("ids", np.array(ids)), *enumerate(used)):
                        with archive.open(f"{name}.npy", "w") as file:
                            np.save(file, each if name == "ids" else each.astype(np.float16))
                unfinished.replace(self._file)
            finally:
                unfinished.unlink(missing_ok=True)

    def _encode_text(self, text: str) -> list[int]:
        """A user's text cannot end its turn."""
        valid = text.encode(errors="replace").decode()  # JSON can hold half a surrogate pair
        return [each for each in self._encode(valid) if each not in self._special_ids]

    def _encode(self, text: str) -> list[int]:
        return list(self._tokenizer.encode(text, add_special_tokens=False).ids)


def guess_tokens(answer: list[int], source: list[int], examples: Sequence[list[int]]) -> list[int]:
    """How an answer may go on: as the text does after the same words, or as an example begins."""
    if not answer:
        return []
    at = 0
    for token in answer:  # follow the text, which the answer copies in its order
        if token in source[at:] and (not at or token in source[at : at + _GUESSED_TOKENS]):
            at = source.index(token, at) + 1
    if answer[-1] in source and (not at or source[at - 1] != answer[-1]):
        at = source.index(answer[-1], at if answer[-1] in source[at:] else 0) + 1
    begun = [each[len(answer) :] for each in examples if each[: len(answer)] == answer]
    if begun and answer[-1] not in source and len(answer) < _GUESSED_TOKENS:
        return begun[0][:_GUESSED_TOKENS]
    return source[at : at + _GUESSED_TOKENS]
