"""Takes the answer out of a text in which a server has left thoughts and control tokens.

Each family of models has its own tokens, but they are written alike and named alike. So a token
is recognised by its form, and its meaning by the words in it.
"""

import re
from dataclasses import dataclass
from enum import Enum, auto

_TOKEN = re.compile(
    r"""(?P<token>
        <\|channel\|>\s?final\b | <\|constrain\|>\w*  # gpt-oss
      | <[|｜][^<>\s]{1,60}> | <[^<>\s|]{1,60}\|>  # <|im_end|>; Gemma 4's <|channel>, <channel|>
      | </?[a-z][\w:▁-]{0,40}>  # <think>, <seed:think>, <end_of_turn>, </s>
      | ◁/?\w{1,40}▷  # Kimi
      | \[/?(?:think\w*|thoughts?|reasoning|inst|tool_\w+|(?:begin|end)[ _]final[ _]response)\]
    )(?P<role>(?:assistant|model|user|system)(?=[\n<]|\Z))?""",
    re.IGNORECASE | re.VERBOSE,
)
_HTML = re.compile(r"</?(?:[abipu]|br|em|strong|div|span|script|h\d|li|[ou]l)>", re.IGNORECASE)
_UNNAMED = {"<unused94>": "<think>", "<unused95>": "</think>"}
"""MedGemma's tokens."""
_CALL = re.compile("tool|function|parameter|python", re.IGNORECASE)
_WORDED_THOUGHTS = re.compile(
    r"\s*(?:analysis.*assistantfinal"  # gpt-oss, if the server has removed only the tokens
    r"|here is my thought process:.*?(?:here is my response:|\Z)"  # Granite
    r"|```(?:think|thought|reason)\w*.*?(?:```|\Z)"
    r"|[*#\s]{0,6}(?:thinking(?: process)?|thoughts?|reasoning)\**[:\n]"
    r".*?\n[*# ]{0,6}(?:final )?(?:answer|response)\**[:\n]\**"
    r"|thought\n)",  # Gemma 4, likewise
    re.IGNORECASE | re.DOTALL,
)


class _Meaning(Enum):
    THOUGHT = auto()
    ANSWER = auto()
    PART = auto()
    """Of the answer."""
    TURN = auto()
    UNKNOWN = auto()


_NAMES = {
    _Meaning.ANSWER: re.compile(r"(?:answer|response|solution|output|(?:channel )?final).*"),
    _Meaning.THOUGHT: re.compile(
        r".*(?:think|thought|reason|analysis|reflect|scratch|inner|channel).*"
    ),
    _Meaning.PART: re.compile("title|description|caption|sentence|summary|box|content|ref"),
    _Meaning.TURN: re.compile(
        r"|im|s|turn|text|utterance|role|return|eo[stm]|endoftext|user|system|observation|inst"
    ),
}
_OPENING, _CLOSING = {"begin", "start", "prefix"}, {"end", "stop", "suffix"}
_FILLING = {"of", "id", "token"}


@dataclass(frozen=True, slots=True)
class _Token:
    name: str
    meaning: _Meaning
    closes: bool
    start: int
    end: int


def extract_answer(text: str, *, keeps_calls: bool = False) -> str:
    """Return the answer alone; empty if the text has only thoughts.

    Args:
        text: the content of a completion.
        keeps_calls: the tokens around a call of a tool stay.
    """
    if worded := _WORDED_THOUGHTS.match(text):
        text = text[worded.end() :]
    tokens = [
        _read_token(each)
        for each in _TOKEN.finditer(text)
        if not (_HTML.fullmatch(each["token"]) or (keeps_calls and _CALL.search(each["token"])))
    ]
    starts, ends = [0, *(e.end for e in tokens)], [*(e.start for e in tokens), len(text)]
    first, *pieces = (text[start:end] for start, end in zip(starts, ends, strict=True))
    last_with_text = max((at for at, each in enumerate(pieces) if each.strip()), default=-1)
    reader = _AnswerReader(first.lstrip())
    for at, (token, piece) in enumerate(zip(tokens, pieces, strict=True)):
        reader.read(token, piece, is_before_text=at <= last_with_text)
    return reader.answer.strip()


def _read_token(found: re.Match[str]) -> _Token:
    token = found["token"].lower()
    token = _UNNAMED.get(token, token)
    words = re.findall("[a-z]+", token)
    name = " ".join(each for each in words if each not in _OPENING | _CLOSING | _FILLING)
    meaning = next((key for key, e in _NAMES.items() if e.fullmatch(name)), _Meaning.UNKNOWN)
    if "▁sentence" in token:  # DeepSeek's name for a turn
        meaning = _Meaning.TURN
    is_mirrored = token.endswith("|>") and not token.startswith("<|")
    closes = "/" in token or is_mirrored or not _CLOSING.isdisjoint(words)
    return _Token(name, meaning, closes, *found.span())


@dataclass(slots=True)
class _AnswerReader:
    """Reads tokens in their order, each with the text behind it."""

    answer: str
    _is_thinking: bool = False
    _is_over: bool = False
    _first_element: str = ""
    """The name of an unknown token before all text."""

    def read(self, token: _Token, text: str, *, is_before_text: bool) -> None:
        match token.meaning, token.closes:
            case _Meaning.THOUGHT, False:
                self._is_thinking = True
            case _Meaning.THOUGHT, True if self._is_thinking:
                self._is_thinking = False
            # A thought may end without a start, because that is a part of the server's template.
            case (_Meaning.THOUGHT, True) | (_Meaning.ANSWER, False):
                self.answer, self._is_thinking, self._is_over = "", False, False
            case ((_Meaning.ANSWER | _Meaning.TURN), _):  # a model may go on with invented turns
                self._is_thinking, self._is_over = False, bool(self.answer)
            case _Meaning.UNKNOWN, False if not self.answer:
                self._first_element = token.name
            # Whatever its name, an element before the answer is no part of it.
            case _Meaning.UNKNOWN, True if token.name == self._first_element and is_before_text:
                self.answer = self._first_element = ""
            case _Meaning.PART, True if token.name == "title":
                text = f"\n{text}"
        if not (self._is_thinking or self._is_over):
            self.answer += text if self.answer else text.lstrip()
