"""Reads what a sentence says of several objects: "but cats", "with a dog", "at least 3 people"."""

import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.grammar.clauses import Clause
from kilocam.ask.grammar.intents import named_intent
from kilocam.ask.grammar.refusals import ONE_AT_A_TIME
from kilocam.ask.plan import Intent, UnusableAlert, group_labels
from kilocam.core.languages import translatable, translate
from kilocam.core.types.object_classes import KIND_OF
from kilocam.events.search import lexicon
from kilocam.events.search.time_parser import NUMBERS
from kilocam.events.search.vocabulary import COLOURS

_MAX_COUNT = 100
_NO_LEAST = translatable('Name a least number up to 100: "at least 3 people".')
_NOUN = re.compile(r"(?:(?:an?|the|any|my|our) )?([a-z][\w-]*)")
_BUT = re.compile(
    r"(?!^(?:is|are|was|were))"  # there it begins a question
    r",? ?\b(?:(?:that |which )?(?:is|are|was|were) not|except(?: for)?|other than|besides|minus"
    r"|(?:apart|aside) from|unless it is|(?<=, )no|neither|never mind|(?:(?:but"
    r"|and) )?(?:(?:(?:do )?not|without) (?:count|includ)\w*|exclud(?:e|ing)|ignor(?:e|ing)"
    r"|skip(?:ping)?|(?:leav|filter)\w* out|hide|^drop|(?:i )?do not (?:care about|show(?: me)?"
    r"|need|want)|not(?: for)?)|without(?= the)|but) "
)
_WITHOUT_KIND = re.compile(
    r"(\b(?:vehicles|animals|events|everything)\b.*) (?:without|but no) (?=(?:car|truck|lorrie|buse"
    r"|bicycle|bike|motor\w+|cat|dog|bird)s?\b)"
)
_AND = re.compile(r",? (?:and|or|nor) |, ")
_WITH = re.compile(
    r" (?:(?:together|along) with|with|accompanied by) "
    r"| and (?=an? )| and (?=.*\b(?:together|at once|same|simultaneously|both)\b)"
)
_AT_ONCE = re.compile(
    r"\b(?:both|together|(?:all )?at once|(?:at |in )?(?:the )?same (?:time|moment)|at (?:a"
    r"|one) time|gather(?:s|ed|ing)?|simultaneously|side by side|in (?:the same|one) (?:shot|frame"
    r"|picture|clip))\b"
)
_COUNT = re.compile(
    r"(?:\b(?:an? )?(?:group|crowd)s? of )?\b(?:(?:(more than|over)|at least"
    r"|(?:a )?minimum(?: of)?) )?"
    rf"(?<![\w:.-])(\d{{1,3}}|{'|'.join(NUMBERS)}|several|multiple"
    r"|(?:a )?(?:couple|pair|group) of)"
    r"(?:\+| or more)? (?=(?:(\w+) )?([\w-]+))"
)
_RANGE = re.compile(r"\b(?:between|from) \d+ (?:and|to) \d+ (\w+)")
_TWO_PLACES = re.compile(r"~.* and an? \w.*~")
_NOT_LEAST = re.compile(r"\b(?:than|most|exactly|only|just|under|up to|maximum(?: of)?) $")


def read_quantities(clause: Clause) -> Clause:
    """Move excluded classes, classes in view together and a least number into the plan.

    Raises:
        UnusableAlert: the number is no least one, or two objects have their own places.
    """
    if (span := _RANGE.search(clause.original)) and lexicon.kind_of(span[1]):
        raise UnusableAlert(translate(_NO_LEAST))
    if _TWO_PLACES.search(clause.text):
        raise UnusableAlert(translate(ONE_AT_A_TIME))
    text, excluded = _cut_classes(clause.text, _BUT)
    text, count = _cut_count(text)
    text, together = _cut_classes(text, _WITH, needs_all=True)
    plan = clause.plan.with_further(
        excluded_classes=excluded, with_classes=together, min_count=count if count > 1 else 0
    )
    return replace(clause, text=_AT_ONCE.sub(" ", text) if count or together else text, plan=plan)


