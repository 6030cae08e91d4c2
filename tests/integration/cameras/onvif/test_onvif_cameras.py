"""The work of the process `onvif` for each camera, against the simulated device."""

import asyncio
import contextlib
from dataclasses import replace
from pathlib import Path

import pytest
from tests.fakes.onvif_schema import check_answers

from kilocam.cameras.exchange.assignment_file import AssignedCamera, write_assignment
from kilocam.cameras.exchange.device_report_exchange import DeviceReportSender
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif import detection_joiner, subscription
from kilocam.cameras.onvif.service.cameras import OnvifCameras, OnvifServices
from kilocam.cameras.onvif.service.event_writer import CameraEventWriter, EventJournal
from kilocam.cameras.onvif.service.saved_subscriptions import SavedSubscriptions
from kilocam.cameras.simulate.onvif import DeviceProfile, SimulatedDevice
from kilocam.core import CameraKey, SystemClock
from kilocam.core.data_dir import DataDir
from kilocam.core.types.camera_options import CameraOptions
from kilocam.events.kinds.analysis_results import ResultDeferred, ResultRejected
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent
from kilocam.run.installation.local_assignments import recorded_elsewhere
from kilocam.run.installation.onvif_demand import OnvifDemand

KEY = CameraKey("default", "gate")


def assigned(url: str, password: str = "secret", **options) -> AssignedCamera:
    return AssignedCamera(
        tenant=KEY.tenant,
        camera=KEY.camera,
        url=f"rtsp://admin:{password}@127.0.0.1/a",
        options=CameraOptions(onvif_url=url, **options),
        keep_us=1,
    )


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


class Process:
    def __init__(self, device, tasks):
        self.device, self.events, self.offsets = device, {}, []
        self.services = OnvifServices(
            pin_folder=Path("unused"),
            clock=SystemClock(),
            events=CameraEventWriter(self._save),
            reports=DeviceReportSender(),
            report_clock_offset=self._note_offset,
        )
        self.cameras = OnvifCameras(self.services, tasks, TenantNetworks({}))

    async def _save(self, events):
        self.events |= {event.label: event for event in events}

    async def _note_offset(self, _key, offset_us):
        self.offsets.append(offset_us)

    @property
    def report(self):
        return self.services.reports.reports.get(KEY)

    async def serve(self, **options):
        await self.cameras.assign([assigned(self.device.url, **options)])
        await until(lambda: self.report)


@contextlib.asynccontextmanager
async def running(*tasks, **options):
    async with SimulatedDevice(user="admin", password="secret", **options) as device:
        process = Process(device, tasks)
        writing = asyncio.create_task(process.services.events.run())
        try:
            yield process
        finally:
            await process.cameras.assign([])
            writing.cancel()
            await asyncio.wait([writing])


@pytest.mark.asyncio
async def test_detections_become_events_at_our_time():
    async with running(clock_offset_s=7200, named_host="inner.invalid") as process:
        device, before_us = process.device, SystemClock().wall_us()
        device.fire("vehicle")  # an initial state
        await process.serve()
        await until(lambda: process.report.known_since_us)
        for kind in ("motion", "person", "line", "input"):
            device.fire(kind)
        await until(lambda: len(process.events) == 5)
        device.fire("person", False)
        await until(lambda: process.events["person"].end_us > process.events["person"].start_us)
        assert before_us <= process.events["person"].start_us <= SystemClock().wall_us()
        assert process.offsets[0] == pytest.approx(7200e6, abs=60e6)
        assert process.report.model == "Simulated camera"
        await process.cameras.assign([recorded_elsewhere(assigned(device.url))])
        assert (process.report, device.events.subscription_count) == (None, 0)
        check_answers(device)


@pytest.mark.asyncio
async def test_detections_of_another_channel_are_dropped():
    own = DeviceProfile("1", "rtsp://recorder.invalid/a?unicast=true", video_source="first")
    other = DeviceProfile("2", "rtsp://recorder.invalid/b", video_source="sensor")
    async with running(profiles=[own, other]) as process:
        await process.serve()
        await until(lambda: process.report.is_subscribed)
        process.device.fire("person")  # it names the source "sensor"
        process.device.fire("input")
        await until(lambda: process.events)
        assert set(process.events) == {"input"}


@pytest.mark.asyncio
async def test_unmatched_channel_gets_no_detections_and_says_so():
    channels = [DeviceProfile(e, f"rtsp://recorder.invalid/{e}", video_source=e) for e in "bc"]
    async with running(profiles=channels) as process:
        await process.serve(camera_events="replace")
        await until(lambda: "several channels" in process.report.problem)
        process.device.fire("person")
        process.device.fire("input")
        await until(lambda: process.events)
        assert (set(process.events), process.report.is_relied_on) == ({"input"}, False)


@pytest.mark.asyncio
async def test_lost_end_is_found_by_asking_for_the_states(monkeypatch):
    monkeypatch.setattr(detection_joiner, "REPEAT_US", 0)
    monkeypatch.setattr(detection_joiner, "UNPROVEN_US", 600_000_000)
    monkeypatch.setattr(subscription, "STATES_EVERY_S", 0)
    monkeypatch.setattr(subscription, "PULL_S", 1)
    async with running() as process:
        process.device.fire("person")
        await process.serve()
        await until(lambda: process.device.calls.count("SetSynchronizationPoint") > 2)
        assert process.report.is_active
        first = process.events["person"]
        with monkeypatch.context() as patch:
            patch.setattr(process.device.events, "send", lambda *_: None)
            process.device.fire("person", False)
        await until(lambda: not process.report.is_active)
        assert (process.events["person"].id, first.is_resumed) == (first.id, True)


