"""Two machines lose all but their backups, and follow docs/how-to/backup.md onto new servers."""

import asyncio
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

import asyncpg
import pytest
from testlib.cluster import Cluster, Machine, running_cluster
from testlib.recorder_harness import wait_until
from tests.released.make_data import EVENTS, SECONDS, add_walkers, fill
from tests.released.server import Server
from tests.released.stored import TENANTS, describe, describe_access

pytestmark = pytest.mark.full
MANUAL = (Path(__file__).parents[2] / "docs/how-to/backup.md").read_text()
ENCRYPT = "[storage]\nencrypt = true\n"


def prepare_server(cluster: Cluster) -> None:
    """Run the manual's statements; afterwards the cluster knows only the ordinary login."""
    script = re.search(r"```sql\n(.*?)```", MANUAL, re.DOTALL)[1]
    server = cluster.database_url.rpartition("/")[0]

    async def run() -> bool:
        for name, part in zip(
            ("postgres", "kilocam"), script.split("\\connect kilocam"), strict=True
        ):
            try:
                connection = await asyncpg.connect(f"{server}/{name}")
            except OSError, asyncpg.CannotConnectNowError:
                return False
            for statement in filter(str.strip, part.split(";")):
                await connection.execute(statement)
            await connection.close()
        return True

    wait_until(lambda: asyncio.run(run()), 60, "Postgres")
    cluster.database_url = f"postgresql://admin:secret@{server.rpartition('@')[2]}/kilocam"


def replace_servers(cluster: Cluster) -> None:
    cluster.postgres.send_signal(signal.SIGINT)
    cluster.nats.kill()
    for name in ("postgres", "nats"):
        getattr(cluster, name).wait(60)
        shutil.rmtree(cluster.folder / name)
    cluster.start_nats()
    cluster.start_postgres()


def follow_manual(cluster: Cluster, machine: Machine, command: str) -> None:
    line = re.search(rf"^ *(kilocam {command} /mnt/nas/{machine.name} .*)$", MANUAL, re.MULTILINE)[
        1
    ]
    words = shlex.split(line.replace("/mnt/nas", str(cluster.folder / "nas")))
    began = time.monotonic()
    subprocess.run([sys.executable, "-m", *words], cwd=machine.folder, check=True, timeout=120)
    print(f"{line}: {time.monotonic() - began:.1f} s")


def test_installation_of_two_machines_is_restored_onto_a_new_postgres() -> None:
    with running_cluster(namespaces=False) as cluster:
        prepare_server(cluster)
        cameras = cluster.simulate(2)
        first = cluster.add("first", roles="recorder,control,api", settings=ENCRYPT)
        second = cluster.add("second", roles="recorder,control", settings=ENCRYPT)
        wait_until(lambda: len(cluster.states()) == 2, 120, "both machines")
        server, start = Server(first.url, cluster.token), datetime.now(UTC).isoformat()
        for n, (tenant, machine) in enumerate(zip(TENANTS, (first, second), strict=True)):
            camera = {
                "id": f"gate-{n}",
                "url": cameras.url(n),
                "labels": [f"machine={machine.name}"],
            }
            server.send(f"/v1/cameras?tenant={tenant}", camera)
        cluster.wait_settled(2, machines=2)
        time.sleep(2 * SECONDS)  # the length of the footage is the input
        secrets = fill(server, first.data, first.config, start)
        end = datetime.now(UTC).isoformat()
        time.sleep(SECONDS)  # for the last pictures before `end`

        def stored():
            return describe(server, start, end), describe_access(server, secrets)

        before = stored()
        for n, tenant in enumerate(TENANTS):
            assert len(before[0][tenant]["events"]) >= EVENTS
            assert before[0][tenant]["cameras"][f"gate-{n}"]["pictures"][0] > 0
            print(tenant, before[0][tenant]["cameras"][f"gate-{n}"]["pictures"][0], "pictures")
        cursor = server.get("/v1/alerts?after=0&limit=100")["items"][-1]["id"]
        for machine in (first, second):
            assert machine.installation.data.footage_keys.exists()
            follow_manual(cluster, machine, "backup")

        old_url = cluster.database_url
        for machine in (first, second):
            machine.kill()
            shutil.rmtree(machine.data)
        replace_servers(cluster)
        prepare_server(cluster)
        for machine in (first, second):
            machine.config.write_text(
                machine.config.read_text().replace(old_url, cluster.database_url)
            )
            follow_manual(cluster, machine, "restore")
        for machine in (first, second):
            machine.start()
        cluster.wait_settled(2, machines=2)
        wait_until(lambda: len(first.lines("ready http")) == 2, 120, "the API")
        footage = f"/v1/cameras/gate-1/footage?tenant=second&from={start[:19]}Z&to={end[:19]}Z"
        wait_until(lambda: server.get(footage)["ranges"], 60, "the footage of the other machine")
        assert stored() == before

        asyncio.run(add_walkers(first.data, first.config))
        alerts = f"/v1/alerts?after={cursor}&limit=100"
        wait_until(lambda: len(server.get(alerts)["items"]) == EVENTS, 60, "alerts of new events")
        for machine in (first, second):
            assert "Traceback" not in machine.log.read_text()
