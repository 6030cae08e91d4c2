"""Checks the files of languages, and prints what they lack as lines to fill in."""

import argparse
import ast
import json
import sys
from collections.abc import Mapping
from functools import cache
from pathlib import Path

import kilocam
from kilocam.ask.question_language import translate_question
from kilocam.cameras.ingest.camera_status import CameraState
from kilocam.core.errors import ConfigError
from kilocam.core.languages.dictionary import load_dictionary
from kilocam.core.languages.language_file import language_paths, load_language, report_broken_file
from kilocam.core.types.footage import GapCause
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events.search.lexicon import CLASS_GROUPS, CYCLIST
from kilocam.events.search.vocabulary import COLOURS

SOURCE = Path(kilocam.__file__).parent
_TEXT_ARGUMENTS = {"translate": slice(1), "translatable": slice(1), "translate_count": slice(1, 3)}
_TERMS = {
    "gap": [*GapCause, "not added yet"],
    "fault": FAULT_LABELS,
    "skipped": SkipReason,
    "state": CameraState,
}


@cache
def find_calls() -> list[tuple[str, str, ast.Call]]:
    """Each English text in the source, with its file and its call."""
    return [
        (text, str(path.relative_to(SOURCE)), node)
        for path in SOURCE.rglob("*.py")
        if "core.languages" in (source := path.read_text(encoding="utf-8"))
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name)
        for argument in node.args[_TEXT_ARGUMENTS.get(node.func.id, slice(0))]
        for text in _literals(argument, path)
    ]


def _literals(node: ast.expr, path: Path) -> list[str]:
    if isinstance(node, ast.JoinedStr | ast.BinOp):
        raise ConfigError(f"{path}:{node.lineno}: translate a literal text with names in braces")
    if isinstance(node, ast.IfExp):
        return _literals(node.body, path) + _literals(node.orelse, path)
    return [node.value] if isinstance(node, ast.Constant) and isinstance(node.value, str) else []


@cache
def find_texts() -> Mapping[str, str]:
    """The English texts, each with a file that has it."""
    found: dict[str, str] = {}
    for text, file, _ in sorted(find_calls(), key=lambda each: (each[1], each[2].lineno)):
        found.setdefault(text, file)
    return found


def list_problems(path: Path) -> list[str]:
    """Return lines of TOML for what a file lacks, and comments for texts that nothing uses."""
    file = load_language(path)
    with report_broken_file(path):
        load_dictionary(path).compile_rules()
    terms = {subject: set(map(str, codes)) for subject, codes in _TERMS.items()}
    for other in language_paths().values():
        for subject, codes in load_language(other).terms.items():
            terms.setdefault(subject, set()).update(codes)
    tables = [
        ("nouns", [*CLASS_GROUPS, *SIGNAL_LABELS, CYCLIST, "event"], file.nouns, '["", "", ""]'),
        ("colours", sorted(COLOURS), file.colours, '["", ""]'),
        *((f"terms.{name}", sorted(terms[name]), file.terms.get(name, {}), '""') for name in terms),
        ("texts", find_texts(), file.texts, '""'),
    ]
    lines = []
    for name, wanted, present, blank in tables:
        if missing := [key for key in wanted if not any(present.get(key, ""))]:
            lines += [f"[{name}]", *(f"{json.dumps(key)} = {blank}" for key in missing)]
    return lines + [f"# not used: {key!r}" for key in file.texts if key not in find_texts()]


def main() -> int:
    paths = language_paths()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("code", choices=sorted(paths))
    parser.add_argument("question", nargs="?", help="show how this question is translated instead")
    given = parser.parse_args()
    try:
        if given.question:
            print(translate_question(given.question, (), given.code))
            return 0
        problems = list_problems(paths[given.code])
    except ConfigError as error:
        problems = [str(error)]
    print("\n".join(problems) or f"{given.code}.toml is complete.")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
