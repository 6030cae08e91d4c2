"""The names that a tenant knows: of enrolled people, and of the plates on its lists."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Self
from unicodedata import normalize

from kilocam.core import group_values
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.plates import KnownPlate, KnownPlates, PlateFilter, name_words

PERSON_KIND, FACE_SETTINGS_KIND = "known person", "face settings"
"""Of the tenant's documents."""
_FACE_BLURS = frozenset({"heads", "people"})
"""Each of these blurs hides all faces of its camera."""
_SPELT_OUT = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})
_WITHOUT_STROKE = str.maketrans({"ø": "o", "ł": "l", "đ": "d", "\u0131": "i", "æ": "ae"})
"""Unicode has no accent to take from these."""
_PARTICLES = frozenset({
    "and", "da", "de", "del", "den", "der", "die", "el", "from", "la", "le", "los", "of", "the",
    "und", "van", "vom", "von", "y", "zu",
})  # fmt: skip
"""Alone, these parts of a name mean nobody."""


def name_key(name: str) -> str:
    """What is compared: `zoe muller` for `Zoë Müller's`."""
    return " ".join(name_words(name)).translate(_WITHOUT_STROKE)


def _spellings(name: str) -> set[str]:
    """The keys that find a name: each run of its words, also with `ue` for `ü`."""
    spelt_out = normalize("NFC", name).casefold().translate(_SPELT_OUT)
    return {
        " ".join(words[first:end])
        for words in (name_key(name).split(), name_key(spelt_out).split())
        for first in range(len(words))
        for end in range(first + 1, len(words) + 1)
        if end - first == len(words) or not _PARTICLES.issuperset(words[first:end])
    }


@dataclass(frozen=True, kw_only=True)
class KnownPeople:
    """The enrolled people of a tenant, and the cameras whose faces somebody may be told."""

    names: Mapping[str, str] = field(default_factory=dict)
    """By id. At a site, the people of the central server have an empty name."""
    cameras: frozenset[str] = frozenset()
    viewer_cameras: frozenset[str] = frozenset()
    """Those of `cameras` whose faces viewers may be told, too."""
    masks: Mapping[str, Redactions] = field(default_factory=dict)
    """By camera: the masks that apply to this reader."""

    def behind(self, masks: Mapping[str, Redactions]) -> Self:
        """For somebody to whom these masks and blurs apply."""
        if not any(masks.values()):
            return self
        blurred = {camera for camera, parts in masks.items() if _FACE_BLURS.intersection(parts)}
        return replace(self.only_at(self.cameras - blurred), masks=masks)

    def only_at(self, cameras: frozenset[str]) -> Self:
        """For somebody who may be told the faces of these cameras. Without any, nobody is known."""
        left = self.cameras & cameras
        if left and left == self.cameras:
            return self  # it has its index already
        return replace(self, names=self.names if left else {}, cameras=left)

    @cached_property
    def by_name(self) -> Mapping[str, Sequence[str]]:
        """The ids for the `name_key` of each name, and of each part of a name."""
        pairs = ((key, id_) for id_, name in self.names.items() for key in _spellings(name))
        return dict(group_values(pairs))


NO_PEOPLE = KnownPeople()


@dataclass(frozen=True, slots=True, kw_only=True)
class NameMatch:
    """Whom a name means."""

    names: tuple[str, ...]
    """As they are stored. A first name may mean several people."""
    person_ids: tuple[str, ...]
    plates: PlateFilter | None


@dataclass(frozen=True, slots=True)
class KnownNames:
    """People and plates together."""

    people: KnownPeople = NO_PEOPLE
    plates: KnownPlates | None = None
    """None: they are switched off."""

    def find(self, name: str) -> NameMatch | None:
        """The people and plates with a name, or with this part of a name; None without any."""
        ids = tuple(self.people.by_name.get(name_key(name), ()))
        names = [self.people.names[each] for each in ids]
        entries = [entry for each in (name, *names) for entry in self._find_plates(each)]
        if not ids and not entries:
            return None
        return NameMatch(
            names=tuple(dict.fromkeys(names or (e.name or e.list_name for e in entries))),
            person_ids=ids,
            plates=PlateFilter.listed(entries, self.plates) if entries and self.plates else None,
        )

    def _find_plates(self, name: str) -> Sequence[KnownPlate]:
        """Also "Anna Berg's van" for "Anna Berg"."""
        if self.plates is None or not (words := name_words(name)):
            return ()
        by_name, key = self.plates.by_name, name_key(name)
        longer = by_name.get(words[0], ()) if len(words) > 1 else ()
        return [
            *by_name.get(" ".join(words), ()),
            *(e for e in longer if key in _spellings(e.name)),
        ]
