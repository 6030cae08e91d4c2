"""OCR text, transcripts and captions of one camera: switched off, and deleted with its footage."""

from dataclasses import replace
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, NOW_US, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture, env

from kilocam.analysis.analyst.enrichment_switches import EnrichmentSwitches
from kilocam.ask.coverage import describe_disabled_classes
from kilocam.core import CameraKey
from kilocam.core.types.camera_options import CameraOptions
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.backfill.requests import DisabledClassSpan
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.fleet import CameraInput, Fleet, Keyring

__all__ = ["env"]
YARD, DOOR = CameraKey("default", "yard"), CameraKey("default", "door")
MINUTE = 60_000_000
WEEK = 7 * 1440 * MINUTE


@pytest.mark.asyncio
async def test_options_of_a_new_camera_apply_at_once(env: EventsFixture, tmp_path: Path) -> None:
    fleet = Fleet(env.database, Keyring.open(tmp_path / "keys.json"))
    await fleet.ensure_tenant("default", actor="a")
    switches = EnrichmentSwitches(env.database, FakeClock(NOW_US))
    for key, ocr, speech in ((GATE, True, True), (YARD, False, True), (DOOR, True, False)):
        options = CameraOptions(ocr=ocr, speech=speech)
        camera = CameraInput(id=key.camera, url="rtsp://h/", options=options)
        await fleet.add_camera("default", camera, actor="a")
        assert (await switches.reads_text(key), await switches.transcribes(key)) == (ocr, speech)
    assert switches.disabled_of(DOOR) == {"speech"}


@pytest.mark.parametrize("labels", [None, ["speech"]])
def test_answer_about_words_says_that_speech_was_off(labels: list[str] | None) -> None:
    off = [DisabledClassSpan(camera="gate", label="speech", start_us=0, end_us=NOW_US)]
    text = describe_disabled_classes(off, labels, NOW_US - MINUTE, NOW_US)
    assert text.endswith("switched off then")
    assert not describe_disabled_classes(off, ["person"], NOW_US - MINUTE, NOW_US)


@pytest.mark.parametrize("label", ["sound", "package"])
def test_answer_offers_no_backfill_for_sounds_or_parcels(label: str) -> None:
    off = [DisabledClassSpan(camera="gate", label=label, start_us=0, end_us=NOW_US)]
    assert describe_disabled_classes(off, [label], 0, NOW_US).endswith("switched off then")
    assert not describe_disabled_classes(off, [], 0, NOW_US)


@pytest.mark.asyncio
async def test_enrichments_go_with_the_footage_of_their_camera(
    env: EventsFixture, tmp_path: Path
) -> None:
    clock, rules = FakeClock(NOW_US), dict[CameraKey, RetentionRule]()
    retention = EventRetention(env.control, [tmp_path], lambda: WEEK, clock, rules=lambda: rules)
    await retention.run_once()
    for key in (GATE, YARD, DOOR):
        for number in (-9000, 0, 270):  # 5 hours, 10 minutes and a minute ago
            person = make_contribution(number, number, key=key)
            texts = (
                replace(
                    make_contribution(number, number, key=key, ordinal=n, label=label), text="pin"
                )
                for n, label in enumerate(("text", "speech"), 1)
            )
            await env.windows.write(make_result(number, person, *texts, key=key))
    async with env.database.for_tenant("default") as transaction:
        await transaction.execute(
            "update event set description = 'pin', tags = 'pin', words = words || ' pin'"
            " where class = 'person'"
        )
        await transaction.execute(
            "insert into likeness select tenant, camera, start, id, class, 'm', start, '[1]'"
            " from event where class = 'person'"
        )
    rules |= {
        GATE: RetentionRule(keep_us=5 * MINUTE),
        YARD: RetentionRule(keep_us=5 * MINUTE, events_us=WEEK),
        DOOR: RetentionRule(keep_us=5 * MINUTE, key_frames_us=WEEK),
    }

    async def left(key: CameraKey) -> tuple[int, ...]:
        sources = (
            "event where class = 'person'",
            "event where document @@ 'pin'",
            "contribution where text <> ''",
            "likeness where true",
        )
        async with env.database.for_tenant("default") as transaction:
            queries = [f"select count(*) from {each} and camera = $1" for each in sources]
            return tuple([await transaction.fetchval(each, key.camera) for each in queries])

    await retention.run_once()
    assert [await left(key) for key in rules] == [(3, 3, 2, 1), (3, 9, 6, 3), (3, 7, 4, 3)]
    clock.advance(5 * MINUTE)
    await retention.run_once()
    assert await left(GATE) == (3, 0, 0, 0)
