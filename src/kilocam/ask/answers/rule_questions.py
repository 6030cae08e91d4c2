"""Answers questions about zones, lines and other rules of cameras."""

import re
from collections.abc import Mapping, Sequence

from kilocam.ask.caller_data import CallerData, CameraRule, ToolRefused
from kilocam.ask.coverage import MAX_CAMERAS, find_coverage
from kilocam.ask.coverage_text import describe_missing, is_complete
from kilocam.ask.grammar.remainder import remove_words
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import MAX_CITATIONS
from kilocam.ask.text_format import (
    format_camera,
    format_period,
    join_parts,
    join_words,
)
from kilocam.ask.types import CameraCoverage
from kilocam.ask.wording.event_text import at_camera, quote_all
from kilocam.core.languages import join_all, translate, translate_noun, translate_term
from kilocam.core.types.camera_rules import KINDS_WITHOUT_HITS
from kilocam.events.search.query_parser import split_name
from kilocam.events.types import Event

_RULE_WORDS = re.compile(
    r"zones?|lines?|rules?|cross\w*|enter\w*|exit\w*|left|leav\w*|inside|outside|loiter\w*"
)
_SUPPORTED_INTENTS = frozenset({Intent.COUNT, Intent.ANY})


async def find_rule(
    data: CallerData, plan: QuestionPlan, cameras: Sequence[str]
) -> tuple[QuestionPlan, tuple[str, ...], CameraRule | None]:
    """Find the rules that a question names; return the plan without their words, zones, one rule.

    The rule is None unless it is a line or another rule that counts.

    Raises:
        UnsupportedQuestion: it names an unknown rule, or asks what a rule cannot answer.
    """
    rules = [rule for camera in cameras[:MAX_CAMERAS] for rule in await _fetch_rules(data, camera)]
    words = set(plan.words)
    matching = [rule for rule in rules if _words_of(rule, words) <= words]
    if not matching:  # "front lawn", where "Front" is also a camera or a group
        parts = ((rule, set(split_name(rule.name)) - plan.place_words) for rule in rules)
        matching = [rule for rule, rest in parts if rest and rest <= words]
    if not matching and plan.rules:
        lines = [rule for rule in rules if rule.kind == "line"]
        crossed = any(re.fullmatch(r"lines?|cross\w*", word) for word in words)
        matching = lines if crossed and len(lines) == 1 else []
        if not matching:
            raise UnsupportedQuestion(_unknown_rule_text(rules))
    if not matching:
        return plan, (), None
    matching = [
        each for each in matching if not any(_is_part_of(each, other, words) for other in matching)
    ]
    rule_words = {part for rule in matching for part in _words_of(rule, words)}
    plan = remove_words(plan, rule_words.union(filter(_RULE_WORDS.fullmatch, plan.remainder)))
    rule = max(matching, key=lambda each: len(each.name))
    if all(each.kind == "zone" for each in matching):
        return plan, tuple(sorted({each.name for each in matching})), None
    if plan.intent not in _SUPPORTED_INTENTS or len(matching) > 1:
        raise UnsupportedQuestion(
            translate(
                "of the rule '{rule}' I only tell how often it found something, for one "
                "camera: 'how many people crossed {rule} at {camera} today?'",
                rule=rule.title or rule.name,
                camera=format_camera(rule.camera),
            )
        )
    return plan, (), rule


async def answer_rule(
    data: CallerData,
    plan: QuestionPlan,
    rule: CameraRule,
    *,
    from_us: int,
    to_us: int,
    now_us: int,
    added_us: Mapping[str, int],
) -> tuple[str, list[Event], tuple[CameraCoverage, ...]]:
    """Count the hits of a rule; return a sentence, the newest events, and the coverage.

    Raises:
        UnsupportedQuestion: the question asks for more than classes and directions.
    """
    if plan.words or plan.colours or plan.phrases:
        raise UnsupportedQuestion(
            translate(
                "of the rule '{rule}' I know classes and directions, not {words}",
                rule=rule.title or rule.name,
                words=quote_all([*plan.words, *plan.colours, *plan.phrases], "and"),
            )
        )
    counts = [
        each for each in await data.hit_counts(rule, from_us, to_us) if plan.matches_hit(each)
    ]
    hits = await data.hits(rule, from_us, to_us)
    ids = dict.fromkeys(hit.event for hit in hits if hit.event and plan.matches_hit(hit))
    events = [await data.event(each) for each in list(ids)[:MAX_CITATIONS]]
    coverage = await find_coverage(data, [rule.camera], from_us, to_us, now_us, added_us=added_us)
    is_covered = is_complete(coverage, 1)
    parts = [
        join_parts(translate_noun(each.label), translate_term("direction", each.direction or ""))
        + f": {each.hits}"
        for each in counts
    ]
    classes = join_all([translate_noun(each) for each in plan.class_names], either=True)
    text = translate(
        "{count} at the {kind} {rule} of {camera} by {classes} {when}",
        count=sum(each.hits for each in counts), kind=translate_term("rule", rule.kind),
        rule=rule.title or rule.name, camera=format_camera(rule.camera),
        classes=classes or translate("anything"),
        when=format_period(from_us, to_us, now_us),
    )  # fmt: skip
    text += f" ({'; '.join(parts)})." if parts else "."
    if not is_covered:
        text = f"{translate('At least {amount}', amount=text)} {describe_missing(coverage, 1)}"
    return text, events, coverage


async def _fetch_rules(data: CallerData, camera: str) -> Sequence[CameraRule]:
    try:
        rules = await data.rules(camera)
    except ToolRefused as error:
        if error.status != 404:
            raise
        return ()  # the camera was removed; its events still exist
    return [rule for rule in rules if rule.kind not in KINDS_WITHOUT_HITS]


def _words_of(rule: CameraRule, asked: set[str]) -> set[str]:
    """The words of its title if the question has them all, or else those of its name."""
    title = set(re.findall(r"[\w']+", rule.title.lower()))
    return title if title and title <= asked else set(split_name(rule.name))


def _is_part_of(rule: CameraRule, other: CameraRule, asked: set[str]) -> bool:
    """Whether the name of `other` contains this one, as "front lawn" contains "front"."""
    return _words_of(rule, asked) < _words_of(other, asked)


def _unknown_rule_text(rules: Sequence[CameraRule]) -> str:
    shown = [
        at_camera(f"{rule.title or rule.name} ({translate_term('rule', rule.kind)})", rule.camera)
        for rule in rules[:12]
    ]
    choices = translate("there are {rules}", rules=join_words(shown))
    return translate(
        "only zones, lines and other rules of a camera tell where something went, and I do not "
        "see which is meant: {choices}",
        choices=choices if shown else translate("no camera that was asked for has one"),
    )
