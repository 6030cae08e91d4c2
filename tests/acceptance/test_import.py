"""Imports with kills, and on several machines behind a proxy."""

import httpx
import pytest
from bench import import_kills
from testlib.cluster import running_cluster
from testlib.load_balancer import load_balancer
from testlib.process_tree import with_own_cpu_share
from testlib.recorder_harness import wait_until
from testlib.video_import import import_video

pytestmark = [pytest.mark.full, pytest.mark.needs("ffmpeg", "models", "campus-film")]
ENCRYPT = "[storage]\nencrypt = true\n"


def test_killed_import_ends_like_an_undisturbed_one() -> None:
    checks = import_kills.measure(minutes=120, seed=2, encrypt=True)
    assert not import_kills.print_checks(checks)


@pytest.mark.needs("nginx", "haproxy")
def test_import_passes_a_proxy_and_reaches_the_recording_machine(tmp_path) -> None:
    film = import_kills.make_film(tmp_path, 5)
    with film.open("ab") as file:  # a box without meaning, larger than other requests may be
        file.write((size := 12 << 20).to_bytes(4, "big") + b"free" + bytes(size - 8))
    with running_cluster(namespaces=False) as cluster:
        api = cluster.add("a", roles="control,api,analyst", settings=ENCRYPT, start=False)
        recorder = cluster.add("b", roles="recorder", settings=ENCRYPT, start=False)
        for machine in (api, recorder):
            machine.enter = with_own_cpu_share([])
            machine.start()
        wait_until(cluster.states, 240, "the API")
        results, headers = [], {"Authorization": f"Bearer {cluster.token}"}
        for kind in ("nginx", "haproxy"):
            with (
                load_balancer(kind, tmp_path, [f"{api.address}:{api.http_port}"] * 2) as url,
                httpx.Client(base_url=url, headers=headers, timeout=60) as http,
            ):
                wait_until(lambda: http.get("/v1/uploads/limits").is_success, 120, "a recorder")
                results.append(import_video(http, film, "film", import_kills.START))
        assert [round(each["stored_s"]) for each in results] == [300, 0]
        day = {"camera": "film", "from": "2021-03-04T00:00:00Z", "to": "2021-03-05T00:00:00Z"}
        assert (events := api.call("GET", "/v1/events", query=day)["items"])
        assert [each["events"] for each in results] == [len(events), 0]
        assert results[0]["notes"] == []
        assert [len([*e.data.glob("footage/*_import_*")]) for e in (api, recorder)] == [0, 1]
        assert not [*recorder.data.glob("footage/.uploads/*/*")]
        for machine in (api, recorder):
            assert "Traceback" not in machine.log.read_text()
