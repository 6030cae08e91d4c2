"""An OpenAI-compatible endpoint for a model that has no HTTP API, and answers with `inbox.py`.

Request N is the file `N.request`, and waits for `N.answer`. If Kilocam gives up, it is dropped.
Only a request about pictures stays: Kilocam waits just seconds for those. Its late answer is kept,
and is given at once when the same request comes again.
"""

import base64
import json
import select
import shutil
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import BytesIO
from pathlib import Path
from typing import Any

from bench.answers import inbox
from blake3 import blake3
from PIL import Image
from testlib.large_models import large_models_directory
from tokenizers import Tokenizer

from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

PICTURE_TOKENS = 765
"""What OpenAI's gpt-4o counts for a picture of four tiles."""
_MESSAGE_TOKENS = 4
"""For the role and the marks around a message."""
_POLL_S = 0.1
Json = dict[str, Any]


class Relay:
    """The requests of one run, in an empty folder."""

    def __init__(self, folder: Path) -> None:
        self.url = ""
        self.late: list[int] = []
        """The requests about pictures for which Kilocam did not wait."""
        self._folder = folder
        self._requests: list[Json] = []
        self._lock, self._ended = threading.Lock(), threading.Event()
        # SigLIP2 has the tokenizer of Gemma.
        words = large_models_directory() / DESCRIPTION_MODEL / "tokenizer.json"
        self._tokenizer = Tokenizer.from_file(str(words))
        self._tokenizer.no_padding()
        self._tokenizer.no_truncation()

    def complete(self, request: Json, is_given_up: Callable[[], bool]) -> Json | None:
        """The completion; None if nobody waits for it any more."""
        with self._lock:
            picture_count = self._store_pictures(request)
            number = self._register(request, is_reused=picture_count > 0)
        file = self._folder / f"{number}.answer"
        while not file.exists():
            if self._ended.wait(_POLL_S) or is_given_up():
                if picture_count:
                    self.late.append(number)
                else:
                    file.with_suffix(".dropped").touch()
                return None
        return self._completion(number, request, json.loads(file.read_text()), picture_count)

    def has_late_since(self, count: int) -> bool:
        """Whether `late` has grown; a closed connection is noticed only after a moment."""
        return not self._ended.wait(5 * _POLL_S) and len(self.late) > count

    def wait_for_late_answers(self) -> None:
        """Until all of `late` are answered."""
        for number in list(self.late):
            while not (self._folder / f"{number}.answer").exists():
                if self._ended.wait(_POLL_S):
                    return

    def end(self) -> None:
        """Release all who wait."""
        self._ended.set()
        (self._folder / "ended").touch()

    def _store_pictures(self, request: Json) -> int:
        """Replace each picture by a PNG file, which every viewer shows; returns their number."""
        contents = (message.get("content") for message in request["messages"])
        parts = [part for each in contents if isinstance(each, list) for part in each]
        pictures = [part for part in parts if "image_url" in part]
        for part in pictures:
            jpeg = base64.b64decode(part.pop("image_url")["url"].partition(",")[2])
            file = self._folder / f"{blake3(jpeg).hexdigest(5)}.png"
            if not file.exists():
                Image.open(BytesIO(jpeg)).save(file)
            part["file"] = str(file)
        return len(pictures)

    def _register(self, request: Json, *, is_reused: bool) -> int:
        """Returns the request's number."""
        messages, continues = request["messages"], None
        for number, earlier in enumerate(self._requests, 1):
            count = len(earlier["messages"])
            if is_reused and messages == earlier["messages"]:
                return number
            if messages[:count] == earlier["messages"] and _repeats_calls(messages[count:], number):
                # A text is shown again, because Kilocam may have changed it.
                known_count = count + bool(messages[count].get("tool_calls"))
                if continues is None or known_count >= continues[1]:
                    continues = number, known_count
        self._requests.append(request)
        number = len(self._requests)
        entry = {"body": request, "continues": continues}
        inbox.write_json(self._folder / f"{number}.request", entry)
        return number

    def _completion(self, number: int, request: Json, answer: Json, picture_count: int) -> Json:
        calls = [
            {"id": f"call_{number}_{position}", "type": "function", "function": each}
            for position, each in enumerate(answer["calls"])
        ]
        message: Json = {"role": "assistant", "content": answer["text"] or None}
        tokens, finish = self._encode(answer["text"]), "stop"
        if calls:
            message["tool_calls"], finish = calls, "tool_calls"
        elif len(tokens) > request["max_tokens"]:
            message["content"] = self._tokenizer.decode(tokens[: request["max_tokens"]])
            finish = "length"
        read = picture_count * PICTURE_TOKENS + sum(map(self._count, request["messages"]))
        read += len(self._encode(json.dumps(request.get("tools", ""), separators=(",", ":"))))
        written = self._count(message)
        return {
            "object": "chat.completion",
            "model": request["model"],
            "choices": [{"index": 0, "message": message, "finish_reason": finish}],
            "usage": {
                "prompt_tokens": read,
                "completion_tokens": written,
                "total_tokens": read + written,
            },
        }

    def _count(self, message: Json) -> int:
        content = message.get("content") or ""
        texts = [content] if isinstance(content, str) else [e.get("text", "") for e in content]
        texts += [" ".join(each["function"].values()) for each in message.get("tool_calls") or ()]
        return _MESSAGE_TOKENS + len(self._encode(" ".join(texts)))

    def _encode(self, text: str) -> list[int]:
        return self._tokenizer.encode(text, add_special_tokens=False).ids


def _repeats_calls(messages: list[Json], number: int) -> bool:
    """Whether they begin with the answer to this request; two conversations may begin alike."""
    if not messages or messages[0]["role"] != "assistant":
        return False
    return all(e["id"].startswith(f"call_{number}_") for e in messages[0].get("tool_calls") or ())


@contextmanager
def running_relay(folder: Path) -> Iterator[Relay]:
    """Serve on a free port of 127.0.0.1. The folder gets the command `inbox`."""
    folder.mkdir(parents=True, exist_ok=True)
    if any(folder.iterdir()):
        raise SystemExit(f"{folder} is not empty; choose a new folder for --relay")
    shutil.copy(inbox.__file__, folder / "inbox")
    relay = Relay(folder.resolve())

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if completion := relay.complete(request, self._is_closed):
                body = json.dumps(completion).encode()
                with suppress(ConnectionError):
                    self.send_response(200)
                    self.send_header("Content-Type", "application/json")
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

        def _is_closed(self) -> bool:
            """The client sends nothing after its request, except for the end."""
            return bool(select.select([self.connection], [], [], 0)[0])

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        relay.url = f"http://127.0.0.1:{server.server_port}/v1"
        threading.Thread(target=server.serve_forever).start()
        try:
            yield relay
        finally:
            relay.end()
            server.shutdown()
