"""The bus with a real server that is killed and frozen."""

import asyncio
import signal
from contextlib import aclosing
from dataclasses import replace
from pathlib import Path

import pytest
from nats.aio.client import Client
from nats.js.api import StreamConfig
from testlib.nats import Server

from kilocam.core import now_us
from kilocam.core.bus import (
    EVENTS_STREAM,
    WINDOWS_STREAM,
    Bus,
    BusBusy,
    BusConflict,
    BusTarget,
    BusUnavailable,
    KeyValueChange,
    KeyValueSynced,
    RevisionConflict,
    StreamPosition,
)
from kilocam.core.bus.errors import UnencodableMessage
from kilocam.core.metrics import MetricsPage
from kilocam.run.engines.nats import find_server

from .conftest import MEMOS, Memo, Note, connected, until

pytestmark = pytest.mark.asyncio


async def read_numbers(bus: Bus, partition: int) -> list[int]:
    """All current messages of a partition."""
    numbers = []
    async with aclosing(bus.read_partition(partition)) as notes:
        async for delivered in notes:
            assert isinstance(delivered.value, Note)
            numbers.append(delivered.value.number)
            if delivered.pending == 0:
                return numbers
    raise AssertionError


async def publish_all(bus: Bus, count: int, stored: set[int]) -> None:
    """Publish like a recorder: repeat with the same id until acknowledged."""

    async def one(number: int) -> None:
        await bus.send("gops.7.t.cam", Note(number=number), id=f"note-{number}", deadline_s=60)
        stored.add(number)

    waiting = iter(range(count))

    async def worker() -> None:
        for number in waiting:
            await one(number)
            await asyncio.sleep(0.005)

    async with asyncio.TaskGroup() as tasks:
        for _ in range(16):
            tasks.create_task(worker())


async def test_acknowledged_messages_survive_a_killed_server(
    server: Server,
) -> None:
    stored: set[int] = set()
    async with connected(server.target) as bus:
        publishing = asyncio.create_task(publish_all(bus, 2000, stored))
        for goal in (300, 800, 1300):
            while len(stored) < goal:
                assert not publishing.done(), repr(publishing.exception())
                await asyncio.sleep(0.01)
            server.kill()
            await until(lambda: not bus.connected)
            with pytest.raises(BusUnavailable):
                bus.publish("gops.7.t.cam", Note(number=0), id="x")
            server.again()
        await publishing
        numbers = await read_numbers(bus, 7)
    assert sorted(numbers) == list(range(2000))


async def test_bus_with_unsent_bytes_ends(server: Server) -> None:
    async def keep_sending(client: Client) -> None:
        while not client.is_closed:
            await client.publish("nowhere", b"unsent")
            await asyncio.sleep(0)

    async with asyncio.timeout(60), connected(server.target) as bus:
        sending = asyncio.create_task(keep_sending(bus._connection.session().client))
    await sending
    assert bus.restart_count == 0


async def test_frozen_server_raises_unavailable_and_loses_nothing(
    server: Server,
) -> None:
    stored: set[int] = set()
    async with connected(server.target) as bus:
        publishing = asyncio.create_task(publish_all(bus, 1000, stored))
        await until(lambda: len(stored) >= 300)
        server.signal(signal.SIGSTOP)
        with pytest.raises(BusUnavailable):
            await bus.publish("gops.8.t.cam", Note(number=0), id="while frozen")
        await until(lambda: not bus.connected)
        with pytest.raises(BusUnavailable):
            await bus.dead_letters.list()
        server.signal(signal.SIGCONT)
        await publishing
        numbers = await read_numbers(bus, 7)
    assert sorted(numbers) == list(range(1000))


async def test_bus_connects_to_a_server_started_later(stopped_server: Server) -> None:
    async with Bus(stopped_server.target, [], name="test") as bus:
        with pytest.raises(BusUnavailable):
            await bus.wait_connected(0.3)
        assert stopped_server.target.url in bus.problem
        assert "refuses" in bus.problem
        await asyncio.to_thread(stopped_server.start)
        await bus.wait_connected(20)
        assert bus.problem == ""


