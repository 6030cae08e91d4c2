"""Encryption of camera addresses."""

from pathlib import Path

import pytest

from kilocam.fleet import AddressCipher, DecryptionFailed, Keyring


@pytest.fixture
def seal(tmp_path: Path) -> AddressCipher:
    return AddressCipher(Keyring.open(tmp_path / "keys.json"))


def test_text_is_decrypted_and_each_ciphertext_differs(seal: AddressCipher) -> None:
    texts = {seal.seal("rtsp://u:p@h/ü", "a/b") for _ in range(10)}
    assert len(texts) == 10
    assert {seal.unseal(text, "a/b") for text in texts} == {"rtsp://u:p@h/ü"}


def test_text_of_another_context_is_refused(seal: AddressCipher) -> None:
    sealed = seal.seal("secret", "a/b")
    with pytest.raises(DecryptionFailed, match="a/c"):
        seal.unseal(sealed, "a/c")


def test_changed_text_is_refused(seal: AddressCipher) -> None:
    for _ in range(20):  # how the last character is spared depends on the bits
        sealed = seal.seal("secret", "a/b")
        for at in range(len(sealed)):
            other = "A" if sealed[at] != "A" else "B"
            with pytest.raises(DecryptionFailed):
                seal.unseal(sealed[:at] + other + sealed[at + 1 :], "a/b")


@pytest.mark.parametrize("text", ["", ".", "x", "x.y", "\udc80.\udc80"])
def test_invalid_text_is_refused(seal: AddressCipher, text: str) -> None:
    with pytest.raises(DecryptionFailed):
        seal.unseal(text, "a/b")


def test_error_names_a_missing_key(seal: AddressCipher, tmp_path: Path) -> None:
    sealed = seal.seal("secret", "a/b")
    other = AddressCipher(Keyring.open(tmp_path / "other.json"))
    with pytest.raises(DecryptionFailed, match=sealed[:8]):
        other.unseal(sealed, "a/b")
