"""Plants a word in all that is derived from footage, and looks for it in the whole database."""

from contextlib import asynccontextmanager
from dataclasses import replace

from testlib.sample_windows import (
    GATE,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.fakes.whole_api import WholeApi

from kilocam.core import format_time
from kilocam.events import WindowWriter
from kilocam.events.store.enrichments import EnrichmentStore
from kilocam.fleet import load_camera_rules

WORD = "zebrafink"
ASYNC = {"Prefer": "respond-async"}
_ROWS = """
  insert into likeness (tenant, camera, start, event, label, model, at, vector)
  values ('default', {camera}, {at}, {event}, 'car', {word}, {at}, '[1]');
  insert into picture_check values ('default', {camera}, {event}, {at}, {word}, '', '', '{{}}');
  insert into window_pictures values ('default', {camera}, {at}, {word});
  insert into state_box (tenant, id, camera, name, box, states)
  values ('default', {camera}, {camera}, 'door', '[0, 0, 1, 1]', '[]');
  insert into state_example values ('default', {camera}, {at}, 'open', '', '', {word});
  insert into state_doubt values ('default', {camera}, {at}, 'open', '', {word});
  insert into alert (tenant, search, event, start) values ('default', {word}, {event}, {at});
  insert into alert_check (tenant, search, event, start, camera, best, due)
  values ('default', {word}, {event}, {at}, {camera}, {at}, now());
  insert into notification (tenant, owner, rule, rule_name, kind, camera, label, event, at, last)
  values ('default', '', '', '', 'event', {camera}, {word}, {event}, {at}, {at});
  insert into stream_letter values ('default', 'hook', {event}, {event}, {camera}, '',
    jsonb_build_object('start', {at}, 'end', {at}, 'withdrawn', false, 'text', {word}));
  insert into correction (tenant, event, camera, detected, label, start, ends, best, box, picture,
    actor)
  values ('default', {event}, {camera}, 'car', 'car', {at}, {at}, {at}, '[0, 0, 1, 1]', {word}, '')
"""


def span(start_s: float = 2, end_s: float = 6) -> dict[str, str]:
    return {"from": format_time(T0 + int(start_s * S)), "to": format_time(T0 + int(end_s * S))}


async def erase(api: WholeApi, *seconds: float, camera="gate", headers=None):
    given = span(*seconds) | {"reason": "Request 17"}
    return await api.admin().delete(f"/v1/cameras/{camera}/footage", params=given, headers=headers)


async def write(api: WholeApi, window: int, *objects, key=GATE) -> None:
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    await writer.write(make_result(window, *objects, key=key))


async def plant(api: WholeApi, window=2, key=GATE, word=WORD) -> str:
    """Returns the id of a car. It can be repeated, as by an analyst that is late."""
    store, place = EnrichmentStore(api.stores.database), window_at(window, key)
    car, text, speech = (
        make_contribution(window, window, key=key, ordinal=number, label=label)
        for number, label in enumerate(("car", "text", "speech"), 1)
    )
    await write(api, window, replace(car, appearance=word.encode()), key=key)
    await store.save_ocr_text(place, [replace(text, text=word)])
    await store.start_live_audio(key, T0)
    [heard] = await store.audio_progress(key)
    await store.save_transcript(
        key, T0, heard.until_us, heard.until_us + S, [replace(speech, text=word)]
    )
    await enrich(api, car.event_id, key, word)
    values = {"camera": key.camera, "at": format_time(place.start_us + 1000), "word": word}
    quoted = {name: f"'{each}'" for name, each in (values | {"event": car.event_id}).items()}
    async with api.stores.database.for_tenant("default") as transaction:
        for each in _ROWS.format(**quoted).split(";"):
            await transaction.execute(f"{each} on conflict do nothing")
    return car.event_id


async def enrich(api: WholeApi, event: str, key=GATE, word=WORD) -> None:
    store = EnrichmentStore(api.stores.database)
    await store.save_caption(key, event, word, "model")
    await store.save_plate(key, event, word.upper())
    await store.add_tags(key, event, [word])


@asynccontextmanager
async def all_rows(api: WholeApi):
    """A transaction that sees every table."""
    async with api.database.control() as control, control.all_tenants() as transaction:
        yield transaction


async def list_tables(transaction) -> list[str]:
    return await transaction.fetchval(
        "select array_agg(relname::text) from pg_class where relkind in ('r', 'p') "
        "and relnamespace = 'kilocam'::regnamespace and not relispartition"
    )


async def tables_with(api: WholeApi, word=WORD) -> set[str]:
    async with all_rows(api) as transaction:
        query = "select '{0}' as name from {0} t where t::text ~* $1"
        whole = " union ".join(map(query.format, await list_tables(transaction)))
        rows = await transaction.fetch(whole, f"{word}|{word.encode().hex()}")
    return {row["name"] for row in rows}