async def test_bus_connects_to_a_server_frozen_at_first(server: Server) -> None:
    async with connected(server.target):
        pass
    server.signal(signal.SIGSTOP)
    async with Bus(server.target, [], name="test") as bus:
        await until(lambda: "not answer" in bus.problem)
        server.signal(signal.SIGCONT)
        await bus.wait_connected(20)


async def test_same_id_is_stored_once(server: Server) -> None:
    async with connected(server.target) as bus:
        first = await bus.publish("gops.1.t.c", Note(number=1), id="a")
        second = await bus.publish("gops.1.t.c", Note(number=1), id="a")
        assert first == second
        assert await read_numbers(bus, 1) == [1]


async def test_full_publish_window_raises_busy_and_send_waits(server: Server) -> None:
    async with Bus(server.target, [*MEMOS], name="test", window=4) as bus:
        await bus.wait_connected(20)
        waiting = [bus.publish("gops.1.t.c", Note(number=n), id=str(n)) for n in range(4)]
        with pytest.raises(BusBusy):
            bus.publish("gops.1.t.c", Note(number=4), id="4")
        await bus.send("gops.1.t.c", Note(number=4), id="4")
        await asyncio.gather(*waiting)
        assert await read_numbers(bus, 1) == [0, 1, 2, 3, 4]


async def test_unencodable_message_is_refused_at_once(server: Server) -> None:
    async with connected(server.target) as bus:
        with pytest.raises(UnencodableMessage, match="schema"):
            bus.publish("gops.1.t.c", "text", id="a")
        with pytest.raises(UnencodableMessage, match="too large"):
            bus.publish("gops.1.t.c", Note(number=1, text="x" * 2_000_000), id="a")
        with pytest.raises(BusUnavailable, match=r"no stream.*nowhere\.x"):
            await bus.publish("nowhere.x", Note(number=1), id="a")


async def test_reader_continues_in_order_after_restarts(server: Server) -> None:
    async with connected(server.target) as bus:
        for number in range(10):
            await bus.send("gops.3.t.c", Note(number=number), id=str(number))
            await bus.send("gops.4.t.c", Note(number=100 + number), id=f"other-{number}")
        seen: list[int] = []
        position: StreamPosition | None = None
        async with aclosing(bus.read_partition(3)) as notes:
            async for delivered in notes:
                assert isinstance(delivered.value, Note)
                seen.append(delivered.value.number)
                position = delivered.position
                if len(seen) == 6:
                    break
        assert position is not None
        async with aclosing(
            bus.read_partition(3, after=StreamPosition.parse(str(position)))
        ) as notes:
            async for delivered in notes:
                assert isinstance(delivered.value, Note)
                seen.append(delivered.value.number)
                if len(seen) == 8:
                    server.kill()
                    server.again()
                    await bus.send("gops.3.t.c", Note(number=10), id="10", deadline_s=30)
                if len(seen) == 11:
                    break
    assert seen == list(range(11))


async def test_backlog_has_the_age_of_unread_messages(server: Server) -> None:
    async with connected(server.target) as bus:
        assert await bus.partition_backlog(3) is None
        await bus.send("gops.4.t.c", Note(number=0), id="another partition's")
        assert await bus.partition_backlog(3) is None
        for number in range(3):
            await bus.send("gops.3.t.c", Note(number=number), id=str(number))
        async with aclosing(bus.read_partition(3)) as notes:
            first, second, third = [await anext(notes) for _ in range(3)]
        unread = await bus.partition_backlog(3)
        assert unread is not None
        assert unread.since_us == pytest.approx(first.published_us, abs=2)  # of nanoseconds
        assert unread.upto == third.position
        rest = await bus.partition_backlog(3, after=first.position)
        assert rest is not None
        assert rest.since_us == pytest.approx(second.published_us, abs=2)
        assert rest.upto == third.position
        assert await bus.partition_backlog(3, after=third.position) is None
        # Of a stream that was made anew all lies behind.
        assert await bus.partition_backlog(3, after=StreamPosition(12345, 99)) == unread


async def test_recreated_stream_is_read_from_its_start(server: Server) -> None:
    async with connected(server.target) as bus:
        await bus.send("gops.3.t.c", Note(number=1), id="1")
        stale = StreamPosition(12345, 1)
        async with aclosing(bus.read_partition(3, after=stale)) as notes:
            delivered = await anext(notes)
        assert delivered.position.epoch != 12345
        assert delivered.value == Note(number=1)


