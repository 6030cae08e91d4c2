"""The kinds of operations that several packages name."""

ERASE_KIND = "erase_footage"
IMPORT_KIND = "import_footage"
SHIFT_KIND = "shift_imported_footage"
HISTORY_KIND = "state_history"
"""Works out the past states of a box."""
