"""Tells when the detector's class is too weak for a plain "Yes", and what it confuses."""

import math
from dataclasses import replace

from kilocam.ask.plan import QuestionPlan
from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import ANIMAL, CAMERA_GROUPS, KINDS, UNKNOWN, kind_of_label
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import Event
from kilocam.events.weak_classes import SURE_SCORES

_SURE_PERSON_IN_THE_DARK = 0.7
"""Without colours, detectors take a deer for a person."""


def is_doubtful(plan: QuestionPlan, event: Event) -> bool:
    """Whether only its picture can prove that a match has the class of the question."""
    if event.source is not EventSource.ANALYSIS or not event.shows_object or plan.plates:
        return False
    if event.face in (FACE_KNOWN, FACE_STRANGER):
        return False
    names = [each for each in plan.class_names if event.label in stored_labels([each])]
    if plan.labels == ("person",) and not event.colours:
        return event.score < _SURE_PERSON_IN_THE_DARK
    return event.score < min((SURE_SCORES.get(each, math.inf) for each in names), default=0)


def lookalike_labels(plan: QuestionPlan) -> tuple[str, ...]:
    """The labels under which the object of a plan for one class may be stored."""
    if plan.class_names == (CYCLIST,):
        return "bicycle", "motorcycle", "person", UNKNOWN
    kind = kind_of_label(plan.class_names[0]) if len(plan.class_names) == 1 else UNKNOWN
    if kind == UNKNOWN or kind not in KINDS:
        return ()
    return *CAMERA_GROUPS.get(kind, KINDS[kind]), UNKNOWN, *(["person"] if kind == ANIMAL else [])


def is_lookalike(plan: QuestionPlan, event: Event) -> bool:
    """Whether an event with one of these labels is worth a check: a sure person is no animal."""
    if event.label == "person" and {"person", CYCLIST}.isdisjoint(plan.labels):
        return is_doubtful(replace(plan, labels=("person",)), event)
    return event.shows_object
