"""The files that sites have sent, and which of them goes first if space is short."""

from collections import Counter
from collections.abc import Sequence

from kilocam.recording.log.file_names import FileName

_SHARE = 0.1
"""Part of a full log that sites may keep. Without it, fetched footage would be deleted at once."""


class ImportedFiles:
    """Those of one storage path, by the recorder in their names, which stands for the site."""

    def __init__(self) -> None:
        self.bytes_by_site = Counter[str]()
        self._sizes: dict[str, dict[FileName, int]] = {}
        self._unsorted: set[str] = set()

    def put(self, name: FileName, size: int) -> None:
        """Add a sealed file, or change its size."""
        sizes = self._sizes.setdefault(name.recorder, {})
        if sizes and name < next(reversed(sizes)):
            self._unsorted.add(name.recorder)
        self.bytes_by_site[name.recorder] += size - sizes.get(name, 0)
        sizes[name] = size

    def remove(self, name: FileName) -> None:
        """Forget a file that was added."""
        self.bytes_by_site[name.recorder] -= self._sizes[name.recorder].pop(name)

    def first(self, site: str) -> FileName | None:
        """The file that arrived first. Its footage may be newer than what was just fetched."""
        if site in self._unsorted:
            self._unsorted.remove(site)
            self._sizes[site] = dict(sorted(self._sizes[site].items()))
        return next(iter(self._sizes.get(site, ())), None)


def find_surplus(paths: Sequence[ImportedFiles], used_bytes: int) -> tuple[FileName, int] | None:
    """If sites have more than their share: the first file of the largest, and its path's number."""
    by_site = sum((each.bytes_by_site for each in paths), Counter[str]())
    if by_site.total() <= _SHARE * used_bytes:
        return None
    [(site, _)] = by_site.most_common(1)
    return min((name, number) for number, each in enumerate(paths) if (name := each.first(site)))
