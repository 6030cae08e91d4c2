"""Answers questions about zones, lines and other rules of cameras."""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.answers.class_checks import ClassCheck
from kilocam.ask.answers.counts import are_hits_countable
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.answers.occasions import answer_nothing, divided_reply
from kilocam.ask.caller_data import CallerData, ToolRefused
from kilocam.ask.coverage import MAX_CAMERAS
from kilocam.ask.doubtful_classes import is_doubtful
from kilocam.ask.grammar.remainder import remove_words
from kilocam.ask.plan import Intent, QuestionPlan, UnsupportedQuestion
from kilocam.ask.plan_result import PlanResult
from kilocam.ask.reads.types import CameraRule
from kilocam.ask.text_format import join_first, join_words
from kilocam.ask.types import Reply
from kilocam.ask.wording.event_text import at_camera, describe_subject, quote
from kilocam.ask.wording.match_text import describe_scope
from kilocam.core.languages import translatable, translate, translate_count, translate_term
from kilocam.core.types.camera_rules import KINDS_WITHOUT_HITS
from kilocam.events.rules.hits import HitCount
from kilocam.events.rules.track_rules import RuleHit
from kilocam.events.search.query_parser import split_name
from kilocam.fleet.names.zone_name import ZoneName

_RULE_WORDS = re.compile(
    r"zones?|lines?|rules?|cross\w*|enter\w*|exit\w*|left|leav\w*|inside|outside|loiter\w*"
)
_SHOWN_RULES = 4
_CROSSINGS = {
    "left_to_right": (
        translatable("{amount} came in through {rules}{where}{when}"),
        translatable("{amounts} came in through {rules}{where}{when}"),
    ),
    "right_to_left": (
        translatable("{amount} went out through {rules}{where}{when}"),
        translatable("{amounts} went out through {rules}{where}{when}"),
    ),
    "": (
        translatable("{amount} crossed {rules}{where}{when}"),
        translatable("{amounts} crossed {rules}{where}{when}"),
    ),
}


async def resolve_rules(finder: EventFinder, plan: QuestionPlan) -> QuestionPlan:
    """Return the plan with the zones and rules that it names, and only the cameras of these rules.

    Raises:
        UnsupportedQuestion: it names an unknown rule, or a direction without a line.
    """
    rules: Sequence[CameraRule] = ()
    if plan.further.rules:
        rules = await _load_named(finder.data, plan)
    elif (plan.rules or plan.words) and not plan.event:
        plan, named = await _find_in_words(finder.data, plan, plan.cameras or finder.names)
        zones = sorted({ZoneName(e.name, e.title) for e in named if e.kind == "zone"})
        plan = replace(plan, zones=tuple(dict.fromkeys((*plan.zones, *zones))))
        rules = [each for each in named if each.kind != "zone"]
    direction = plan.further.direction or plan.direction
    if direction and not plan.event and not any(each.kind == "line" for each in rules):
        raise UnsupportedQuestion(translate("Only a drawn line tells the direction. Name one."))
    if not rules:
        return plan
    if len(rules) > MAX_CAMERAS:
        raise UnsupportedQuestion(translate("That concerns too many rules. Name a camera."))
    finder.conditions.rules += rules
    cameras = tuple(dict.fromkeys(each.camera for each in rules))
    if set(cameras) != set(plan.cameras):
        plan = replace(plan, cameras=cameras, groups=(), places=())
    names = tuple(dict.fromkeys(ZoneName(each.name, each.title) for each in rules))
    return plan.with_further(rules=names, direction=direction)


async def _load_named(data: CallerData, plan: QuestionPlan) -> list[CameraRule]:
    here = [
        CameraRule(camera=each.camera, name=each.name, kind=each.kind, title=each.title)
        for each in await data.drawn_rules()
        if not plan.cameras or each.camera in plan.cameras
    ]
    named = [each for each in here if each.name in plan.further.rules]
    # Each side of a comparison may have its own line.
    if not named or (
        len({e.name for e in named}) < len({*plan.further.rules}) and not plan.cameras
    ):
        raise UnsupportedQuestion(_unknown_rule_text(here))
    return named


