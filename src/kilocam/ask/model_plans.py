"""Lets a language model fill in the plan of a sentence that the grammar refuses.

The model gets the sentence, the time and the names of the cameras. It gets no events, so text from
a camera cannot reach it, and none of its sentences reaches the user.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import Any, Protocol

from kilocam.ask.plan import Intent
from kilocam.ask.public_plan import Plan
from kilocam.core.names import NamedCamera
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.errors import EventsError
from kilocam.events.search.lexicon import CLASS_GROUPS, CYCLIST

_ANSWER_TOKENS = 300
_CHARACTERS_PER_TOKEN = 4
_MAX_CAMERAS = 200
_MAX_WORDS_LENGTH = 100
_FIELDS = frozenset({
    "intent", "classes", "cameras", "from", "to", "words", "hours", "min_seconds", "versus", "unit",
    "fewest",
})  # fmt: skip
_CLASSES = [each for each in (*CLASS_GROUPS, CYCLIST) if each != UNKNOWN]
"""A model would take "an unknown man" for the class of unknown things."""
_INSTRUCTIONS = f"""\
Turn a question about surveillance cameras into one JSON object. Write nothing else.
intent: "find", "any" (yes or no), "count", "most at once", "first", "last", "when", "how long", \
"which camera", "colour", "quote" (what was said or written), "summary", "busiest", "compare", \
"cameras" (their state), "coverage" (gaps in recording), "look now" (the state of a thing), \
"alert" (tell me when it happens), or "none" if these fields cannot express all of the question.
classes: of the subject only, from {json.dumps(_CLASSES)}.
cameras: ids of the cameras that it names.
from, to: its time, written like "now"; null if it names none, and for an alert.
words: what a picture must show beside the class, in English: ["red"], ["without", "a", "helmet"].
Only if needed: hours {{"start": "22:00", "end": "06:00"}}; min_seconds; for "busiest" unit \
("hour", "day", "camera") and fewest (true or false); \
for "compare" versus {{classes, cameras, from, to}}.
If the question continues "previous", keep what it does not change.
Example: {{"intent": "any", "classes": ["dog"], "cameras": [], "from": null, "to": null}}\
"""


class ChatModel(Protocol):
    """A model that answers a text."""

    async def complete(self, instructions: str, text: str, max_tokens: int) -> str:
        """Return the answer; raises `LlmError`."""
        ...


class UnusablePlan(EventsError):
    """The model gave no plan; the text never repeats its words."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanModel:
    """A language model for plans, with its limit for one question."""

    chat: ChatModel
    name: str
    max_tokens: int

    async def fill_plan(
        self, text: str, cameras: Sequence[NamedCamera], now: datetime, previous: Plan | None = None
    ) -> tuple[Plan, int]:
        """Ask for the plan of a sentence, in one request; return it and the estimated tokens.

        Raises:
            UnusablePlan: the request is too long, or the answer is no plan.
            LlmError: the model did not answer.
        """
        request: dict[str, object] = {
            "now": now.isoformat(timespec="seconds"),
            "weekday": f"{now:%A}",
            "cameras": {each.id: each.name or each.id for each in _likely_cameras(text, cameras)},
        }
        if previous is not None:
            before = previous.model_dump(mode="json", by_alias=True, exclude_defaults=True)
            before |= dict.fromkeys(previous.options, True)
            request["previous"] = {key: before[key] for key in before if key in _FIELDS}
        asked = json.dumps({**request, "question": text}, ensure_ascii=False)
        tokens = (len(_INSTRUCTIONS) + len(asked)) // _CHARACTERS_PER_TOKEN + _ANSWER_TOKENS
        if tokens > self.max_tokens:
            raise UnusablePlan(f"it would cost {tokens} tokens, more than llm.tokens_per_question")
        answer = await self.chat.complete(_INSTRUCTIONS, asked, _ANSWER_TOKENS)
        return parse_plan(answer, now.tzinfo or UTC), tokens


def parse_plan(answer: str, zone: tzinfo) -> Plan:
    """Read the JSON object in a model's answer; times without a zone are those of `zone`.

    Raises:
        UnusablePlan: there is none, or it has other fields or values than a plan.
    """
    try:
        fields = json.JSONDecoder().raw_decode(answer, answer.index("{"))[0]
        if fields.get("intent") == "none":
            raise UnusablePlan("no plan can express the question")
        if not _FIELDS.issuperset(fields):
            raise UnusablePlan("its plan has unknown fields")
        plan = Plan.model_validate(_tidy(fields, zone))
    except (ValueError, TypeError, RecursionError):
        raise UnusablePlan("its answer is no plan") from None
    words = "".join(plan.words)
    if len(words) > _MAX_WORDS_LENGTH or not all(c.isalnum() or c in " '-\"" for c in words):
        raise UnusablePlan("its words are no description")
    return plan


def _tidy(fields: dict[str, Any], zone: tzinfo) -> dict[str, Any]:  # Any: JSON
    """Accept what models commonly write: null for nothing, words as one text, local times."""
    tidy = {key: value for key, value in fields.items() if value not in (None, "", {})}
    if isinstance(tidy.get("words"), str):
        tidy["words"] = tidy["words"].split()
    if tidy.pop("fewest", False) is True:
        tidy["options"] = ["fewest"]
    if isinstance(tidy.get("versus"), dict):
        tidy["versus"] = _tidy(tidy["versus"], zone)
    for key in tidy.keys() & {"from", "to"}:
        moment = datetime.fromisoformat(tidy[key])
        tidy[key] = moment if moment.tzinfo else moment.replace(tzinfo=zone)
    return tidy


def _likely_cameras(text: str, cameras: Sequence[NamedCamera]) -> list[NamedCamera]:
    """Of a large fleet, return the cameras whose names share most words with the sentence."""
    words = set(text.casefold().replace("?", " ").split())

    def shared_count(camera: NamedCamera) -> int:
        name = f"{camera.id} {camera.name}".casefold()
        return sum(word in name for word in words)

    return sorted(cameras, key=shared_count, reverse=True)[:_MAX_CAMERAS]


async def try_model(chat: ChatModel) -> str:
    """Let a model fill in a known plan; return what is wrong with it, or an empty text.

    Raises:
        LlmError: the model did not answer.
    """
    model = PlanModel(chat=chat, name="", max_tokens=10_000)
    cameras = [NamedCamera(id="yard"), NamedCamera(id="gate")]
    try:
        plan, _ = await model.fill_plan("Tally the cars at the gate.", cameras, datetime.now(UTC))
    except UnusablePlan as error:
        return str(error)
    is_right = (plan.intent, plan.classes, plan.cameras) == (Intent.COUNT, ("car",), ("gate",))
    return "" if is_right else "its plan for a known question is wrong"
