"""The matcher and the two of release 0.3.0 agree on generated events and stored conditions."""

import random
from collections import Counter
from dataclasses import dataclass, replace
from datetime import UTC
from functools import cache

import pytest
from testlib.sample_windows import NOW_US
from tests.fakes import released_matchers

from kilocam.alerts.condition import ALL_HOURS
from kilocam.alerts.match import Watch
from kilocam.alerts.matcher import Matcher
from kilocam.alerts.notifications import NotificationRule, Presence
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.search_columns import SearchColumns
from kilocam.core.ids import EventSource, make_timed_id
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.object_classes import OBJECT_GROUPS
from kilocam.core.types.plates import KnownPlate, KnownPlates, near_keys, plate_key
from kilocam.core.units import DAY_US, HOUR_US, SECOND_US
from kilocam.events import EventFilter, create_partitions
from kilocam.events.phrases import extract_phrases
from kilocam.fleet import CameraDetails, DocumentStore

pytestmark = pytest.mark.asyncio
ROUNDS, EVENTS, SEARCHES, RULES = 20, 500, 250, 250
BASE_US = (NOW_US // DAY_US - 1) * DAY_US + 6 * HOUR_US
"""Yesterday at 06:00 UTC; the events begin in the four hours after it."""
CAMERAS = [f"cam{number}" for number in range(40)]
GROUPS = {camera: (f"group{number // 2}",) for number, camera in enumerate(CAMERAS)}
ZONES, COLOURS = ["door", "lawn", "bay"], ["red", "blue", "white"]
PLATES = ["AB 123", "AB 128", "A BI23", "XY 9870", "M 77"]
KNOWN = KnownPlates(
    [
        KnownPlate(plate="AB 123", name="Ann", list_id="staff", list_name="Staff"),
        KnownPlate(plate="XY 9870", name="Ben", list_id="guests", list_name="Guests"),
    ]
)
TEXTS = ["Please help me!", "help, a fire", "ab-123", "Gate 7 closed", "barking dogs", "Übung"]
WORDS = [
    "red", "red or blue", "red white", "help", "help or fire", "the fire", "dog", "frozen", "cam3",
    "ladder", "doorbell", "übung",
]  # fmt: skip
KINDS = [
    *((each, EventSource.ANALYSIS) for each in ("person", "person", "car", "car", "truck", "dog")),
    *((each, EventSource.ANALYSIS) for each in ("bicycle", "unknown", "text", "speech", "sound")),
    *((each, EventSource.CAMERA) for each in ("vehicle", "animal", "doorbell", "line")),
    *((each, EventSource.EXTERNAL) for each in ("unknown", "person", "offline", "till")),
    *((each, EventSource.HEALTH) for each in ("frozen", "offline")),
]
_ADD_EVENT = """
insert into event (tenant, id, start, ends, best, camera, class, still, score, box, colours, plate,
  text, description, words, zones)
values ('default', $1::text::uuid, $2, $3, $2, $4, $5, $6, 1, '[0, 0, 1, 1]', $7, $8, $9, $10,
  concat_ws(' ', $7::text, $5::text, $4::text, $9::text, $10::text), $11)
"""
_ADD_CONTRIBUTION = """
insert into contribution (tenant, event, camera, label, start, first, best, last, still, sights,
  score, box)
values ('default', $1::text::uuid, $2, $3, $4, $4, $4, $5, $6, $7, 1, '[0.1, 0.1, 0.2, 0.2]')
"""
_ADD_VISIT = """
insert into rule_hit (tenant, event, camera, rule, at, value, ordinal, kind, version, label)
values ('default', $1::text::uuid, $2, $3, $4, $5, 0, 'zone', 1, '')
"""
_ADD_SEARCH = """
insert into saved_search (tenant, name, query, cameras, labels, words, phrases, plate_keys, zones,
  hours, timezone, min_seconds, created, since, has_checked_words)
values ('default', $1, $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, 0, true)
"""


def some(rng, values, share, most=2):
    return tuple(rng.sample(values, rng.randint(1, most))) if rng.random() < share else ()


def one(rng, values, share, default=""):
    return rng.choice(values) if rng.random() < share else default


def make_hours(rng):
    start, end = (f"{rng.randint(5, 11):02}:{rng.choice(['00', '30'])}" for _ in range(2))
    return ActiveHours(start=start, end=end) if rng.random() < 0.25 else None


def sights(at_us, *, moves):
    return [[at_us, 1, [0.1, 0.1, 0.2, 0.2]], [at_us, 1, [0.1 + 0.5 * moves, 0.1, 0.2, 0.2]]]


async def store_events(transaction, rng):
    """Return the ids of the parked things that are a site's copy of a whole drive."""
    events, contributions, visits, copies = [], [], [], set()
    for _ in range(EVENTS):
        (label, source), camera = rng.choice(KINDS), rng.choice(CAMERAS)
        start_us = BASE_US + rng.randrange(4 * HOUR_US)
        seconds = rng.choice([2, 20, 400, 4000])
        end_us, id_ = (
            start_us + seconds * SECOND_US,
            make_timed_id(start_us, rng.randbytes(6), source),
        )
        is_object = source is EventSource.ANALYSIS and label in OBJECT_GROUPS
        has_text = label in ("text", "speech", "sound", "line", "frozen")
        still = (is_object or source is EventSource.HEALTH) and rng.random() < 0.4
        zones = some(rng, ZONES, 0.5 * is_object)
        events.append(
            (
                id_,
                start_us,
                end_us,
                camera,
                label,
                still,
                " ".join(some(rng, COLOURS, is_object)),
                one(rng, PLATES, 0.6 * (label in ("car", "truck"))),
                one(rng, TEXTS, 0.9 * has_text),
                one(rng, ["a man with a red ladder"], 0.1 * is_object),
                zones,
            )
        )
        for zone in zones:
            after = rng.randrange(seconds)
            at_us = start_us + after * SECOND_US
            visits.append((id_, camera, zone, at_us, rng.randint(0, seconds - after)))
        past = rng.choice(["arrived", "stood", "copied"]) if still else "arrived"
        last_us = end_us if past == "copied" else start_us + SECOND_US
        track = sights(start_us, moves=past != "stood")
        contributions.append((id_, camera, label, start_us, last_us, past != "arrived", track))
        if past == "copied":
            copies.add(id_)
        if label == "bicycle" and rng.random() < 0.5:
            rider = make_timed_id(start_us, rng.randbytes(6))
            contributions.append((rider, camera, "person", start_us, last_us, False, track))
    await transaction.execute_many(_ADD_EVENT, events)
    await transaction.execute_many(_ADD_CONTRIBUTION, contributions)
    await transaction.execute_many(_ADD_VISIT, visits)
    return copies


@cache
def plate_keys(key):
    return (key, *sorted(near_keys(key))) if key else ()


@dataclass(frozen=True, kw_only=True)
class StoredSearch(SearchColumns):
    name: str
    created_us: int


def make_search(rng, name):
    groups = some(rng, ["person", "car", "vehicle", "animal", "unknown", "cyclist", "speech"], 0.6)
    labels = tuple(dict.fromkeys(e for group in groups for e in OBJECT_GROUPS.get(group, [group])))
    hours = make_hours(rng)
    search = StoredSearch(
        name=name,
        cameras=some(rng, CAMERAS, 0.97),
        labels=labels,
        words=one(rng, WORDS, 0.3),
        zones=some(rng, ZONES, 0.2),
        hours=hours,
        timezone=rng.choice(["UTC", "Atlantic/Cape_Verde"]) if hours else "",
        min_seconds=one(rng, [5, 300], 0.2, 0),
        created_us=BASE_US + one(rng, [HOUR_US], 0.3, 0),
    )
    quoted = one(rng, ["help me", "gate 7", "übung", "ab 123", "xy 987o"], 0.15)
    for phrase in extract_phrases(f'"{quoted}"')[1]:
        keys = plate_keys(plate_key(phrase.plate))
        return replace(search, patterns=(phrase.pattern,), plate_keys=keys)
    if rng.random() < 0.05:
        return replace(search, labels=(*labels, "text"), plate_keys=("*",))
    return search


def make_rule(rng, id_):
    classes = [
        "person",
        "car",
        "vehicle",
        "animal",
        "unknown",
        "speech",
        "doorbell",
        "frozen",
        "till",
        "cyclist",
    ]
    cameras, plates = some(rng, CAMERAS, 0.8), one(rng, ["listed", "unlisted"], 0.15)
    return NotificationRule(
        id=id_,
        name=id_,
        owner="user/ann",
        cameras=cameras,
        classes=some(rng, classes, 0.6),
        groups=some(rng, [each for (each,) in GROUPS.values()], 0.1 if cameras else 0.9, 1),
        zones=some(rng, ZONES, 0.2),
        hours=make_hours(rng) or ALL_HOURS,
        plates=plates,
        plate_lists=some(rng, ["staff", "guests"], 0.5 * bool(plates), 1),
        active_from_us=BASE_US + one(rng, [HOUR_US], 0.3, 0),
    )


def name_correction(rule, event, copies, *, fires_now):
    """Why a rule has changed its mind; the changelog has each of these. Searches have none."""
    if event.is_fault and not rule.classes and not fires_now:
        return "a fault is no object"
    if event.label == "bicycle" and "cyclist" in rule.classes and not fires_now:
        return "a cyclist needs a rider"
    if event.id in copies and event.label != "person" and not event.is_fault and fires_now:
        return "a site's vehicle that has parked has arrived"
    if rule.hours != ALL_HOURS and rule.zones:
        return "hours apply to the visit of the zone"
    fitted_at_us = event.start_us if event.is_fault or event.still else event.end_us
    if rule.hours != ALL_HOURS and fires_now and event.end_us - event.start_us > 2 * SECOND_US:
        assert event.still or not rule.hours.include(fitted_at_us, UTC)
        return "any moment of a stay counts for the hours"
    return f"unexplained: {rule!r} {event!r}"


async def test_ten_thousand_events_and_conditions_give_the_same_matches(env):
    async def load_plates(_tenant):
        return KNOWN

    rng, matcher = random.Random(60), Matcher(env.database, plates=load_plates)
    store = SavedSearchStore(env.database, env.queries, matcher=matcher)
    await create_partitions(env.control, BASE_US)
    for camera, groups in GROUPS.items():
        await DocumentStore(env.database).put("default", CameraDetails(id=camera, groups=groups))
    counts, corrections = Counter(), Counter()
    for _ in range(ROUNDS):
        searches = {f"s{n}": make_search(rng, f"s{n}") for n in range(SEARCHES)}
        rules = {f"r{n}": make_rule(rng, f"r{n}") for n in range(RULES)}
        async with env.control.all_tenants() as transaction:
            for table in ("event", "contribution", "rule_hit", "saved_search"):
                await transaction.execute(f"delete from {table}")
        async with env.database.for_tenant("default") as transaction:
            copies = await store_events(transaction, rng)
            await transaction.execute_many(
                _ADD_SEARCH,
                [
                    (
                        e.name,
                        e.cameras,
                        e.labels,
                        e.words,
                        e.patterns,
                        e.plate_keys,
                        e.zones,
                        e.hours and e.hours.model_dump(),
                        e.timezone,
                        e.min_seconds,
                        e.created_us,
                    )
                    for e in searches.values()
                ],
            )
        events = (await env.queries.events("default", EventFilter(), limit=EVENTS)).items
        async with env.database.for_tenant("default") as transaction:
            found = await released_matchers.match_searches(transaction, "default", searches, events)
            notified = await released_matchers.match_rules(
                transaction, "default", rules.values(), events, GROUPS, KNOWN
            )

        converted = await store.list_searches("default")
        assert {each.name for each in converted} == searches.keys()
        watches = [
            Watch(name=e.name, condition=e.condition, since_us=e.created_us) for e in converted
        ]
        matches = await matcher.match("default", watches, events)
        assert {(each.watch.name, each.event.id) for each in matches} == found

        watches = [Watch(name=e.id, condition=e, since_us=e.active_from_us) for e in rules.values()]
        now = {
            (each.watch.name, each.event.id)
            for each in await matcher.match("default", watches, events)
            if each.condition.is_active(each.at_us, Presence())
        }
        by_id = {each.id: each for each in events}
        for rule, id_ in now ^ notified:
            fires_now = (rule, id_) in now
            corrections[name_correction(rules[rule], by_id[id_], copies, fires_now=fires_now)] += 1
        counts.update(events=len(events), found=len(found), same=len(now & notified))

    assert sorted(corrections) == [
        "a cyclist needs a rider",
        "a fault is no object",
        "a site's vehicle that has parked has arrived",
        "any moment of a stay counts for the hours",
        "hours apply to the visit of the zone",
    ]
    assert counts["events"] == ROUNDS * (SEARCHES + RULES) == 10_000
    assert min(counts["found"], counts["same"]) > 5_000
