"""Moves a tenant to a second Postgres server and back, while it records and searches.

    python -m bench.tenant_move
    python -m bench.tenant_move --cameras 1 --rows 2000 --idle

The cameras are tiny and quiet; the analyst stores their windows. A tenth of the old rows are
events, a tenth their tracks, the others windows. The tenant and a neighbour on each server write
five events a second. The first server is 10^10 change numbers ahead of the second.
"""

import asyncio
import json
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from bench.slow_site_link import list_events
from testlib.event_probes import (
    EventProbe,
    count_missing,
    databases,
    following,
    repeating,
    tenant_command,
)
from testlib.many_events import EventSeed, seed_events
from testlib.postgres import PostgresServer, open_directory
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_checks, within
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.tenant_rows import advance_change_numbers, checksums, seed_windows
from testlib.tiny_cameras import tiny_cameras

from kilocam.core import now_us
from kilocam.core.database import ADMIN, ControlDatabase, SchemaLocation, TenantDatabase
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.partitions import PARTITIONED_TABLES, day_of
from kilocam.fleet.tenant_moves import TenantMoves

Receivers = dict[str, Callable[[], set[str]]]
"""The ids of the events that each receiver has."""
_OLD_US = (now_us() // DAY_US - 2) * DAY_US
"""Only the first server has this day, and nothing changes its rows."""


@contextmanager
def _webhook(received: set[str]) -> Iterator[str]:
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            received.update([each["id"] for each in body["items"]])
            self.send_response_only(204)
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()


def _alerts(it: RunningKilocam) -> set[str]:
    found, after = [], 0
    while (page := it.get_json(f"/v1/alerts?after={after}&limit=500"))["items"]:
        found, after = [*found, *(each["event"]["id"] for each in page["items"])], page["after"]
    assert len(found) == len(set(found)), "an alert is doubled"
    return set(found)


async def _seed(control: ControlDatabase, database: TenantDatabase, rows: int) -> None:
    for table in PARTITIONED_TABLES:
        await control.make_partition(SchemaLocation(), table, f"{day_of(_OLD_US):%F}")
    seed = EventSeed(
        cameras=[f"old{n}" for n in range(100)],
        count=rows // 10,
        labels=["car"],
        from_us=_OLD_US,
        to_us=_OLD_US + 20 * HOUR_US,
    )
    await seed_events(database, seed)
    await seed_windows(control, "default", rows - 2 * seed.count, _OLD_US)


async def _measure(it: RunningKilocam, receivers: Receivers, rows: int, idle: bool) -> list[Check]:
    await tenant_command(it, "add", "near", "--shard", "home")
    await tenant_command(it, "add", "away", "--shard", "far")
    async with databases(it) as (control, database):
        async with database.for_tenant("near"):  # keeps the move from switching
            await TenantMoves(control).order("near", "far")
            assert "(moving to far)" in await tenant_command(it, "list", "--long")
            assert "stays on shard home" in await tenant_command(it, "move", "near", "--cancel")
        await _seed(control, database, rows)
        it.post_json("/v1/searches", {"name": "people", "query": "person"})
        old_day = partial(checksums, control, tenant="default", like=f"%{day_of(_OLD_US):%Y%m%d}")
        before = await old_day("home")
        checks = [at_least("old rows", sum(count for count, _ in before.values()), rows)]
        own, *others = (EventProbe(it, database, name) for name in ("default", "near", "away"))
        receivers["event stream"] = lambda: set(own.received)

        async def search() -> None:
            assert (await asyncio.to_thread(it.post_json, "/v1/search", {"query": "car"}))["items"]
            await asyncio.sleep(0.8)

        async def check_receivers(when: str) -> None:
            await own.write()
            for name, found in receivers.items():
                missed = await count_missing(set(own.written), found)
                checks.append(at_most(f"{when}: missed by the {name}", missed, 0))

        async with following(own, *others):
            await check_receivers("before")
            await advance_change_numbers(control)
            for source, target in (("home", "far"), ("far", "home")):
                writers = others if idle and target == "far" else [own, *others]
                began, to = time.monotonic(), f"to {target}"
                async with repeating(search, *(each.write for each in writers)):
                    said = await tenant_command(it, "move", "default", "--to", target)
                left = await checksums(control, source, "default")
                checks += [
                    Check(f"{to}: seconds", round(time.monotonic() - began)),
                    within(f"{to}: pause, s", float(said.split()[-2]), 2),
                    at_least(f"{to}: equal checksums", await old_day(target) == before, 1),
                    at_most(f"{to}: tables with rows left behind", len(left), 0),
                ]
                await check_receivers(to)
            return [
                *checks,
                at_most("missed by neighbours", sum([await e.count_missed() for e in others]), 0),
                within("longest write of the tenant, s", own.longest_write_s, 2),
                within(
                    "longest delay of a neighbour, s", max(e.longest_delay_s for e in others), 1
                ),
            ]


def prove(cameras: int, rows: int, *, idle: bool) -> list[Check]:
    """Move there and back."""
    with ExitStack() as stack:
        folder, hooked = stack.enter_context(open_directory()), set()
        far = PostgresServer(folder)
        far.start()
        stack.callback(far.discard)
        asyncio.run(far.serves())
        settings = (
            f'[[database.shard]]\nname = "far"\nurl = "{far.url(ADMIN, "kilocam")}"\n'
            '[[stream]]\nname = "hook"\nkind = "webhook"\nclasses = ["person"]\nsince = "all"\n'
            f'url = "{stack.enter_context(_webhook(hooked))}"\nsecret = "at-least-16-characters"\n'
        )
        receivers: Receivers = {"webhook": hooked.copy}
        if idle:
            centre = stack.enter_context(running_kilocam(cameras=1, roles="recorder,control,api"))
            centre.wait_ready()
            token = centre.post_json("/v1/tokens", {"role": "site", "name": "north"})["token"]
            settings += f'[edge]\ncentre = "{centre.url}"\ntoken = "{token}"\npictures = false\n'
            receivers["central server"] = lambda: set(list_events(centre, "north-cam0"))
        groups = tiny_cameras(folder, people=0, moving=0, quiet=cameras)
        it = stack.enter_context(running_kilocam(groups=groups, extra=settings))
        receivers["saved search"] = partial(_alerts, it)
        try:
            it.wait_ready()
            it.wait_recording()
            wait_until(lambda: asyncio.run(_has_shards(it)), 60, "the second shard")
            checks = asyncio.run(_measure(it, receivers, rows, idle))
        finally:
            print(*it.lines("WARNING")[-30:], *it.lines("ERROR")[-30:], sep="\n", file=sys.stderr)
        it.stop()
        recorded = it.recorded()
        return [
            *checks,
            at_most(
                "gaps and differences in footage", len(recorded.gaps + recorded.differences), 0
            ),
            at_most("tracebacks", len(it.lines("Traceback")), 0),
        ]


async def _has_shards(it: RunningKilocam) -> bool:
    async with databases(it) as (control, _):
        return not any(each.problem for each in await control.survey())


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=100,
        rows=1_000_000,
        idle=(
            False,
            "the tenant has no events on its way there, and is a site of a central server",
        ),
    )
    return print_checks(prove(options.cameras, options.rows, idle=options.idle))


if __name__ == "__main__":
    sys.exit(main())
