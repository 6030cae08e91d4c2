"""Known people without the model, for tests that set the faces of events themselves."""

from collections.abc import Iterable, Mapping
from unittest.mock import AsyncMock

from tests.fakes.whole_api import GATE, ok

from kilocam.analysis.on_demand.face_worker import FaceWorker
from kilocam.events.kinds.faces import FaceSample
from kilocam.events.store.faces import EventFaceStore
from kilocam.fleet import DocumentStore
from kilocam.fleet.people.types import FaceSettings, KnownPerson

SAMPLE = FaceSample(vector=(0.25,) * 128, jpeg=b"\xff\xd8\xff a face", model="test")


async def know_people(
    documents: DocumentStore,
    tenant: str,
    cameras: Iterable[str],
    names: Mapping[str, str],
    **settings: bool,
) -> None:
    """Switch faces on for some cameras, and store people by id."""
    for id_, name in names.items():
        await documents.put(tenant, KnownPerson(id=id_, name=name))
    await documents.put(tenant, FaceSettings(cameras=frozenset(cameras), **settings))


def find_sample_everywhere(monkeypatch) -> None:
    """Each photo and each event has the face `SAMPLE`."""
    for name in ("from_photo", "from_event"):
        monkeypatch.setattr(FaceWorker, name, AsyncMock(return_value=SAMPLE))


async def switch_on(client, *cameras: str, **settings: bool) -> dict:
    given = {"cameras": cameras, "accept_notice": True, **settings}
    return ok(await client.put("/v1/faces", json=given))


async def enrol(client, name: str) -> dict:
    return ok(await client.post("/v1/people/from-photo", params={"name": name}, content=b"photo"))


async def pass_by(api, window: int, face: str, person_id: str = "", key=GATE) -> str:
    """Store the event of a person with a face; return its id."""
    event = await api.see(key, window)
    assert await EventFaceStore(api.stores.database).save_face(key, event, face, person_id)
    return event


def who(events) -> list[str]:
    return [each["name"] or each["face"] or each["plate"] for each in events]


async def list_who(client, **params) -> list[str]:
    return who(ok(await client.get("/v1/events", params=params))["items"])


async def search_who(client, query: str) -> list[str]:
    return who(ok(await client.post("/v1/search", json={"query": query}))["items"])


async def dump_tables(api) -> dict[str, str]:
    """The rows of tenant `default` as text, of each table that the application may read."""
    async with api.stores.database.for_tenant("default") as transaction:
        tables = await transaction.fetch("""
            select relname::text from pg_class where relnamespace = 'kilocam'::regnamespace
            and relkind in ('r', 'p') and not relispartition and has_table_privilege(oid, 'select')
        """)
        query = 'select coalesce(jsonb_agg(each)::text, $$$$) from "{}" each'.format
        return {e["relname"]: await transaction.fetchval(query(e["relname"])) for e in tables}


async def tables_with(api, text: str) -> set[str]:
    await api.audit()  # stores the entries that wait
    return {name for name, rows in (await dump_tables(api)).items() if text in rows}
