"""OCR text and transcripts add to events like detections, and are stored once."""

from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, T0, S, make_contribution, make_result, window_at
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import Contribution, TimedBox, event_id
from kilocam.core import CameraKey
from kilocam.core.database import NoPartition
from kilocam.core.types.object_classes import SPEECH, TEXT
from kilocam.core.units import DAY_US
from kilocam.events import EnrichmentStore, EventFilter
from kilocam.events.kinds.analysis_results import AudioProgress, ResultRejected
from kilocam.events.partitions import PARTITION_REQUEST_TOPIC, create_requested_partitions

pytestmark = pytest.mark.asyncio
ALL = EventFilter()
FOREIGN = CameraKey("other", "gate")


def text(at: int, opened_in: int, words: str, *, score: float = 0.9) -> Contribution:
    start = window_at(at).start_us
    return Contribution(
        event_id=event_id(GATE, window_at(opened_in).start_us, 0, TEXT),
        opens=at == opened_in,
        label=TEXT,
        still=False,
        text=words,
        boxes=(TimedBox(at_us=start, box=(0.1, 0.1, 0.2, 0.1), score=score),),
    )


def speech(from_us: int, to_us: int, words: str, key: CameraKey = GATE) -> Contribution:
    box = (0.0, 0.0, 1.0, 1.0)
    return Contribution(
        event_id=event_id(key, from_us, 0, SPEECH),
        opens=True,
        label=SPEECH,
        still=False,
        text=words,
        boxes=tuple(TimedBox(at_us=at, box=box, score=0.8) for at in (from_us, to_us)),
    )


@pytest.fixture
def enrichments(env: EventsFixture) -> EnrichmentStore:
    return EnrichmentStore(env.database)


async def texts(
    env: EventsFixture, wanted: EventFilter = ALL, tenant: str = "default"
) -> list[str]:
    return [event.text for event in (await env.queries.events(tenant, wanted)).items]


