"""Lets a language model reword a sentence, and checks the result against the user's words.

The model gets only the sentence: no events, so text from a camera cannot reach it, and no list of
cameras, from which a small model would copy. The grammar reads its answer like any other sentence.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from kilocam.ask.grammar.alerts import is_alert_request
from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.idioms import replace_idioms
from kilocam.ask.grammar.intents import named_intent
from kilocam.ask.grammar.remainder import QUOTED
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.ask.question_parser import EVENT_ID, parse_question
from kilocam.ask.reading.mentions import Mentions, find_mentions
from kilocam.ask.reading.unread_words import has_doubtful_subject
from kilocam.ask.reading.word_lists import TIME_WORDS
from kilocam.core.llm import TextPrompt
from kilocam.core.llm.rewording import KNOWN_QUESTION, REWORDING
from kilocam.events.errors import EventsError, InvalidEventRequest
from kilocam.events.search import lexicon
from kilocam.events.search.place_words import is_place
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS, word_set

_CHARACTERS_PER_TOKEN = 3
_SENTENCE = re.compile(r"(?:[^\W_]|[ ,?!'\"&-]|[.:/](?![^\W\d]|/)){3,200}")
"""No address or markup of a model reaches the user."""
_EXACT_INTENTS = frozenset(
    {Intent.COUNT, Intent.HOW_LONG, Intent.WHICH_CAMERA, Intent.COLOUR, Intent.FIRST, Intent.LAST}
)
_CONDITIONS = tuple(map(word_set, (
    "not no without except excluding exclude ignore ignoring skip minus apart besides nobody never "
    "nothing none neither lacking missing forgot other",
    "more fewer less than versus vs compare compared busier quieter against most least busiest",
    "after then followed following afterwards later next", "before earlier",
    "together both once same",
    "twice alone average always", "second third fourth longest shortest", "each every per",
)))  # fmt: skip
"""Each set has words for one condition. It may change its word, but neither come nor go."""
_AWAITS = re.compile(
    r"\b(?:me|us) (?:if|when\w*|once|in case)\b|^(?:if|once|whenever)\b|\b(?:alert|notif|future"
    r"|be told)"
)
_DESCRIBED = re.compile(r"\b(?:with|without|wearing|carrying|holding|in|into) (?:an?|the) (\w+)")


class TextModel(Protocol):
    """A model that answers a text with one sentence."""

    def name(self) -> str:
        """Empty while the model is not installed."""

    async def complete(self, prompt: TextPrompt, text: str) -> str:
        """Return the answer; raises `LlmError`."""


class UnusableRewording(EventsError):
    """The model's answer is rejected; the text never repeats its words."""


@dataclass(frozen=True, slots=True)
class RewordingModel:
    """A language model for questions."""

    chat: TextModel
    max_tokens: int | None = None
    """For one question at an endpoint. None: the built-in model, which costs nothing."""

    @property
    def translates(self) -> bool:
        """Whether it gets other languages than English, in which the built-in model invents."""
        return self.max_tokens is not None

    def estimate_tokens(self, text: str) -> int:
        """What a sentence costs at an endpoint."""
        length = len(text) + sum(len(each) for _, each in REWORDING.messages())
        tokens = length // _CHARACTERS_PER_TOKEN + REWORDING.max_tokens
        return 0 if self.max_tokens is None else tokens

    async def reword(self, text: str) -> str:
        """Ask for the sentence in plain English, in one request.

        Raises:
            UnusableRewording: the request is too long, or the answer is no sentence.
            LlmError: the model did not answer.
        """
        if (tokens := self.estimate_tokens(text)) > (self.max_tokens or 0):
            raise UnusableRewording(
                f"it would cost {tokens} tokens, more than llm.tokens_per_question"
            )
        answer = (await self.chat.complete(REWORDING, text)).strip()
        if not _SENTENCE.fullmatch(answer) or EVENT_ID.search(answer.lower()):
            raise UnusableRewording("its answer is no sentence")
        return answer


async def try_rewording(chat: TextModel) -> str:
    """Let a model reword a known question; return what is wrong with that, or an empty text.

    Raises:
        LlmError: the model did not answer.
    """
    try:
        sentence = await RewordingModel(chat).reword(KNOWN_QUESTION)
        plan = parse_question(sentence, cameras=("gate", "yard"), now_us=0)
    except UnusableRewording as error:
        return str(error)
    except InvalidEventRequest:
        return "its sentence for a known question cannot be read"
    is_right = (plan.intent, plan.labels, plan.cameras) == (Intent.COUNT, ("car",), ("gate",))
    return "" if is_right else "its sentence for a known question is wrong"


