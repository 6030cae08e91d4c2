"""Loads named queries from the `.sql` file of a package.

-- name: one_camera
-- What the query returns and why it is written this way.
select {{camera_columns}} from …

`{{name}}` stands for a fragment: a piece of SQL that several queries share.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from functools import cache, cached_property
from importlib.resources import files

_HEAD = re.compile(r"^-- name: (\w+)\n((?:--.*\n)*)", re.MULTILINE)
_FRAGMENT = re.compile(r"\{\{(\w+)\}\}")

Fragments = Callable[[], Mapping[str, str]]
"""Returns pieces of SQL by name."""


class _NamedQueries(Mapping[str, str]):
    def __init__(self, package: str, file: str, fragments: Fragments | None) -> None:
        self._package, self._file, self._fragments = package, file, fragments

    @cached_property
    def _queries(self) -> dict[str, str]:
        queries = parse_queries(files(self._package).joinpath(self._file).read_text(), self._file)
        if self._fragments is None:
            return queries
        fragments = self._fragments()
        return {name: insert_fragments(sql, fragments) for name, sql in queries.items()}

    def __getitem__(self, name: str) -> str:
        return self._queries[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._queries)

    def __len__(self) -> int:
        return len(self._queries)


@cache
def load_queries(
    package: str, file: str = "queries.sql", fragments: Fragments | None = None
) -> Mapping[str, str]:
    """The queries of `file` in `package` by name; the file is read at their first use.

    Modules keep the result as `_SQL = load_queries("kilocam.fleet")`.

    Raises:
        ValueError: at the first use: a query has no description, a name is used twice, or a
            fragment is unknown.
    """
    return _NamedQueries(package, file, fragments)


def insert_fragments(sql: str, fragments: Mapping[str, str]) -> str:
    """Replace each `{{name}}` by its fragment, which may name others."""

    def fragment(match: re.Match[str]) -> str:
        if match[1] not in fragments:
            raise ValueError(f"SQL fragment {match[1]!r} is not defined")
        return insert_fragments(fragments[match[1]], fragments)

    return _FRAGMENT.sub(fragment, sql)


def parse_queries(text: str, file: str) -> dict[str, str]:
    """Parse the named queries of a file."""
    queries: dict[str, str] = {}
    heads = list(_HEAD.finditer(text))
    for head, after in zip(heads, [*heads[1:], None], strict=True):
        name, description = head.groups()
        if not description.strip("- \n"):
            raise ValueError(f"{file}: query {name!r} has no description")
        if name in queries:
            raise ValueError(f"{file}: query {name!r} is defined twice")
        end = after.start() if after else len(text)
        queries[name] = text[head.end() : end].strip().removesuffix(";")
    return queries