async def test_no_message_overtakes_a_lost_one(server: Server) -> None:
    notes = [("gops.3.t", Note(number=number), str(number)) for number in range(6)]
    async with connected(server.target) as bus:
        assert await bus.send_in_order(notes[:2]) == 2
        assert await bus.send_in_order(notes[:3]) == 3  # two are duplicates
        assert await bus.send_in_order([notes[3], ("nowhere", *notes[4][1:]), notes[5]]) == 1
        assert await read_numbers(bus, 3) == [0, 1, 2, 3]
        assert await bus.send_in_order(notes[4:]) == 2
        assert await read_numbers(bus, 3) == [0, 1, 2, 3, 4, 5]


async def test_watcher_hears_of_messages_also_after_a_restart(server: Server) -> None:
    async with connected(server.target) as bus, aclosing(bus.watch("insights.a.>")) as news:
        async with asyncio.timeout(60):
            await anext(news)
            await bus.send("insights.a.gate", Note(number=1), id="1")
            await anext(news)
            server.kill()
            await asyncio.to_thread(server.again)
            await anext(news)
            await bus.send("insights.a.gate", Note(number=2), id="2", deadline_s=60)
            await anext(news)


async def test_new_only_reader_skips_old_messages(server: Server) -> None:
    async with connected(server.target) as bus:
        await bus.send("insights.a", Note(number=1), id="1")
        async with aclosing(bus.read(EVENTS_STREAM, "insights.>", new_only=True)) as notes:
            first = asyncio.create_task(anext(notes))
            number = 2
            while not first.done():
                await bus.send("insights.a", Note(number=number), id=str(number))
                await asyncio.wait([first], timeout=0.2)
                number += 1
        value = first.result().value
        assert isinstance(value, Note)
        assert value.number >= 2


async def test_unreadable_message_becomes_a_dead_letter(server: Server) -> None:
    async with connected(server.target, MEMOS) as newer, connected(server.target) as older:
        await newer.send("gops.5.t.c", Memo(text="hello"), id="memo")
        await newer.send("gops.5.t.c", Note(number=2), id="note")
        assert await read_numbers(older, 5) == [2]
        assert await read_numbers(older, 5) == [2]
        letters = await older.dead_letters.list()
        assert [(x.subject, x.body) for x in letters] == [("gops.5.t.c", b'{"text":"hello"}')]
        assert "memo/1" in letters[0].reason
        assert letters[0].headers["Kilocam-Schema"] == "memo/1"


async def test_reading_continues_after_an_invalid_message(server: Server) -> None:
    client = Client()
    target = server.target
    async with connected(target) as bus:
        await client.connect(target.url, user=target.user, password=target.password)
        for headers, body in [
            (None, b"\x00\xff"),
            ({"Kilocam-Schema": "note/1"}, b"{"),
            ({"Kilocam-Schema": "note/1"}, b'{"number": true}'),
            ({"Kilocam-Schema": "note/1"}, b'{"number": 1, "more": 2}'),
            ({"Kilocam-Schema": "note/1"}, b""),
        ]:
            await client.jetstream().publish("gops.6.t.c", body, headers=headers)
        await client.close()
        await bus.send("gops.6.t.c", Note(number=7), id="7")
        assert await read_numbers(bus, 6) == [7]
        reasons = [letter.reason for letter in await bus.dead_letters.list(limit=2)]
        reasons += [x.reason for x in await bus.dead_letters.list(after=2)]
        assert len(reasons) == 5
        assert "Kilocam-Schema" in reasons[0]
        assert "Note.number" in reasons[2]
        assert "more" in reasons[3]