def check_support(
    plan: QuestionPlan,
    sentence: str,
    typed: Sequence[str],
    context: QuestionContext,
    untranslated: Sequence[str] = (),
) -> None:
    """Reject a model's sentence that adds to the user's words, or loses a part of the request.

    Args:
        plan: the plan of `sentence`.
        sentence: the model's.
        typed: in English, the user's request, of which all must stay; then the remarks.
        context: what the words refer to.
        untranslated: words of another language in `typed`; the model may describe them in English.

    Raises:
        UnusableRewording: with the first such part.
    """
    is_alert, request = plan.intent is Intent.ALERT, typed[0]
    new, own, *others = (
        find_mentions(each, context, is_alert=is_alert) for each in (sentence, *typed)
    )
    if untranslated:
        described = [each for each in plan.remainder if each in new.words and not is_place(each)]
        own = replace(own, words=[*(e for e in own.words if e not in untranslated), *described])
    for part in _added_parts(plan, new, [own, *others]):
        raise UnusableRewording(f"its sentence has {part} that the question does not name")
    for part in _lost_parts(new, own, others, is_alert=is_alert):
        raise UnusableRewording(f"its sentence lacks {part} of the question")
    asked = _asked_intent(own)
    is_past = re.match(r"(?:did|was|were|has|have|who|what|when did|how)\b", request.lower())
    if (
        (asked in _EXACT_INTENTS and asked != _asked_intent(new))
        or (is_past if is_alert else is_alert_request(request.lower()))
        or (_AWAITS.search(request.lower()) and not (is_alert or plan.from_us))
        or not (
            plan.labels
            or plan.is_recognised
            or plan.cameras
            or plan.from_us
            or is_alert
            or plan.intent is Intent.LOOK_NOW
        )
        or has_doubtful_subject(plan)
        or QUOTED.findall(request.lower()) != QUOTED.findall(sentence.lower())
        or not (new.labels or new.cameras or new.timing or _details(new))
    ):
        raise UnusableRewording("its sentence asks something else")


def _asked_intent(found: Mentions) -> Intent | None:
    return named_intent(replace_idioms(" ".join(found.words), is_question=True))


def _added_parts(plan: QuestionPlan, new: Mentions, typed: Sequence[Mentions]) -> Iterator[str]:
    words = {word for each in typed for word in each.words}
    if (new.cameras | new.zones).difference(*(each.cameras | each.zones for each in typed)):
        yield "a place"
    if _objects(new).difference(*(each.labels for each in typed)):
        yield "a class"
    if new.timing != () and not any(_has_same_time(new, each) for each in typed):
        yield "a time"
    if new.numbers.difference(*(each.numbers for each in typed)):
        yield "a number"
    described = {e for e in plan.remainder if e in new.words and not lexicon.kind_of(e)}
    if _stems((described - lexicon.LINKS) | _details(new)) - _stems(words):
        yield "a detail"
    if any(each.isdisjoint(words) and each.intersection(new.words) for each in _CONDITIONS[:1]):
        yield "a condition"


def _lost_parts(
    new: Mentions, own: Mentions, others: Sequence[Mentions], *, is_alert: bool
) -> Iterator[str]:
    if (own.cameras | own.zones) - new.cameras - new.zones:
        yield "a place"
    if _objects(own) - new.labels:
        yield "a class"
    has_lost_remark = new.timing == () and not is_alert and any(e.timing != () for e in others)
    if has_lost_remark or (own.timing != () and not _has_same_time(new, own)):
        yield "the time"
    if own.numbers - new.numbers or (own.time_words - new.time_words) & {*own.words}:
        yield "a number or a time"
    if not (own.cameras or own.labels or own.timing) and any(  # "…, is that true?"
        each.cameras - new.cameras or COLOURS.intersection(each.words) - {*new.words}
        for each in others
    ):
        yield "a part"
    described = {e for e in _DESCRIBED.findall(" ".join(own.words)) if not lexicon.kind_of(e)}
    if _stems(_details(own) | described - TIME_WORDS) - _stems(set(new.words)):
        yield "a detail"
    if any(each.intersection(own.words) and each.isdisjoint(new.words) for each in _CONDITIONS):
        yield "a condition"


def _has_same_time(new: Mentions, typed: Mentions) -> bool:
    """Of a time that the grammar cannot read, or of two, only the words can be compared."""
    has_words = (new.time_words, new.numbers) == (typed.time_words, typed.numbers)
    is_equal = new.timing is not None and new.timing == typed.timing
    return is_equal or (has_words and bool(new.time_words or new.numbers))


def _objects(found: Mentions) -> frozenset[str]:
    """In "the app says", nothing is said to a camera."""
    return found.labels - lexicon.TEXT_AND_AUDIO_CLASSES


def _details(found: Mentions) -> set[str]:
    return {
        word
        for word in found.words
        if word in COLOURS | SOUND_WORDS | lexicon.BRANDS
        or lexicon.is_thing(word)
        or is_place(word)
        or lexicon.singular(word) in lexicon.BODY_STYLES
        or (word in lexicon.VISIBLE_VERBS and word.endswith("ing"))
    }


def _stems(words: set[str]) -> set[str]:
    verbs = lexicon.VISIBLE_VERBS | lexicon.UNSEEN_VERBS
    plain = (verbs.get(each) or lexicon.singular(each) for each in words)
    return {re.sub(r"(?:ing|ed|e?s|e)$", "", each) for each in plain}
