"""Settings, commands, paths and rules of docs/tutorial.md and docs/how-to are those of the code."""

import json
import re
import shlex
from contextlib import suppress
from pathlib import Path

import click
import pytest

from kilocam.cli.main import cli
from kilocam.cli.settings_check import check_settings
from kilocam.core.settings import load_settings
from kilocam.core.types.camera_rules import parse_rule

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "docs/tutorial.md", *sorted((ROOT / "docs/how-to").glob("*.md"))]
SURFACE = json.loads((ROOT / "tests/released/surface.json").read_text())
HTTP = {
    re.compile(re.sub(r"\{\w+\}", "[^/]+", each)): said for each, said in SURFACE["http"].items()
}
every_page = pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)


def blocks(page: Path, language: str) -> list[str]:
    parts = re.split(r"^ *```(.*)\n", page.read_text(), flags=re.MULTILINE)
    # Text, language, code, the end's empty language, text, ...
    return [code for given, code in zip(parts[1::4], parts[2::4], strict=True) if given == language]


def parameters(request: str) -> set[str]:
    """Names that a request may send, by its method and path."""
    found = [said for form, said in HTTP.items() if form.fullmatch(request)]
    assert found, request
    return {re.split(r"[ .]", name)[-1] for said in found for name in said["sent"]}


@every_page
def test_settings_are_taken(page: Path, tmp_path: Path) -> None:
    for number, text in enumerate(blocks(page, "toml")):
        file = tmp_path / f"{number}.toml"
        file.write_text(text.replace("rtsp://…", "rtsp://camera/").replace("…", "x"))
        check_settings(load_settings(file))


def parse(words: list[str]) -> None:
    """Read a command line as `kilocam` does, and do nothing."""
    command: click.Command = cli
    context = click.Context(cli)
    while isinstance(command, click.Group) and words:
        found = command.get_command(context, words[0])
        assert found is not None, words
        command, words = found, words[1:]
    command.make_context("kilocam", words)


@every_page
def test_commands_are_understood(page: Path) -> None:
    lines = "\n".join(blocks(page, "")).splitlines()
    typed = [re.search(r"(?:^ *|bin/)kilocam (.+)|^\./start (.+)", line) for line in lines]
    for line in filter(None, typed):
        parse(shlex.split(line[1] or line[2], comments=True))
    for inline in re.findall(r"`(?:\./start|kilocam) ([a-z][^`…]*)`", page.read_text()):
        with suppress(click.MissingParameter):  # a sentence need not name all of them
            parse(shlex.split(inline))


@every_page
def test_requests_exist(page: Path) -> None:
    text = page.read_text()
    for request, query in re.findall(
        r"`((?:GET|POST|PUT|PATCH|DELETE) /[^`?\s]*)(?:\?([^`]*))?`", text
    ):
        names = {each.partition("=")[0] for each in query.split("&") if each}
        assert names <= parameters(request), request
    for example in blocks(page, "sh"):
        words = shlex.split(example)
        method = words[words.index("-X") + 1] if "-X" in words else "POST"
        path = next(word for word in words if word.startswith("$SERVER")).removeprefix("$SERVER")
        assert json.loads(words[words.index("-d") + 1]).keys() <= parameters(f"{method} {path}")


@every_page
def test_rules_are_taken(page: Path) -> None:
    text = page.read_text()
    for found in re.finditer(r'\{"kind": ', text):
        rule, _ = json.JSONDecoder().raw_decode(text, found.start())
        parse_rule("example", rule)
