import pytest

from kilocam.cli.bench.quality.edit_distance import edit_distance, normalise_text


@pytest.mark.parametrize(
    ("wanted", "found", "many"),
    [
        ("", "", 0),
        ("abc", "abc", 0),
        ("abc", "", 3),
        ("", "abc", 3),
        ("kitten", "sitting", 3),
        ("flaw", "lawn", 2),
        ("a b c", "a x c", 1),
    ],
)
def test_edit_distance_is_minimal(wanted: str, found: str, many: int) -> None:
    assert edit_distance(list(wanted), list(found)) == many


def test_words_are_compared_whole() -> None:
    assert edit_distance(["stop", "the", "red", "car"], ["stop", "that", "red"]) == 2


def test_case_and_punctuation_are_ignored() -> None:
    assert normalise_text("  KX-29, TLC!\n") == "kx 29 tlc"
