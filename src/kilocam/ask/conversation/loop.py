"""Lets a model call tools until it answers, within limits of turns, tokens and time."""

import asyncio
import json
from contextlib import suppress
from dataclasses import dataclass

from kilocam.ask.caller_data import ToolRefused, TooManyCalls
from kilocam.ask.conversation.check import CheckedAnswer, check_answer
from kilocam.ask.conversation.prompt import INSTRUCTIONS, LAST_TURN, ask_for_repair
from kilocam.ask.tools import TOOLS, Toolbox
from kilocam.ask.types import Question, Step
from kilocam.core.llm import LlmError
from kilocam.core.llm.chat import ChatAnswer, ChatModel, Message, text_message, tool_message

MAX_TURNS_WITH_CALLS, MAX_CALLS_AT_ONCE = 6, 6
_ANSWER_TOKENS = 700
_CHARACTERS_PER_TOKEN = 3
_TOOLS_LENGTH = sum(len(json.dumps([e.name, e.description, e.parameters])) for e in TOOLS)


@dataclass(frozen=True, slots=True)
class ConnectedModel:
    """A model at an endpoint, and what one question may send it."""

    chat: ChatModel
    max_tokens: int
    limit_s: float
    sends_names: bool = True


class Conversation:
    """One question to a model.

    Attributes:
        error: why the model gave no answer, if it has failed or was too slow.
    """

    def __init__(
        self,
        model: ConnectedModel,
        toolbox: Toolbox,
        question: Question,
        *,
        has_masks: bool = False,
    ) -> None:
        self._has_masks = has_masks
        self._model, self._toolbox, self._question = model, toolbox, question
        self._finder = toolbox.finder
        self._aliases = self._finder.aliases
        self._messages: list[Message] = []
        self._next_tokens = _TOOLS_LENGTH // _CHARACTERS_PER_TOKEN
        """An estimate of the next request."""
        self._calls: set[str] = set()
        self.error: LlmError | TimeoutError | None = None

    async def run(self) -> CheckedAnswer | None:
        """Return the checked answer, if there is one. The toolbox has the results."""
        try:
            async with asyncio.timeout(self._model.limit_s):
                await self._begin()
                return await self._converse()
        except TooManyCalls:
            self._report("it needs more reads than a question may have")
        except (LlmError, TimeoutError) as error:
            self.error = error
            cause = error.trouble if isinstance(error, LlmError) else "it took too long"
            self._report(f"no answer from the model ({cause})")
        return None

    async def _begin(self) -> None:
        """Earlier answers come from the client. Their events are read again, as the caller."""
        question, toolbox = self._question, self._toolbox
        self._say("system", f"{INSTRUCTIONS}\n{toolbox.describe_cameras()}", is_own=True)
        lines = [toolbox.describe_time()]
        for turn in question.history:
            lines.append(f"Earlier question: {turn.question or 'the same with other filters'}")
            # An answer may have any plate, and one of the grammar all that an operator sees.
            if self._aliases is None and (turn.used_tools or not self._has_masks):
                lines.append(f"Its answer: {json.dumps(turn.answer, ensure_ascii=False)}")
        ids = next((each.event_ids for each in question.history[::-1] if each.event_ids), ())
        if question.previous and not question.history:
            plan = question.previous.model_dump_json(by_alias=True, exclude_defaults=True)
            lines.append(f"The question before had this plan: {plan[:1000]}")
            ids = (question.previous.cited,) if question.previous.cited else ()
        events = []
        for id_ in ids:
            with suppress(ToolRefused):
                events.append(await self._finder.data.event(str(id_)))
        if events:
            lines += ["Events of the last answer:", *toolbox.evidence.list_events(events)]
        self._say("user", "\n".join([*lines, f"Question: {question.text}"]))

    async def _converse(self) -> CheckedAnswer | None:
        turns_left, may_repair, was_wrong = MAX_TURNS_WITH_CALLS, True, False
        while answer := await self._ask():
            if answer.calls:
                if not turns_left:
                    self._report("the model has made too many calls")
                    return None
                turns_left = turns_left - 1 if self._has_tokens_for(3) else 0
                is_wrong = not await self._run_calls(answer, is_last=not turns_left)
                if is_wrong and was_wrong:
                    self._report("the model has repeated a wrong call")
                    return None
                was_wrong = is_wrong
                continue
            text = self._aliases.reveal(answer.text) if self._aliases else answer.text
            checked = check_answer(text, self._toolbox.evidence, self._question.text)
            uncited = [f"{each[:80]!r} cites no handle" for each in checked.uncited]
            can_repair = may_repair and self._has_tokens_for(1)
            if not (checked.faults or (uncited and can_repair)):
                return checked if checked.statements or checked.denials else None
            self._report("the model's answer has failed the check")
            if not can_repair:
                return None
            may_repair = False
            has_facts = bool(self._toolbox.evidence.facts)
            self._say("user", ask_for_repair([*checked.faults, *uncited], has_facts=has_facts))
        return None

    async def _ask(self) -> ChatAnswer | None:
        if not self._has_tokens_for(1):
            self._report("llm.tokens_per_question allows no further request")
            return None
        self._report(f"asking {self._model.chat.name()}")
        answer = await self._model.chat.chat(self._messages, TOOLS, _ANSWER_TOKENS)
        self._messages.append(answer.message)
        self._finder.spent_tokens += answer.token_count
        self._next_tokens = answer.token_count
        return answer

    async def _run_calls(self, answer: ChatAnswer, *, is_last: bool) -> bool:
        """Answer each call, as servers demand; return whether one was right."""
        count, reserved = len(self._toolbox.results), 2 * self._next_tokens
        self._finder.spent_tokens += reserved  # pictures must leave room for the answer
        for at, call in enumerate(answer.calls):
            given, key = call.arguments, json.dumps([call.name, call.arguments], sort_keys=True)
            if at >= MAX_CALLS_AT_ONCE:
                text = f"Error: at most {MAX_CALLS_AT_ONCE} calls at once"
            elif key in self._calls:
                text = "Error: you have made this call before"
            else:
                self._calls.add(key)
                given = self._aliases.reveal_arguments(given) if self._aliases and given else given
                text = (await self._toolbox.call(call.name, given)).text
            if is_last and call is answer.calls[-1]:
                text += f"\n{LAST_TURN}"
            self._messages.append(tool_message(call, self._prepare(text)))
        self._finder.spent_tokens -= reserved
        return len(self._toolbox.results) > count

    def _say(self, role: str, text: str, *, is_own: bool = False) -> None:
        self._messages.append(text_message(role, self._prepare(text, is_own=is_own)))

    def _prepare(self, text: str, *, is_own: bool = False) -> str:
        """Count a text for the model, and hide its names."""
        self._next_tokens += len(text.encode(errors="replace")) // _CHARACTERS_PER_TOKEN
        if self._aliases is None or is_own:
            return text
        self._aliases.add_plates(self._toolbox.evidence.events.values())
        return self._aliases.hide(text)

    def _has_tokens_for(self, requests: int) -> bool:
        needed = requests * self._next_tokens + _ANSWER_TOKENS
        return self._finder.spent_tokens + needed <= self._model.max_tokens

    def _report(self, text: str) -> None:
        self._finder.report_step(Step(action="model", result=text))
