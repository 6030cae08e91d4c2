"""Tells the request in a message from the remarks around it.

In "my bike is gone! who was in the yard?", the bicycle is not what is looked for. A remark only
lends the request a time, a place or a subject that it lacks.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from kilocam.ask.grammar.alerts import is_alert_request
from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.idioms import remove_politeness, remove_request, replace_idioms
from kilocam.ask.grammar.intents import named_intent
from kilocam.ask.grammar.noun_phrases import split_words
from kilocam.ask.grammar.refusals import is_command
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.plan import Intent
from kilocam.ask.reading.mentions import Mentions, find_mentions, find_time_words
from kilocam.ask.reading.word_lists import TIME_WORDS, is_known
from kilocam.events.search import lexicon
from kilocam.events.search.place_words import is_place
from kilocam.events.search.vocabulary import COLOURS, SOUND_WORDS

_MAX_CLAUSES = 8
_BREAK = re.compile(
    r"(?<=[,;!?])\s+|(?<=[^\W\d]{2}[.:]|\.\.\.)(?<!\b[Nn]o\.)(?<!\b[MD]r\.)(?<!vs\.)\s+|\s-+\s|\s(?=¿)"
)
_UNMARKED_BREAK = re.compile(
    r"(?<= to know)\s(?=if|whether|wh(?:en|o|ich|at))"
    r"|\s(?:(?:so|and|but) )?(?=(?:please |just )?(?:(?:can|could|would) you"
    r"|how (?:many|long|often)|(?:did|has|was|is) (?:any|some)(?:one|body|thing)"
    r"|did (?:an?|the|any|you)|(?:was|were|is|are) there an?y?|when (?:did|was)"
    r"|what (?:time|happened)|(?:show|give|tell|alert|notify|warn|ping|text) me|let me know"
    r"|pull up|who (?:was|came)|which camera)\b)",
    re.IGNORECASE,
)
"""Where a request begins in a message without punctuation."""
_ASKS = re.compile(
    r"(?:(?:so|and|but|just|now|anyway|please|roughly|about|on|at|in|for) )*"
    r"(?:wh(?:at|en|ere|ich|o|y)|how|show|find|list|search|give|get me|count|compare|summar\w+|tell"
    r"|check|describe|(?:did|was|were|is|are|has|have|does|do|can|could)\b(?! not (?!a|the|some))"
    r"|any(?!way)\w*)\b"
)
_CONDITION = re.compile(
    r"(?:if|should|when\w*|once|as soon as|(?:the )?(?:next|every|any|each) ?time)\b"
)
_STATEMENT = re.compile(
    r"\b(?:i|we|my|our|me|us|you|it|they|he|she|is|are|was|were|has|have|had|did|got|says?|said"
    r"|just|again|wants|found|\w{3,}ed)\b"
)
_RESTRICTS = re.compile(
    r"(?:only|not|no|but|and|or|except|with\w*|just|ignor\w+|skip|exclud\w+|leave|minus|then|per|by"
    r"|that|who|which|the)\b(?! (?:curious|wondering|checking|sure|rush|idea|is it))"
    r"|.*\b(?:only|i meant?|care|count\w*|includ\w+|interested|ones?)\b"
)
_TAG_WORDS = frozenset({"true", "correct", "check", "confirm", "verify", "dig", "pull", "bring"})
_PRONOUN = re.compile(r"\b(?:he|she|him|her|they|them|it|one)\b(?! (?:bus|quiet))", re.IGNORECASE)
_TOOK_IT = re.compile(r"\b(took|taken?|stolen?|steal|picked|grabbed) it\b", re.IGNORECASE)
_FIRST_NAME = re.compile(
    r"^(?!He|She|It|They|We|Th|Some|No|Every)([A-Z][a-z]+) (?:sa[iy]|is|was|has|sw)"
)
_DETERMINER = re.compile(r"\b(?:an?|the|my|our|their|some|this|that) ")
_REPORTED = re.compile(
    r".*\b(?:says?|said|swears?|claims?|thinks?|thought|reckons?|insists?|mentioned|told \w+|saw"
    r"|seen|^i heard|reported|apparently|wants?|needs?)(?: that)?(?: there (?:was|were)| (?:i|s?he"
    r"|they) heard)? "
)
_SUBJECT = re.compile(r"(?:an?|the|their|his|her|some\w*|every)\b")
_TIMELESS = re.compile(r"\b(?:is|are|still|ever|last)\b")


@dataclass(frozen=True, slots=True)
class Message:
    """What was typed, in its own language."""

    request: str
    remarks: Sequence[str] = ()


def split_message(text: str, to_english: Callable[[str], str], context: QuestionContext) -> Message:
    """Return the request of a text. All of it is the request if no part stands out."""

    def plain(clause: str) -> str:
        return remove_politeness(to_english(clause).lower())

    clauses = _split(text, plain)
    if len(clauses) < 2:
        return Message(text)
    english = [plain(each) for each in clauses]
    asking = [n for n, e in enumerate(english) if clauses[n][0] == "¿" or _is_request(e)]
    whole = [n for n in asking if not _is_tag(english[n], context)] or asking
    if not whole:
        return Message(text)
    first = last = next((n for n in whole if clauses[n][0] == "¿"), whole[-1])
    is_marked = clauses[first][0] == "¿" or english[0] != remove_politeness(clauses[0].lower())
    while first and _leads_in(english[first - 1], context, may_be_statement=is_marked):
        first -= 1
    for at in range(last + 1, len(clauses)):
        if _goes_on(english[at], context):
            last = at
    remarks = [*clauses[:first], *clauses[last + 1 :]]
    if not any(plain(each).strip("?.! ") not in ("", "please") for each in remarks):
        return Message(text)
    return Message(" ".join(clauses[first : last + 1]).rstrip(",; "), remarks)


def complete_request(request: str, remarks: Sequence[str], context: QuestionContext) -> str | None:
    """Add what only the remarks name to a request in English; None if that is unclear."""
    plain = remove_politeness(request.lower())
    is_alert = is_alert_request(plain)
    own = find_mentions(request, context, is_alert=is_alert)
    others = [find_mentions(each, context) for each in remarks]
    if _is_tag(plain, context):
        return _ask_for_claim(plain, remarks, context)
    text = request.rstrip("?.! ")
    if any(re.search(r"\b(?:parcel|package)\b", each.lower()) for each in remarks):
        text = _TOOK_IT.sub(r"\1 the parcel", text, count=1)
    if _PRONOUN.search(text) and not own.labels and not any(map(lexicon.is_thing, own.words)):
        if not (subject := _find_antecedent(plain, remarks, others)):
            return None
        text = _PRONOUN.sub(lambda _: subject, text, count=1)
    cameras = sorted({camera for each in others for camera in each.cameras})
    if cameras and not (own.cameras or own.zones or re.search(r"where\b|\bcameras?\b", plain)):
        text += f" at {' or '.join(cameras)}"
    times = [text for text, each in zip(remarks, others, strict=True) if each.timing != ()]
    if times and own.timing == () and not (is_alert or _TIMELESS.search(plain)):
        if not (words := find_time_words(" ".join(times), context)):
            return None
        text += f" {words}"
    return text + "?" * request.endswith("?") if text != request.rstrip("?.! ") else request


def _find_antecedent(request: str, remarks: Sequence[str], named: Sequence[Mentions]) -> str:
    """What "she" or "it" means; empty unless the remarks name one thing, in one place."""
    subjects = {subject for each in named for subject in _find_subjects(each.words)}
    subjects = subjects or {name for each in remarks for name in _FIRST_NAME.findall(each)}
    looks = {word for each in named for word in each.words if word in COLOURS | lexicon.GARMENTS}
    if len(subjects) != 1:
        return ""
    words = min(subjects).split()
    is_other_kind = lexicon.is_thing(words[-1]) and not re.search(r"\bit\b", request)
    return "" if is_other_kind or looks.difference(words) else min(subjects)


def _ask_for_claim(tag: str, remarks: Sequence[str], context: QuestionContext) -> str | None:
    """Make the request of "he says that a van came, is that true?"."""
    claims = [
        plain for e in remarks if _names_something(plain := remove_politeness(e.lower()), context)
    ]
    claim = _REPORTED.sub("", claims[0]).rstrip(",.! ") if len(claims) == 1 else ""
    if not _SUBJECT.match(claim) or re.search(r"\b(?:no|not|never|nobody)\b", claims[0]):
        return None
    is_search = re.search(r"\b(?:find|show|pull|dig|get|bring|look)\b", tag)
    return f"show me {claim}" if is_search else f"is it true that {claim}?"


def _split(text: str, plain: Callable[[str], str]) -> list[str]:
    """Quoted text is never split."""
    hidden = re.sub(r'"[^"]*"?', lambda quoted: "_" * len(quoted[0]), text)
    ends = [0, *(at for each in _BREAK.finditer(hidden) for at in each.span()), len(text)]
    clauses = [text[start:end] for start, end in zip(ends[::2], ends[1::2], strict=True)]
    if len(clauses) > _MAX_CLAUSES:
        return [text]
    parts: list[str] = []
    for clause in filter(str.strip, clauses):
        found = _UNMARKED_BREAK.search(clause.partition('"')[0])
        lead = plain(clause[: found.start()]) if found else ""
        if found and _STATEMENT.search(lead) and not _is_request(plain(clause)):
            parts += [clause[: found.start()], clause[found.end() :]]
        elif parts and _are_one_alert(parts[-1], clause, plain):
            parts[-1] += f" {clause}"
        else:
            parts.append(clause)
    return parts


def _are_one_alert(first: str, second: str, plain: Callable[[str], str]) -> bool:
    has_condition = any(_CONDITION.match(plain(each)) for each in (first, second))
    return has_condition and is_alert_request(plain(f"{first} {second}"))


def _is_request(clause: str) -> bool:
    plain = replace_idioms(remove_request(clause), is_question=True)
    is_polite = _ASKS.match(clause) or remove_request(clause) != clause
    return bool(is_polite or _ASKS.match(plain) or is_command(plain) or is_alert_request(clause))


def _is_tag(clause: str, context: QuestionContext) -> bool:
    """Whether a request only points to another clause: "is that true?", "can you find it?"."""
    plain = replace_idioms(remove_request(clause), is_question=True)
    found = find_mentions(plain, context)
    has_content = any(is_content(word) and word not in _TAG_WORDS for word in found.words)
    if has_content or found.labels or found.cameras or found.timing != ():
        return False
    return named_intent(plain) in (None, Intent.ANY, Intent.FIND)


def _leads_in(clause: str, context: QuestionContext, *, may_be_statement: bool) -> bool:
    """Whether a clause before the request is a part of it: "yesterday,", "if a car comes,"."""
    if _CONDITION.match(clause) and not re.match(r"if (?:you|it|poss)(?! (?:see|hear))", clause):
        return True
    if re.match(
        r"(?:after|before|leaving|aside|without|minus|only|apart|other than|besides|except|exclud"
        r"|not count|ignor)",
        clause,
    ):
        return not re.search(r"\b(?:i|we)\b", clause)
    words = [each for each in find_mentions(clause, context).words if each.isalpha()]
    if _is_request(clause):  # translated, a statement may have the order of a question
        is_order = re.match(r"(?:did|was|were|is|are|has|have|do|does|can|could)\b", clause)
        return not clause.endswith("!") and not (
            is_order and (may_be_statement or not clause.endswith("?"))
        )
    is_fragment = all(map(is_known, words)) and not _STATEMENT.search(clause)
    if may_be_statement and any(map(is_content, words)):
        return False
    return is_fragment and _names_something(clause, context) and not clause.endswith(("!", "."))


def _goes_on(clause: str, context: QuestionContext) -> bool:
    """Whether a clause after the request may restrict it."""
    is_reason = re.match(
        r"(?:i|we|my|our|(?:just )?asking|because|cause|cos|the \w+ (?:is|was|has|wants))\b", clause
    )
    if is_reason and not re.search(r"\b(?:only|just|meant?|care|interested|think it)\b", clause):
        return False
    return bool(_RESTRICTS.match(clause) or _CONDITION.match(clause)) or _names_something(
        clause, context
    )


def _names_something(clause: str, context: QuestionContext) -> bool:
    found = find_mentions(clause, context)
    return (
        bool(found.cameras or found.zones or found.labels or found.timing)
        or any(
            word in COLOURS | SOUND_WORDS
            or lexicon.is_thing(word)
            or is_place(word)
            or re.search(r"\d|ing$", word)
            or (word in TIME_WORDS and len(found.words) > 1)
            for word in found.words
        )
        or '"' in clause
    )


def _find_subjects(words: Sequence[str]) -> list[str]:
    """Such as "white van". One that is described further gives two, so that none is taken."""
    found = []
    for phrase in _DETERMINER.split(" ".join(words)):
        part = split_words(phrase)
        nouns = [at for at, word in enumerate(part) if lexicon.labels_of(word)]
        nouns = [n for n in nouns if lexicon.kind_of(part[n]) not in lexicon.TEXT_AND_AUDIO_CLASSES]
        if nouns:
            noun = " ".join(part[0 if nouns[0] < 5 else nouns[0] : nouns[0] + 1])
            found.append("somebody" if noun.endswith(("one", "body")) else f"the {noun}")
        found += [
            f"the {each}"
            for each in part
            if lexicon.is_thing(each)
            and (found or part[0] == each)
            and each not in lexicon.MASS_NOUNS
        ]
    return found