async def test_bucket_has_compare_and_set(server: Server) -> None:
    bus = Bus(server.target, [], name="test")
    bucket = bus.key_value("notes", Note)
    async with bus:
        await bus.wait_connected(20)
        assert await bucket.get("a") is None
        revision = await bucket.create("a", Note(number=1))
        with pytest.raises(RevisionConflict):
            await bucket.create("a", Note(number=2))
        newer = await bucket.update("a", Note(number=2), revision)
        with pytest.raises(RevisionConflict):
            await bucket.update("a", Note(number=3), revision)
        with pytest.raises(RevisionConflict):
            await bucket.delete("a", revision)
        entry = await bucket.get("a")
        assert entry is not None
        assert (entry.value, entry.revision) == (Note(number=2), newer)
        await bucket.delete("a", newer)
        assert await bucket.get("a") is None
        await bucket.create("a", Note(number=4))
        await bucket.put("a", Note(number=5))


async def test_bucket_watch_continues_after_a_restart(server: Server) -> None:
    bus = Bus(server.target, [], name="test")
    bucket = bus.key_value("notes", Note)
    empty = bus.key_value("empty", Note)
    async with bus:
        await bus.wait_connected(20)
        async with aclosing(empty.watch()) as changes:
            assert await anext(changes) == KeyValueSynced(anew=False)
        await bucket.put("a", Note(number=1))
        await bucket.put("b", Note(number=2))
        await bucket.put("a", Note(number=3))
        async with aclosing(bucket.watch()) as changes:
            assert await anext(changes) == KeyValueChange("b", Note(number=2), 2)
            assert await anext(changes) == KeyValueChange("a", Note(number=3), 3)
            assert await anext(changes) == KeyValueSynced(anew=False)
            await bucket.delete("b")
            assert await anext(changes) == KeyValueChange("b", None, 4)
            server.kill()
            await until(lambda: not bus.connected)
            server.again()
            await bus.wait_connected(20)
            await bucket.put("c", Note(number=4))
            told = [await anext(changes)]
            while told[-1] != KeyValueChange("c", Note(number=4), 5):
                told.append(await anext(changes))
            assert set(told) <= {KeyValueSynced(anew=False), KeyValueChange("c", Note(number=4), 5)}


async def test_incompatible_external_stream_is_refused(
    server: Server,
) -> None:
    target = server.target
    client = Client()
    async with Bus(target, [], name="first") as bus:
        await bus.wait_connected(20)
    await client.connect(target.url, user=target.user, password=target.password)
    await client.jetstream().delete_stream(WINDOWS_STREAM)
    await client.jetstream().add_stream(StreamConfig(name=WINDOWS_STREAM, subjects=["gops.only"]))
    await client.close()
    async with Bus(target, [], name="second") as bus:
        await until(lambda: "GOPS" in bus.problem)
        with pytest.raises(BusConflict):
            await bus.dead_letters.list()
        for part in (target.url, "gops.only", "gops.>", "bus.url"):
            assert part in bus.problem
        assert "\n" not in bus.problem


async def test_stream_limits_are_updated_on_the_embedded_server_only(
    server: Server,
) -> None:
    target = server.target
    async with connected(target):
        pass
    client = Client()
    await client.connect(target.url, user=target.user, password=target.password)
    stream = client.jetstream()
    config = (await stream.stream_info(EVENTS_STREAM)).config
    await stream.update_stream(config.evolve(max_age=3600.0))
    foreign = BusTarget(url=target.url, user=target.user, password=target.password)
    async with connected(foreign) as bus:
        assert bus.sync == "unknown"
    assert (await stream.stream_info(EVENTS_STREAM)).config.max_age == 3600.0
    async with connected(target) as bus:
        assert bus.sync == "always"
    assert (await stream.stream_info(EVENTS_STREAM)).config.max_age == 7 * 86400.0
    await client.close()


async def test_external_server_that_stores_nothing_is_reported(
    server: Server, caplog: pytest.LogCaptureFixture
) -> None:
    foreign = replace(server.target, ours=False)
    async with Bus(foreign, [], name="reader", ack_s=2, check_every_s=0.05) as bus:
        await until(lambda: not bus.problem)
        server.limit_files(1000)
        await until(lambda: "stores no messages" in bus.problem)
        assert bus.connected
        assert caplog.text.count("stores no messages") == 1
        server.kill()
        server.again()
        await until(lambda: not bus.problem)


