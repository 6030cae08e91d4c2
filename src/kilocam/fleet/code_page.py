"""Tells text in Windows-1252 from text in other code pages, which has no mark either.

Any bytes decode as Windows-1252. Those of another code page then give words that no western
language has. Statistical detectors need more text than a few names of cameras.
"""

import re

_LETTER = "[a-zß-öø-ÿœšžA-ZÀ-ÖØ-ÞŒŠŽŸ]"
_VOWEL = "[aeiouyáéíóúàèò]"
_HIGH = r"[^\x00-\x7f\xa0«»„“”–—]"
_SHAPES = (
    # Cyrillic, Greek, Hebrew, Arabic, Thai, Chinese and Korean have no ASCII letters.
    f"{_HIGH}{{4}}",
    f"(?<![A-Za-z])(?<!{_HIGH}){_HIGH}{{2,3}}(?![A-Za-z]|{_HIGH})",
    f"(?<![A-Za-z]){_HIGH}{{3}}",
    # Letters of other code pages become signs, or capitals inside of a word.
    f"[‚ƒ†‡ˆ‰‹›˜¢¤¥¦¨¬¯±¶¸¹¼½¾÷]{_LETTER}|{_LETTER}[‚ƒ†‡ˆ‰‹˜¢£¤¥¦§¨¬¯±¶¸¹¼½¾÷¿¡]|[£³]{_LETTER}",
    f"{_LETTER}[€…•™©®°²ªº«»„“”‘×µ]{_LETTER}|(?<![mM]){_LETTER}[³ªº](?<![nN]º)(?<![mM][³ª])",
    "[a-z][À-ÖØ-ÞŒŠŽ]|[A-Z][À-ÖØ-ÞŒŠŽ][a-z]|Ÿ|[a-z][–—][a-z]",
)
_SPELLINGS = (
    # Letters of central Europe, the Baltic and Turkey become western ones in impossible places.
    f"œ(?![uidn]|so)|[ùì]{_LETTER}|(?<![aeiouáéíóú])ñ|ñ(?![aeiouáéíóú])|õ(?!e)",
    f"ã(?![oes]|\\b)|(?<![hmçlf])ã\\b|è{_VOWEL}|[ae]è|{_VOWEL}æ[aoui]|iê|ø[íá]|[ae]øe|\\b[pt]øe",
    "ç(?![aouãõáâóúà]|\\b)|(?<![aeiou])ë|â[rsjkv]",
    f"(?<={_LETTER})(?<!{_VOWEL})[šž](?!{_VOWEL})",
    f"(?<={_LETTER}{{3}})(?<!ell|all|ull|squ|urd)’(?!s\\b){_LETTER}",
)
_FOREIGN = re.compile("|".join([*_SHAPES, *(f"(?i:{each})" for each in _SPELLINGS)]))
_ICELANDIC_OR_TURKISH = re.compile("[þðýÞÐÝ]")
_ICELANDIC = re.compile("[áéíóúæ]|[au]ð[iu]?r?\\b|rðu", re.IGNORECASE)


def is_western(text: str) -> bool:
    """Whether text that was decoded as Windows-1252 looks like words of a western language."""
    if text.isascii():
        return True
    if _ICELANDIC_OR_TURKISH.search(text) and not _ICELANDIC.search(text):
        return False
    return not _FOREIGN.search(text)