async def _find_in_words(
    data: CallerData, plan: QuestionPlan, cameras: Sequence[str]
) -> tuple[QuestionPlan, list[CameraRule]]:
    """Return the plan without the words that name zones and rules, and these."""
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
        return plan, []
    matching = [
        each for each in matching if not any(_is_part_of(each, other, words) for other in matching)
    ]
    rule_words = {part for rule in matching for part in _words_of(rule, words)}
    plan = remove_words(plan, rule_words.union(filter(_RULE_WORDS.fullmatch, plan.remainder)))
    return plan, matching


async def count_hits(finder: EventFinder, plan: QuestionPlan, limit_s: float) -> Reply:
    """Say whether and how often objects have crossed lines, or other rules had hits."""
    checks = finder.conditions
    found = await finder.with_coverage(await finder.find(plan))
    counts: list[tuple[RuleHit | HitCount, int]] = [(hit, 1) for _, hit in checks.hits_of(found)]
    has_all = found.has_all
    if are_hits_countable(plan):
        counted = await checks.count_hits(plan, found.from_us or 0, found.to_us)
        counts, has_all = [(each, each.hits) for _, each in counted], True
    if not counts:
        return await answer_nothing(finder, replace(found, events=(), has_all=has_all))
    ways, labels = Counter[str | None](), Counter[str]()
    for each, count in counts:
        ways[each.direction] += count
        labels[each.label] += count
    text = _describe_hits(found, checks.rules_of(plan), ways, labels)
    if not (has_all and found.is_complete):
        text = translate("At least {amount}", amount=text)
    is_unsure = {is_doubtful(plan, each) for each in found.events} == {True}
    if plan.is_uncertain or (is_unsure and plan.intent is Intent.ANY):
        text = translate("Perhaps. {answer}", answer=text)
    elif plan.intent is Intent.ANY:
        text = translate("Yes. {answer}", answer=text)
    has_repeats = ways.total() > 1 and None not in ways
    reply = divided_reply(
        finder,
        found,
        found.events,
        headline=text,
        doubt=found.missing_text,
        details=translate("Each crossing counts, also a repeated one.") if has_repeats else "",
    )
    return await ClassCheck(finder, limit_s).check_yes(found, reply)


def _describe_hits(
    found: PlanResult, rules: Sequence[CameraRule], ways: Counter[str | None], labels: Counter[str]
) -> str:
    plan, count = found.plan, ways.total()
    rest = replace(plan, further=plan.further.model_copy(update={"rules": (), "direction": ""}))
    names = join_first(list(dict.fromkeys(quote(e.title or e.name) for e in rules)), _SHOWN_RULES)
    if any(each.kind != "line" for each in rules):
        rest = replace(rest, labels=rest.labels or tuple({each.label for each in found.events}))
        return translate_count(
            count,
            "{count} hit of the rule {rules}{where}{when}: {things}.",
            "{count} hits of the rule {rules}{where}{when}: {things}.",
            rules=names,
            things=describe_subject(rest, 2),
            **describe_scope(found),
        )
    amount = f"{count} {describe_subject(rest, count)}"
    if len(plan.class_names) != 1:
        parts = ((replace(rest, labels=(label,)), many) for label, many in labels.most_common())
        amount = join_words([f"{many} {describe_subject(each, many)}" for each, many in parts])
    text = translate_count(
        count,
        *_CROSSINGS[plan.further.direction],
        amount=amount,
        amounts=amount,
        rules=names,
        **describe_scope(found),
    )
    if plan.further.direction:
        return f"{text}."
    return translate(
        "{crossings}: {inward} in, {outward} out.",
        crossings=text,
        inward=ways["left_to_right"],
        outward=ways["right_to_left"],
    )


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
