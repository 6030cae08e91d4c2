"""The texts of changes become a section of the changelog."""

import re
from pathlib import Path

import pytest
from packaging.version import Version
from tools.changelog import ROOT, SUBJECTS, release

from kilocam import __version__


@pytest.fixture
def changes(tmp_path: Path) -> Path:
    (tmp_path / "CHANGELOG.md").write_text("# Changelog\n\n## 0.1.0\n\n### New\n- Old.\n")
    folder = tmp_path / "changes"
    folder.mkdir()
    (folder / "README.md").write_text("How to.\n")
    (folder / "clips.web.md").write_text("Clips\nplay.\n")
    return folder


def test_release_puts_upgrade_notes_first_above_earlier_versions(changes: Path) -> None:
    (changes / "a-search.search.md").write_text("Search.\n")
    (changes / "tokens.upgrade.md").write_text("Add a token.\n")
    release("0.2.0", changes.parent)
    assert (changes.parent / "CHANGELOG.md").read_text() == (
        "# Changelog\n\n## 0.2.0\n\n### Before you upgrade\n- Add a token.\n"
        "\n### Search and questions\n- Search.\n\n### Web UI and playback\n- Clips play.\n"
        "\n## 0.1.0\n\n### New\n- Old.\n"
    )
    assert [path.name for path in changes.iterdir()] == ["README.md"]


def test_unknown_subject_is_refused_and_changes_nothing(changes: Path) -> None:
    (changes / "search.new.md").write_text("Search.\n")
    with pytest.raises(ValueError, match=r"search\.new\.md"):
        release("0.2.0", changes.parent)
    assert (changes / "clips.web.md").exists()


def test_released_version_is_refused_and_changes_nothing(changes: Path) -> None:
    with pytest.raises(ValueError, match="already"):
        release("0.1.0", changes.parent)
    assert (changes / "clips.web.md").exists()


def test_readme_lists_the_subjects() -> None:
    rows = re.findall(r"^\| `([a-z]+)` \| (.+) \|$", (ROOT / "changes/README.md").read_text(), re.M)
    assert rows == list(SUBJECTS.items())


def test_changelog_and_chart_have_the_version_of_the_program() -> None:
    released = Version(re.findall(r"^## (.+)", (ROOT / "CHANGELOG.md").read_text(), re.M)[0])
    version = Version(__version__)
    assert version > released if version.is_devrelease else version == released
    has_changes = len([*(ROOT / "changes").glob("*.*.md")]) > 0
    assert version.is_devrelease or not has_changes, "after a release, set the next X.Y.0.dev0"
    chart = (ROOT / "deploy/helm/kilocam/Chart.yaml").read_text()
    of_chart, of_program = re.findall(r'^(?:version|appVersion): "?([^"\n]+)', chart, re.M)
    assert of_program == __version__
    assert of_chart == __version__.replace(".dev", "-dev")  # Helm wants SemVer


def test_manual_names_releases_only_on_the_upgrade_page() -> None:
    releases = re.findall(r"^## (.+)", (ROOT / "CHANGELOG.md").read_text(), re.M)
    number = re.compile(rf"(?<![\d.])({'|'.join(map(re.escape, releases))})(?!\.?\d)")
    pages = [ROOT / "README.md", *ROOT.glob("docs/**/*.md")]
    assert [page.name for page in pages if number.search(page.read_text())] == ["upgrade.md"]
