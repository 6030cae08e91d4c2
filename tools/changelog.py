"""Moves the texts of changes/ into a new section of CHANGELOG.md.

python -m tools.changelog X.Y.Z
"""

import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
SUBJECTS = {
    "highlights": "Highlights",
    "upgrade": "Before you upgrade",
    "recording": "Recording and storage",
    "cameras": "Cameras",
    "analysis": "Analysis",
    "search": "Search and questions",
    "notifications": "Notifications and outputs",
    "web": "Web UI and playback",
    "users": "Users and security",
    "machines": "Several machines",
    "installation": "Installation and API",
}
"""The headings of a section, in their order."""


def release(version: str, root: Path = ROOT) -> None:
    """Write the section above those of earlier versions, and delete the files.

    Raises:
        ValueError: a file has no known subject, or the version has a section; nothing is changed.
    """
    files = sorted(path for path in (root / "changes").glob("*.md") if path.name != "README.md")
    subjects = {path: path.name.split(".")[-2] for path in files}
    if unknown := [path.name for path, subject in subjects.items() if subject not in SUBJECTS]:
        raise ValueError(
            f"name {', '.join(unknown)} as NAME.SUBJECT.md, SUBJECT one of {', '.join(SUBJECTS)}"
        )
    section = f"## {version}\n"
    for subject, title in SUBJECTS.items():
        texts = [" ".join(path.read_text().split()) for path in files if subjects[path] == subject]
        if texts:
            section += f"\n### {title}\n" + "".join(f"- {text}\n" for text in texts)
    changelog = root / "CHANGELOG.md"
    if f"## {version}" in changelog.read_text().splitlines():
        raise ValueError(f"{changelog.name} already has version {version}: name the next one")
    start, mark, earlier = changelog.read_text().partition("\n## ")
    changelog.write_text(f"{start.rstrip()}\n\n{section}{mark}{earlier}")
    for path in files:
        path.unlink()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    try:
        release(sys.argv[1])
    except ValueError as error:
        sys.exit(str(error))
