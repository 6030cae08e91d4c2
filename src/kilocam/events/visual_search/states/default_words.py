"""Words for common states. The model knows things better than states, so they name things."""

import re
from collections.abc import Sequence

_OPEN = "open opened up offen auf geöffnet abierto abierta"
_CLOSED = "closed shut down zu geschlossen cerrado cerrada"
_ABSENT = "free empty vacant away gone absent in frei leer weg libre vacío vacía ausente"
_PRESENT = (
    "occupied taken full parked present there home out belegt besetzt da draußen "
    "ocupado ocupada presente"
)
_ON, _OFF = "on lit an ein encendido encendida", "off aus apagado apagada"

_WORDS = (
    ("garage|garaje|shutter|rolltor", {
        _OPEN: "the inside of an open garage", _CLOSED: "a closed garage door",
    }),
    ("barrier|schranke|barrera", {_OPEN: "a raised barrier", _CLOSED: "a lowered barrier"}),
    (r"gate|tor\b|portón|verja", {_OPEN: "an open gate", _CLOSED: "a closed gate"}),
    ("window|fenster|ventana", {_OPEN: "an open window", _CLOSED: "a closed window"}),
    (r"\bbins?\b|trash|tonne|müll|basura", {_ABSENT: "empty ground", _PRESENT: "a wheelie bin"}),
    ("bike|bicycle|fahrrad|bici", {_ABSENT: "empty ground", _PRESENT: "a parked bicycle"}),
    ("", {_OPEN: "an open doorway", _CLOSED: "a closed door"}),
    ("", {_ABSENT: "an empty parking space", _PRESENT: "a parked car"}),
    ("", {_ON: "a bright light", _OFF: "a lamp that is switched off"}),
)  # fmt: skip
"""A pattern for the name of the box, and the words by the names of a state. The first fit counts.
A wrong guess does no harm, because the examples check the words."""


def default_words(box: str, states: Sequence[str]) -> dict[str, str]:
    """Words for each state of a box, by their names in English, German or Spanish; or none."""
    for pattern, by_names in _WORDS:
        words = {
            state: text
            for state in states
            for names, text in by_names.items()
            if state.strip().lower() in names.split()
        }
        if re.search(pattern, box.lower()) and len(set(words.values())) == len(states):
            return words
    return {}