async def test_wrong_login_is_reported(server: Server) -> None:
    async with connected(server.target):
        pass
    wrong = BusTarget(url=server.target.url, user="kilocam", password="wrong")
    async with Bus(wrong, [], name="test") as bus:
        await until(lambda: "login" in bus.problem)
        assert wrong.url in bus.problem
        assert "bus.url" in bus.problem
        assert wrong.password not in bus.problem
        assert "\n" not in bus.problem


@pytest.mark.parametrize(("setting", "found"), [("always", "always"), ("10s", "late")])
async def test_sync_setting_is_detected(
    stopped_server: Server, tmp_path: Path, setting: str, found: str
) -> None:
    """A login of the system account may ask; JetStream itself works in other accounts only."""
    port = stopped_server.engine.access.port
    config = tmp_path / "foreign.conf"
    config.write_text(
        f'listen: "127.0.0.1:{port}"\n'
        f'jetstream {{ store_dir: "{tmp_path}/store", sync_interval: {setting} }}\n'
        "accounts {\n"
        '  SYS { users: [{user: "sys", password: "s"}]\n'
        '        exports: [{service: "$SYS.REQ.SERVER.PING.JSZ"}] }\n'
        '  APP { jetstream: enabled, users: [{user: "app", password: "a"}]\n'
        '        imports: [{service: {account: SYS, subject: "$SYS.REQ.SERVER.PING.JSZ"}}] }\n'
        "}\n"
        "system_account: SYS\n"
    )
    stopped_server.start_with((str(find_server()), "-c", str(config)))
    target = BusTarget(url=f"nats://app:a@127.0.0.1:{port}")
    assert target.redacted_url == f"nats://127.0.0.1:{port}"
    async with connected(target) as bus:
        assert bus.sync == found


async def test_metrics_count_sent_messages(server: Server) -> None:
    page = MetricsPage(process="recorder-0", role="recorder")
    async with connected(server.target) as bus:
        bus.register_metrics(page.metrics("bus"))
        await bus.send("gops.1.t.c", Note(number=1), id="a")
        await bus.send("gops.1.t.c", Note(number=1), id="a")
        labels = '{process="recorder-0",role="recorder"}'
        lines = page.text().splitlines()
    assert f"kilocam_bus_stored_total{labels} 2.0" in lines
    assert f"kilocam_bus_duplicates_total{labels} 1.0" in lines
    assert f"kilocam_bus_connected{labels} 1.0" in lines


async def test_reader_continues_after_its_consumer_was_forgotten(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in (("_BATCH", 1), ("_PROMPT_S", 0.2), ("_QUIET_EXPIRES_S", 3600)):
        monkeypatch.setattr(f"kilocam.core.bus.pull_consumer.{name}", value)
    monkeypatch.setattr("kilocam.core.bus.pull_consumer._SILENCE_S", 0.5)
    async with connected(server.target) as bus, aclosing(bus.read_partition(5)) as notes:
        for number in (1, 2):
            await bus.send("gops.5.t", Note(number=number), id=str(number))
        assert (await anext(notes)).value == Note(number=1)
        manager = bus._connection.session().client.jsm()
        [consumer] = await manager.consumers_info(WINDOWS_STREAM)
        await manager.delete_consumer(WINDOWS_STREAM, consumer.name)
        await asyncio.sleep(0.2)  # the input: a pause of the reader
        assert (await anext(notes)).value == Note(number=2)


async def test_age_limit_deletes_only_older_messages_beside_erased_ones(
    server: Server,
) -> None:
    async with connected(server.target) as bus:
        await bus.limit_age(0, now_us())
        times_us = []
        for number in range(9):
            times_us.append(now_us())
            await bus.send("gops.7.t.cam", Note(number=number), id=str(number), deadline_s=60)
        await bus.erase(WINDOWS_STREAM, "gops.>", lambda body: b"4" in body or b"5" in body)
        for first, left in ((0, [0, 1, 2, 3, 6, 7, 8]), (1, [1, 2, 3, 6, 7, 8]), (5, [6, 7, 8])):
            await bus.limit_age(0, times_us[first])
            assert await read_numbers(bus, 7) == left
        await bus.limit_age(0, now_us())
        await bus.send("gops.7.t.cam", Note(number=9), id="9", deadline_s=60)
        assert await read_numbers(bus, 7) == [9]
