"""Prints the test files that the changes since a commit can affect; `./test --changed` runs them.

A test depends on the modules that it imports, directly or through others. It also depends on the
modules that declare an HTTP path which it names. Wiring imports everything, so a change does not
spread through it. Almost every module reaches the API at last, so a slow test is chosen only if it
uses the changed part, or a module that imports the changed code directly.
"""

import argparse
import re
import subprocess
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath

from tools.import_levels import part_of

_WIRING = re.compile(
    r"src/kilocam/(run/roles/(\w+/main|api/\w+)|api/app|cli/main|run/installation/installation)\.py"
)
_WHOLE_PRODUCT = ("tests/acceptance/", "tests/chaos/", "tests/released/")
_SLOW = ("tests/integration/", *_WHOLE_PRODUCT)
_AFFECTS_ALL = re.compile(r"pyproject\.toml|hatch_build\.py|test|requirements/.*|.*/migrations/.*")
_PAGE = "src/kilocam/api/web/page/"
_IMPORT = re.compile(
    r"^ *(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))"
    r"|\"((?:kilocam|bench|testlib)(?:\.\w+)+)\"",
    re.MULTILINE,
)
_HTTP_PATH = re.compile(r"/v1/[\w.-]+(?:/[^/\s\"'?]+/[a-z][\w.-]*)?")


def module_name(file: str) -> str:
    return file.removeprefix("src/").removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def _part(file: str) -> str:
    """The part of the import rules that has a file; outside the source, its first folders."""
    return part_of(module_name(file)) or "/".join(PurePosixPath(file).parent.parts[:3])


def _is_test(file: str) -> bool:
    return file.startswith("tests/") and PurePosixPath(file).match("test_*.py")


def _has_logic(file: str) -> bool:
    return not (_WIRING.fullmatch(file) or file.endswith("/__init__.py"))


def _imports(text: str) -> Iterator[tuple[str, str]]:
    """Module and name of each import; a module's name in a string counts, as in `python -m`."""
    for source, names, whole, named in _IMPORT.findall(text):
        if source:
            yield from ((source, name) for name in re.findall(r"\w+", re.sub("#.*", "", names)))
        else:
            yield whole or named, ""


def _http_paths(text: str) -> set[str]:
    """Paths without their ids: `/v1/cameras/gate/footage` is `/v1/cameras/*/footage`."""
    return {re.sub(r"^(/v1/[^/]+)/[^/]+", r"\1/*", path) for path in _HTTP_PATH.findall(text)}


class Dependencies:
    """Which Python files use which; `texts` has the content of each."""

    def __init__(self, texts: Mapping[str, str]) -> None:
        self._texts = texts
        self._files = {module_name(file): file for file in texts}
        self._imports = {file: list(_imports(text)) for file, text in texts.items()}
        self._users: dict[str, set[str]] = defaultdict(set)
        declared_in = defaultdict(set)
        for file in (each for each in texts if each.startswith("src/kilocam/api/")):
            for path in _http_paths(" ".join(re.findall(r'"/v1/[^"]*"', texts[file]))):
                declared_in[path].add(file)
        for file, imports in self._imports.items():
            used = {each for module, name in imports for each in self._resolve(module, name)}
            if _is_test(file):
                used.update(*(declared_in[path] for path in _http_paths(texts[file])))
            for each in used:
                self._users[each].add(file)

    def _resolve(self, module: str, name: str) -> Iterator[str]:
        """The file that defines a name, and the packages that only pass it on."""
        if file := self._files.get(f"{module}.{name}") or self._files.get(module):
            yield file
            if file.endswith("__init__.py") and module_name(file) == module:
                for source, passed in self._imports[file]:
                    if source != module and name in {passed, ""}:
                        yield from self._resolve(source, passed)

    def find_tests(self, changed: Iterable[str]) -> set[str]:
        """The test files that the changed files can affect."""
        starts = {each for file in changed for each in self._readers(file)}
        parts = set(map(_part, starts))
        near = self._spread(starts, lambda file: _part(file) in parts)
        found = near | self._spread(
            set(filter(_has_logic, near)), lambda file: not file.startswith("src/")
        )
        found |= {each for each in self._spread(starts, bool) if not each.startswith(_SLOW)}
        folders = [file.removesuffix("conftest.py") for file in found if "/conftest.py" in file]
        if any(
            file.startswith("src/kilocam/run/roles/") or _WIRING.fullmatch(file) for file in starts
        ):
            folders += _WHOLE_PRODUCT
        found.update(file for file in self._texts if file.startswith(tuple(folders)))
        return set(filter(_is_test, found))

    def _spread(self, starts: set[str], passes_on: Callable[[str], bool]) -> set[str]:
        """These files and their users, and the users of each that passes a change on."""
        found, waiting = set(starts), list(starts)
        while waiting:
            for user in self._users[waiting.pop()] - found:
                found.add(user)
                if _has_logic(user) and passes_on(user):
                    waiting.append(user)
        return found

    def _readers(self, file: str) -> list[str]:
        """The Python files that stand for a file, which may be deleted or of another kind."""
        path = PurePosixPath(file)
        if file in self._texts:
            return [file]
        if _AFFECTS_ALL.fullmatch(file):
            return list(self._texts)
        if path.suffix == ".py":
            return self._containing(module_name(file))
        if file.startswith(_PAGE):
            return self._containing("playwright", "web/page", "tests.acceptance.page")
        if path.suffix == ".md":
            return [each for each in self._containing('.md"') if not each.startswith("src/")]
        if not file.startswith(("src/", "tests/", "testlib/", "bench/")):
            return self._containing(f'"{path.parts[0]}', path.name)
        for folder in path.parents:  # SQL, C and data belong to the modules beside them
            if beside := [each for each in self._texts if PurePosixPath(each).parent == folder]:
                return beside + self._containing(path.name)
        return []

    def _containing(self, *words: str) -> list[str]:
        return [file for file, text in self._texts.items() if any(each in text for each in words)]


def _git(*arguments: str) -> list[str]:
    found = subprocess.run(["git", *arguments], stdout=subprocess.PIPE, text=True, check=False)
    if found.returncode:
        raise SystemExit(2)  # Git has said why
    return found.stdout.split("\0")[:-1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", nargs="?", default="HEAD")
    commit = parser.parse_args().commit
    new = _git("ls-files", "-z", "--others", "--exclude-standard")
    changed = _git("diff", "-z", "--name-only", "--no-renames", commit, "--") + new
    files = [each for each in _git("ls-files", "-z") + new if each.endswith(".py")]
    texts = {file: Path(file).read_text() for file in files if Path(file).exists()}
    for file in sorted(Dependencies(texts).find_tests(changed)):
        print(file)


if __name__ == "__main__":
    main()