def read_asked_quantities(clause: Clause) -> Clause:
    """The same for a question. "Did 3 cars come?" does not mean that they came at once."""
    if re.search(r"\b(?:sa(?:id|ys?)|mention\w*)\b", clause.text):
        return clause
    clause = replace(clause, text=_WITHOUT_KIND.sub(r"\1 except ", clause.text))
    is_least = re.search(
        r"\b(?:(?:group|crowd)s? of (?:at|more|\d|t[wh]|f[io]|six)|or more)|\d\+ |^(?!did"
        r"|ha[sv]).*(?:more than|at least|over(?= (?:\d|two|three|four|five|six|ten))) ",
        clause.text,
    )
    if is_least or _AT_ONCE.search(re.sub(r"\bboth (?:the )?~", "", clause.text)):
        text = re.sub(r" at the same (?:time|moment) as ", " together with ", clause.text)
        return read_quantities(replace(clause, text=text))
    text, excluded = _cut_classes(clause.text, _BUT)
    plan = clause.plan.with_further(excluded_classes=excluded)
    if excluded and not (text.strip(" ?.") or plan.cameras or plan.from_us):
        text = "those"  # of the last answer
    elif excluded and not _has_subject(text):
        text = re.sub(
            r"\b(?:(any)thing|everything|activity)\b|(?=\??$)", r" \1 events", text, count=1
        )
        plan = replace(plan, intent=named_intent(text.strip()) or Intent.FIND)
    return replace(clause, text=text.strip(), plan=plan)


def _cut_count(text: str) -> tuple[str, int]:
    for found in _COUNT.finditer(text):
        noun = found[4] if found[3] in (None, *COLOURS) else found[3]
        if not lexicon.kind_of(noun) or _has_subject(text[: found.start()]):  # "with two dogs"
            continue
        vague = 3 if "group" in found[2] else 2
        count = int(found[2]) if found[2].isdigit() else NUMBERS.get(found[2], vague)
        count += bool(found[1])
        if not 0 < count <= _MAX_COUNT or _NOT_LEAST.search(text[: found.start()]):
            raise UnusableAlert(translate(_NO_LEAST))
        return text[: found.start()] + text[found.end() :], count
    if re.search(r"\bat least\b", text):
        raise UnusableAlert(translate(_NO_LEAST))
    return text, 0


def _cut_classes(
    text: str, link: re.Pattern[str], *, needs_all: bool = False
) -> tuple[str, tuple[str, ...]]:
    """Cut out the nouns after `link`. Those that say more than their class stay for pictures."""
    for found in link.finditer(text):
        labels, at, end = list[str](), found.end(), 0
        while (noun := _NOUN.match(text, at)) and (
            more := _plain_labels(noun[1], text[noun.end() :])
        ):
            labels, end = [*labels, *more], noun.end()
            if not (joint := _AND.match(text, end)):
                break
            at = joint.end()
        if labels and (not needs_all or _are_companions(labels, text, found.start(), end)):
            return f"{text[: found.start()]} {text[end:]}".strip(), group_labels(labels)
    return text, ()


def _plain_labels(noun: str, after: str) -> tuple[str, ...]:
    """None for "a courier", "a van" or "a dog leash"."""
    one, following = lexicon.singular(noun), after.split()[:1]
    is_kind = one in lexicon.VISIBLE_KINDS or one in lexicon.BODY_STYLES | lexicon.UNKNOWN_PEOPLE
    labels = lexicon.labels_of(noun)
    is_object = all(each in KIND_OF for each in labels)
    return labels if is_object and not is_kind and not any(map(lexicon.is_thing, following)) else ()


def _are_companions(labels: Sequence[str], text: str, start: int, end: int) -> bool:
    """Detectors miss carried bags, so a model must look for these."""
    is_choice = re.search(r"\bn?or\b", text[start:end]) or text[end:].startswith(" or ")
    is_carried = any(KIND_OF[each] == "bag" for each in labels)
    return _has_subject(text[:start]) and not (is_choice or is_carried)


def _has_subject(text: str) -> bool:
    return any(map(lexicon.kind_of, text.split()))
