"""Links between the documents lead somewhere, and the pages that the code names exist."""

import re
from collections import Counter
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
DOCUMENTS = [
    *ROOT.glob("*.md"),
    *(page for folder in ("bench", "docs", "examples") for page in ROOT.glob(f"{folder}/**/*.md")),
]
_CODE = re.compile(r"^```.*?^```$|`[^`\n]*`", re.DOTALL | re.MULTILINE)


@cache
def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives to the headings of a page."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)
    slugs: Counter[str] = Counter()
    found = set()
    for heading in re.findall(r"^#+ (.+)$", text, re.MULTILINE):
        shown = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading)
        slug = re.sub(r"[^\w\- ]", "", shown.strip().lower()).replace(" ", "-")
        found.add(f"{slug}-{slugs[slug]}" if slugs[slug] else slug)
        slugs[slug] += 1
    return found


def is_broken(page: Path, link: str) -> bool:
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return not target.exists() or bool(anchor and anchor not in anchors(target))


@pytest.mark.parametrize("page", DOCUMENTS, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_of_a_page_lead_somewhere(page: Path) -> None:
    links = re.findall(r"\]\(([^)\s]+)\)", _CODE.sub("", page.read_text()))
    relative = [link for link in links if not re.match(r"\w+:", link)]
    assert [link for link in relative if is_broken(page, link)] == []


def test_pages_that_the_code_names_exist() -> None:
    files = [
        file
        for folder in ("src", "tests", "testlib", "tools")
        for file in ROOT.glob(f"{folder}/**/*.py")
    ]
    named = {
        (page, file) for file in files for page in re.findall(r"docs/[\w/-]+\.md", file.read_text())
    }
    assert [(page, str(file)) for page, file in sorted(named) if not (ROOT / page).exists()] == []