@pytest.mark.asyncio
async def test_waiting_events_survive_a_crash(tmp_path):
    data, stored = DataDir(tmp_path), []
    event = ReportedEvent(key=KEY, source=EventSource.CAMERA, label="line", start_us=1, end_us=1)
    newest = [replace(event, end_us=2), replace(event, label="person", is_resumed=True)]

    async def save(events):
        stored.extend(events)

    for states in ([[event], newest[:1]], [newest[1:]], []):
        writer = CameraEventWriter(save)
        journal = EventJournal(data.waiting_detections, writer)
        await journal.load()
        for added in states:
            writer.add(added)
            await journal.save()
        with data.waiting_detections.open("ab") as file:
            file.write(b'{"key": ["def')
    assert OnvifDemand(data.assignments).has_appeared()
    await writer.flush()
    await journal.save()
    assert (stored, [each.id for each in stored]) == (newest, [each.id for each in newest])
    assert not OnvifDemand(data.assignments).has_appeared()


@pytest.mark.asyncio
async def test_subscription_is_renewed():
    async with running() as process:
        process.device.events.max_lifetime_s = 2
        await process.serve()
        await until(lambda: "Renew" in process.device.calls)
        check_answers(process.device)


@pytest.mark.asyncio
async def test_restarted_camera_is_subscribed_again_and_not_relied_on_meanwhile():
    async with running() as process:
        await process.serve(camera_events="trigger")
        await until(lambda: process.report.is_relied_on)
        await process.device.close()
        await until(lambda: process.report.problem)
        assert not process.report.is_relied_on
        process.device.clock_offset_s = -1e9
        await process.device.start()
        await until(lambda: process.report.is_relied_on)
        process.device.events.forget_subscriptions()
        process.device.fire("person")
        await until(lambda: "person" in process.events and not process.report.problem)


@pytest.mark.asyncio
async def test_detections_of_a_network_outage_are_fetched_afterwards(monkeypatch):
    async with running() as process:
        device = process.device
        await process.serve(camera_events="trigger")
        await until(lambda: process.report.is_relied_on)
        monkeypatch.setattr(device.events, "forget_subscriptions", lambda: None)
        await device.close()
        await until(lambda: process.report.problem)
        device.fire("line")
        await device.start()
        await until(lambda: "line" in process.events and process.report.is_relied_on)
        assert device.events.subscription_count == 1


@pytest.mark.asyncio
async def test_detections_between_two_processes_are_fetched_with_their_time(tmp_path, monkeypatch):
    async with running() as process:
        device = process.device

        async def start():
            process.services = replace(process.services, subscriptions=SavedSubscriptions(tmp_path))
            process.cameras = OnvifCameras(process.services, [], TenantNetworks({}))
            await process.serve()

        await start()
        await until(lambda: any(tmp_path.glob("*.json")))
        await process.cameras.close()
        monkeypatch.setattr(device.events, "forget_subscriptions", lambda: None)
        await device.close()  # ends the request that the stopped process has left open
        await device.start()
        device.clock_offset_s = -200
        device.fire("line")
        device.clock_offset_s, fired_us = 0, SystemClock().wall_us() - 200_000_000
        await start()
        await until(lambda: "line" in process.events)
        assert process.events["line"].start_us == pytest.approx(fired_us, abs=60e6)


@pytest.mark.asyncio
async def test_wrong_login_is_reported_and_a_new_one_is_used_at_once():
    async with running() as process:
        await process.serve(password="wrong", camera_events="off")
        await until(lambda: "login" in process.report.problem)
        await process.serve(camera_events="off")
        await until(lambda: process.report.is_connected)
        assert "CreatePullPointSubscription" not in process.device.calls


@pytest.mark.asyncio
async def test_further_task_gets_a_device_that_has_no_events():
    models = []

    async def task(camera):
        models.append((await (await camera.device()).read_information()).model)

    async with running(task) as process:
        del process.device.services["events"]
        await process.serve()
        await until(lambda: models and "camera_events" in process.report.problem)
        assert process.report.is_connected


@pytest.mark.asyncio
async def test_events_wait_for_the_database_and_a_refused_one_is_counted():
    stored, away = [], {"away"}

    async def save(events):
        if events[0].key.tenant in away:
            raise ResultDeferred("later")
        if any(event.label == "bad" for event in events):
            raise ResultRejected("never")
        stored.extend((event.key.tenant, event.end_us) for event in events)

    event = ReportedEvent(key=KEY, source=EventSource.CAMERA, label="line", start_us=1, end_us=1)
    writer = CameraEventWriter(save)
    writer.add([replace(event, key=CameraKey("away", "c")), event, replace(event, label="bad")])
    writer.add([replace(event, end_us=2)])
    with pytest.raises(ResultDeferred):
        await writer.flush()
    away.clear()
    await writer.flush()
    assert (stored, writer.lost_count, writer.waiting_count) == (
        [("default", 2), ("away", 1)],
        1,
        0,
    )


def test_process_is_needed_only_for_an_onvif_camera_of_this_machine(tmp_path):
    class Plain:
        def seal(self, text, _context):
            return text

    demand, file, camera = OnvifDemand(tmp_path), tmp_path / "recorder-1.json", assigned("http://a")
    assert not demand.has_appeared()
    write_assignment(file, [assigned(""), recorded_elsewhere(camera)], Plain())
    assert not demand.has_appeared()
    write_assignment(file, [camera], Plain())
    assert demand.has_appeared()
