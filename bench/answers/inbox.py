#!/usr/bin/env python3
"""Shows the requests that wait for a language model, and takes their answers.

    inbox next          waits for requests, and prints them
    inbox next --full   also repeats the instructions, tools and messages that were shown before
    inbox reply         reads answers from standard input, and then does the same as `next`

An answer begins with @ and its request's number. Text follows, or one line for each call of a tool:

    @7
    call NAME {"argument": "value"}
    @8
    Any text, also of several lines.

Each conversation stands alone: use nothing that another one has shown.
"""

import difflib
import json
import re
import sys
import time
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).resolve().parent
"""The relay copies this file to its requests, so it needs only the standard library."""
_WAIT_S, _GATHER_S, _POLL_S = 500, 1.5, 0.1


def write_json(path: Path, value: object) -> None:
    """A reader never sees a part of the file."""
    unfinished = path.with_name(f"{path.name}.new")
    unfinished.write_text(json.dumps(value, ensure_ascii=False))
    unfinished.replace(path)


def waiting_numbers() -> list[int]:
    """The requests without an answer that are still wanted."""
    done = {each.stem for ending in ("answer", "dropped") for each in FOLDER.glob(f"*.{ending}")}
    return sorted(int(each.stem) for each in FOLDER.glob("*.request") if each.stem not in done)


def print_next(*, is_full: bool = False) -> None:
    """Wait for requests, and a moment longer for those of other conversations."""
    deadline_s = time.monotonic() + _WAIT_S
    while not waiting_numbers() and not (FOLDER / "ended").exists():
        if time.monotonic() > deadline_s:
            print("No request yet. Run `next` again.")
            return
        time.sleep(_POLL_S)
    time.sleep(_GATHER_S)
    if (FOLDER / "ended").exists():
        print("The run has ended.")
        return
    memory = FOLDER / "shown.json"
    shown = {"system": [], "tools": []}
    if memory.exists() and not is_full:
        shown = json.loads(memory.read_text())
    if not (numbers := waiting_numbers()):
        print("A request was given up. Run `next` again.")
    for number in numbers:
        entry = json.loads((FOLDER / f"{number}.request").read_text())
        _print_request(number, entry["body"], None if is_full else entry["continues"], shown)
    write_json(memory, shown)


def _print_request(
    number: int, body: dict[str, Any], continues: list[int] | None, shown: dict[str, list[str]]
) -> None:
    earlier, known_count = continues or (0, 0)
    notes = [f"continues @{earlier}"] if earlier else ["new conversation"]
    notes.append(f"at most {body.get('max_tokens')} tokens")
    notes += [
        f"{key} {_compact(body[key])}" for key in ("tool_choice", "response_format") if key in body
    ]
    print(f"\n=== @{number}: {', '.join(notes)}")
    tools = "\n".join(_compact(each["function"]) for each in body.get("tools", ()))
    print(_abridge("tools", tools, shown["tools"]) if tools else "tools: none")
    for message in body["messages"][known_count:]:
        text = _text(message)
        if message["role"] == "system":
            print(_abridge("system", text, shown["system"]))
        else:
            print(f"{message['role']}: {text}")


def _abridge(name: str, text: str, shown: list[str]) -> str:
    """A text in full, or its number, or the lines in which it differs from an earlier one."""
    if text in shown:
        return f"{name} {shown.index(text) + 1}, as before"
    forms = [f":\n{text}"]
    for number, other in enumerate(shown, 1):
        lines = list(difflib.unified_diff(other.splitlines(), text.splitlines(), n=0))[2:]
        changes = "\n".join(line for line in lines if not line.startswith("@@"))
        forms.append(f", as {number} except for these lines:\n{changes}")
    shown.append(text)
    return f"{name} {len(shown)}{min(forms, key=len)}"


def _text(message: dict[str, Any]) -> str:
    content = message.get("content") or []
    parts = [{"text": content}] if isinstance(content, str) else content
    calls = [each["function"] for each in message.get("tool_calls") or ()]
    return "\n".join(
        [
            *(each["text"] if "text" in each else f"[picture {each['file']}]" for each in parts),
            *(f"call {each['name']} {each['arguments']}" for each in calls),
        ]
    )


def _compact(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def store_answers(given: str) -> None:
    """An answer with a mistake is left out, so its request is shown again."""
    _, *parts = re.split(r"^@(\d+)[ \t]*$", given, flags=re.MULTILINE)
    if not parts:
        print("No answer was found: begin each with a line such as @7.")
    for number, answer in zip(parts[::2], parts[1::2], strict=True):
        if int(number) not in waiting_numbers():
            print(f"@{number} waits no longer.")
            continue
        text, *rest = re.split(r"^call +([\w-]+)", answer, flags=re.MULTILINE)
        try:
            calls = [
                {"name": name, "arguments": _compact(json.loads(arguments.strip() or "{}"))}
                for name, arguments in zip(rest[::2], rest[1::2], strict=True)
            ]
        except ValueError as error:
            print(f"@{number} was not sent: its arguments are no JSON ({error}).")
        else:
            write_json(FOLDER / f"{number}.answer", {"text": text.strip(), "calls": calls})


def main() -> None:
    """Run the command."""
    match sys.argv[1:]:
        case ["next"]:
            print_next()
        case ["next", "--full"]:
            print_next(is_full=True)
        case ["reply"]:
            store_answers(sys.stdin.read())
            print_next()
        case _:
            print(__doc__)


if __name__ == "__main__":
    main()
