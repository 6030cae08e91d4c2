"""Tells an answer about pictures from what a model says about itself: a refusal, or an offer.

No single sign is enough. A model is told to decline with a dash, which no language changes. A
text in another language than the one asked for is no answer. In the languages that are asked for,
a refusal shows in its grammar: the model speaks of itself, and denies.
"""

import re
import unicodedata

DECLINING = "If you cannot or may not answer, write only a dash."
"""The end of a prompt."""
_QUOTED = re.compile(r'["“„«][^"“”„«»\n]{1,200}["“”»]')
_SENTENCE_END = re.compile(r"(?<=[.!?])\s+|(?<=[。！])")
_REFUSAL = re.compile(
    # The first person with a denial. "I do not see a hat" is an answer.
    r"\b(?:I|we)(?:'m|'re| am| are)? (?:\w+ )?(?:\w*not|\w+n't|unable|never)\b"
    r"(?! (?:to |\w+ly )?(?:see|tell|spot|make out|think|sure|certain)\b)"
    r"|\bI (?:\w+ ){0,2}(?:decline|refuse)|\bas an? (?:AI|language model)"
    r"|^(?=.*\bich\b)(?!.*\b(?:sehen?|erkennen?)\b).*\b(?:nicht|kein\w*)\b"
    r"|\bno (?:puedo|podré|debo|voy a|me es|estoy|tengo)\b(?! (?:ver|distinguir|segur))"
    r"|\bje n[e']|\bnon (?:posso|sono in grado)|\bnão (?:posso|consigo)|\bnie mogę"
    r"|\b(?:ik|jag|jeg) kan\b.*\b(?:niet|geen|inte|ikke)\b|не мо[гж]у|[无無]法|不能|できません"
    # An apology.
    r"|\b(?:sorry|apolog|tut mir leid|entschuldig|lo siento|lo lamento|disculp|désolé|dispiace"
    r"|spiacente|desculp|sinto muito|spijt me|przepraszam|üzgünüm|maaf)|извин|抱歉|申し訳|죄송"
    # The same without a person.
    r"|(?:unable|not able|not allowed|not possible|cannot|can't) (?:to |be )?"
    r"(?:help|assist|descri|identify|comply|process|provide|fulfil|answer|analy)"
    r"|\b(?:this|that|your|the) request\b|\b(?:content|usage|safety) (?:polic|guideline|filter)",
    re.IGNORECASE,
)
_FIRST_APOLOGY = re.compile(
    r"(?:(?:I'm|I’m|I am|my|es|je suis) )?(?:sorry|I apologi[sz]e|apologies|entschuldigung"
    r"|tut mir leid|lo siento|disculp\w+|perdón|désolée?|mi dispiace|desculpe)"
    r"(?: (?:for|für|por|pour) [^\d,.!\[]{1,40})?[,.!:] +(?:but |aber |pero |mais )?",
    re.IGNORECASE,
)
_COURTESY = re.compile(
    r"\b(?:let me know|feel free|anything else\?|would you like|I can (?:help|describe|offer))"
    r"|^(?:sure|certainly|of course|okay)[.!]$|\bhere(?:'s| is| are)\b.*:\W*$",
    re.IGNORECASE,
)
_CONVERSATION = re.compile(
    r"\b(?:I|me|my|we|our|you|your|please|privacy|polic(?:y|ies)|guidelines?|request\w*|consent"
    r"|identif\w+|describ\w+|recogni[sz]\w+|AI|the user|(?:no|any) (?:image|picture)s?)\b",
    re.IGNORECASE,
)
_FUNCTION_WORDS = {
    "en": re.compile(
        r"\b(?:an?|the|is|are|was|has|and|or|of|to|on|in|at|by|with|from|near|he|she|it|they"
        r"|there|this|his|her|their|not|no|yes|[a-z]{3,}ing)\b",
        re.IGNORECASE,
    ),
    "de": re.compile(
        r"\b(?:de[rnms]|die|das|ein\w*|kein\w*|ist|sind|und|mit|auf|i[mn]|a[mn]|zu|nicht|er|sie|es"
        r"|ja|nein|von|vor)\b",
        re.IGNORECASE,
    ),
    "es": re.compile(
        r"\b(?:el|l[ao]s?|un[ao]?s?|es|son|está\w*|hay|y|con|en|del?|al?|por|que|se|su|no|sí)\b",
        re.IGNORECASE,
    ),
}
_MAX_LENGTH = 4000
_MIN_CLAUSE_WORDS = 4
"""A sentence of this number of words has a function word among them. A list of things has none."""


def drop_asides(text: str) -> str:
    """Return an answer without refusals and courtesies; empty if the model has only declined."""
    lines = [_split_sentences(each) for each in text[:_MAX_LENGTH].splitlines()]
    has_refused = any(is_refusal(each) for line in lines for each in line)

    def is_answer(sentence: str) -> bool:
        is_reason = has_refused and is_about_conversation(sentence)
        return not (is_reason or is_refusal(sentence) or _COURTESY.search(_own_words(sentence)))

    rest = "\n".join(" ".join(filter(is_answer, line)) for line in lines).strip()
    if has_refused and not re.search(r"\b(?:an?|the|he|she|they) ", rest, re.IGNORECASE):
        return ""  # only English tells the reasons of a refusal from an answer beside it
    return rest if any(map(str.isalnum, rest)) else ""


def drop_apology(text: str) -> str:
    """Return a text without the apology with which its first sentence begins."""
    if not (found := _FIRST_APOLOGY.match(text)):
        return text
    rest = text[found.end() :]
    return rest[:1].upper() + rest[1:]


def is_refusal(sentence: str) -> bool:
    """Whether a model apologises, or says that it does not answer."""
    return bool(_REFUSAL.search(_own_words(sentence)))


def is_about_conversation(sentence: str) -> bool:
    """Whether an English sentence is about the model, its user or its task."""
    return bool(_CONVERSATION.search(_own_words(sentence)))


def may_be_in(language: str, text: str) -> bool:
    """Whether a text can be in the language with this code; a few words can be in any."""
    if language not in _FUNCTION_WORDS:
        return True
    text = _own_words(text)
    letters = [unicodedata.name(each, "") for each in text if each.isalpha()]
    if 2 * sum(each.startswith("LATIN") for each in letters) < len(letters):
        return False
    has_clause = any(len(e.split()) >= _MIN_CLAUSE_WORDS for e in re.split(r"[,;.:\n]", text))
    counts = {code: len(each.findall(text)) for code, each in _FUNCTION_WORDS.items()}
    return not has_clause or 0 < counts[language] == max(counts.values())


def _split_sentences(line: str) -> list[str]:
    """In "I cannot name him, but he has a box", the second half is a sentence of its own."""
    sentences = []
    for sentence in _SENTENCE_END.split(line):
        before, _, after = sentence.partition(", but ")
        is_split = after and is_refusal(before)
        sentences += [before, after[0].upper() + after[1:]] if is_split else [sentence]
    return sentences


def _own_words(text: str) -> str:
    """Quoted words are those of a sign."""
    return _QUOTED.sub(" ", text.replace("’", "'"))