async def test_each_kind_replaces_only_its_own_contributions(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await enrichments.save_ocr_text(window_at(0), [text(0, 0, "EXIT")])
    await env.windows.write(
        make_result(0, make_contribution(0, 0), make_contribution(0, 0, ordinal=1))
    )
    assert sorted(await texts(env)) == ["", "", "EXIT"]
    await enrichments.save_ocr_text(window_at(0), [])
    assert await texts(env) == ["", ""]


async def test_recent_texts_are_loaded_with_lasting_ones_first(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    for at, opened_in, words in (0, 0, "EXIT"), (1, 1, "OLD"), (200, 0, "EXIT"), (201, 201, "VAN"):
        await enrichments.save_ocr_text(window_at(at), [text(at, opened_in, words)])
    since_us = window_at(100).start_us
    sign, van = await enrichments.load_ocr_texts(GATE, since_us, 5)
    assert (sign.event_id, sign.text, van.text) == (text(0, 0, "").event_id, "EXIT", "VAN")
    assert sign.boxes == [*text(0, 0, "").boxes, *text(200, 0, "").boxes]
    assert await enrichments.load_ocr_texts(GATE, since_us, 1) == [sign]
    assert await enrichments.load_ocr_texts(FOREIGN, since_us, 5) == []


async def test_event_has_its_best_ocr_text(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await enrichments.save_ocr_text(window_at(0), [text(0, 0, "L0ADING BAV", score=0.8)])
    await enrichments.save_ocr_text(window_at(2), [text(2, 0, "LOADING BAY", score=0.95)])
    await enrichments.save_ocr_text(window_at(1), [text(1, 0, "LOADING 8AY", score=0.7)])
    assert await texts(env) == ["LOADING BAY"]
    for question in ("loading bay", "sign with loading", "loadng"):
        found = (await env.queries.search("default", question, ALL)).found
        assert [each.event.text for each in found] == ["LOADING BAY"], question
    assert (await env.queries.search("default", "person in the loading bay", ALL)).found == ()


async def test_transcript_is_not_a_person(env: EventsFixture, enrichments: EnrichmentStore) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await enrichments.start_live_audio(GATE, T0)
    assert await enrichments.save_transcript(
        GATE, T0, T0, T0 + 4 * S, [speech(T0, T0 + S, "there is a fire")]
    )
    found = (await env.queries.search("default", "someone said fire", ALL)).found
    assert [each.event.text for each in found] == ["there is a fire"]


async def test_transcript_is_saved_once(env: EventsFixture, enrichments: EnrichmentStore) -> None:
    await enrichments.start_live_audio(GATE, T0)
    assert await enrichments.audio_progress(GATE) == (
        AudioProgress(start_us=T0, until_us=T0, ends_us=None),
    )
    said = speech(T0 + S, T0 + 2 * S, "stop")
    assert await enrichments.save_transcript(GATE, T0, T0, T0 + 3 * S, [said])
    frozen = speech(T0 + S + 5, T0 + 2 * S, "stop it")
    assert not await enrichments.save_transcript(GATE, T0, T0, T0 + 3 * S, [frozen])
    assert await texts(env) == ["stop"]
    assert (await enrichments.audio_progress(GATE))[0].until_us == T0 + 3 * S


async def test_silence_only_moves_progress_forward(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    del env
    await enrichments.start_live_audio(GATE, T0)
    for until in (T0 + 5 * S, T0 + 3 * S):
        await enrichments.save_silence([(GATE, T0, until)])
    assert [each.until_us for each in await enrichments.audio_progress(GATE)] == [T0 + 5 * S]


async def test_rest_of_a_live_audio_range_is_caught_up(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    del env
    await enrichments.start_live_audio(GATE, T0)
    await enrichments.save_silence([(GATE, T0, T0 + 2 * S)])
    await enrichments.start_live_audio(GATE, T0 + 60 * S, T0)
    behind = AudioProgress(start_us=T0, until_us=T0 + 2 * S, ends_us=T0 + 60 * S)
    live = AudioProgress(start_us=T0 + 60 * S, until_us=T0 + 60 * S, ends_us=None)
    assert await enrichments.audio_progress(GATE) == (behind, live)
    late = speech(T0 + 5 * S, T0 + 6 * S, "late")
    await enrichments.delete_finished_audio(GATE)
    assert await enrichments.audio_progress(GATE) == (behind, live)
    assert await enrichments.save_transcript(GATE, T0, T0 + 2 * S, T0 + 60 * S, [late])
    await enrichments.delete_finished_audio(GATE)
    assert await enrichments.audio_progress(GATE) == (live,)


async def test_untranscribed_audio_is_listed_until_a_camera_has_no_audio(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await enrichments.start_live_audio(GATE, T0)
    await enrichments.start_live_audio(FOREIGN, T0)
    await enrichments.save_silence([(GATE, T0, T0 + 2 * S)])
    await enrichments.start_live_audio(GATE, T0 + 60 * S, T0)
    [joined] = (await env.queries.unanalysed_audio("default", ["gate"]))["gate"]
    assert joined.start_us == T0 + 2 * S
    await enrichments.save_silence([(GATE, T0 + 60 * S, T0 + 61 * S)])
    behind, live = (await env.queries.unanalysed_audio("default", ["gate", "yard"]))["gate"]
    assert (behind.start_us, behind.end_us) == (T0 + 2 * S, T0 + 60 * S)
    assert live.end_us > live.start_us == T0 + 61 * S
    await enrichments.end_live_audio([(GATE, T0 + 60 * S), (FOREIGN, T0 + 5 * S)])
    assert await env.queries.unanalysed_audio("default", ["gate"]) == {"gate": [behind]}
    assert (await enrichments.audio_progress(FOREIGN))[0].ends_us == T0 + 5 * S


async def test_audio_progress_and_transcripts_are_separate_by_tenant(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await enrichments.start_live_audio(GATE, T0)
    await enrichments.start_live_audio(FOREIGN, T0)
    words = speech(T0, T0 + S, "ours")
    assert await enrichments.save_transcript(GATE, T0, T0, T0 + 2 * S, [words])
    await enrichments.save_silence([(key, T0, T0 + 4 * S) for key in (FOREIGN, GATE)])
    assert await texts(env) == ["ours"]
    assert await texts(env, tenant="other") == []
    assert (await enrichments.audio_progress(FOREIGN))[0].until_us == T0 + 4 * S
    assert await enrichments.save_transcript(FOREIGN, T0, T0, T0 + 9 * S, []) is False


async def test_text_and_speech_request_their_day(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    said_us, number = T0 - 9 * DAY_US, -10 * DAY_US // (2 * S)
    said = [speech(said_us, said_us + S, "hello")]
    await enrichments.start_live_audio(GATE, said_us)
    writes = (
        lambda: enrichments.save_transcript(GATE, said_us, said_us, said_us + S, said),
        lambda: enrichments.save_ocr_text(window_at(number), [text(number, number, "EXIT")]),
    )
    for write in writes:
        with pytest.raises(NoPartition):
            await write()
    async with env.control.all_tenants() as transaction:
        sql = "select tenant, topic, body from kilocam.outbox where topic = $1"
        requests = await transaction.fetch(sql, PARTITION_REQUEST_TOPIC)
    for request, write in zip(requests, writes, strict=True):
        await create_requested_partitions(env.control, **request)
        await write()
    assert sorted(await texts(env)) == ["EXIT", "hello"]


async def test_enrichments_of_an_unknown_tenant_are_refused(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    del env
    nobody = CameraKey("nobody", "gate")
    await enrichments.start_live_audio(GATE, T0)
    with pytest.raises(ResultRejected):
        await enrichments.audio_progress(nobody)
    with pytest.raises(ResultRejected):
        await enrichments.start_live_audio(nobody, T0)
    with pytest.raises(ResultRejected):
        await enrichments.save_transcript(nobody, T0, T0, T0 + S, [])
    with pytest.raises(ResultRejected):
        await enrichments.save_ocr_text(
            replace(window_at(0), tenant="nobody"), [text(0, 0, "EXIT")]
        )
    await enrichments.save_silence([(nobody, T0, T0 + S), (GATE, T0, T0 + S)])
    assert (await enrichments.audio_progress(GATE))[0].until_us == T0 + S


async def test_live_audio_range_starts_only_once(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    del env
    await enrichments.start_live_audio(GATE, T0)
    await enrichments.start_live_audio(GATE, T0 + S)
    await enrichments.start_live_audio(
        GATE, T0 + 2 * S, T0 + S
    )  # from a process that knows another live range
    assert [each.start_us for each in await enrichments.audio_progress(GATE)] == [T0]
    await enrichments.start_live_audio(GATE, T0 + 60 * S, T0)
    assert not await enrichments.save_transcript(GATE, T0, T0, T0 + 61 * S, [])  # beyond its end
    assert await enrichments.save_transcript(GATE, T0, T0, T0 + 60 * S, [])


async def test_two_utterances_with_the_same_start_are_both_saved(
    env: EventsFixture, enrichments: EnrichmentStore
) -> None:
    await enrichments.start_live_audio(GATE, T0)
    siren = speech(T0 + S, T0 + 3 * S, "siren")
    alarm = replace(speech(T0 + S, T0 + 2 * S, "alarm"), event_id=event_id(GATE, T0, 1, SPEECH))
    assert await enrichments.save_transcript(GATE, T0, T0, T0 + 4 * S, [siren, alarm])
    assert sorted(await texts(env)) == ["alarm", "siren"]
