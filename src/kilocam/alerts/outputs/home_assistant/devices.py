"""Compares the entities that a tenant has with those that the broker has. Does no I/O."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from kilocam.alerts.outputs.home_assistant.entities import (
    ALARM_SOUND_PATHS,
    ANY_FAULT,
    AWAY,
    FACE_NAME,
    FACE_SENSORS,
    FAULT_SENSORS,
    GROUP_SENSORS,
    LIVE,
    MAX_CONFIG_BYTES,
    NOTIFICATIONS,
    OFF,
    ON,
    PARCEL,
    PARCEL_SENSORS,
    PICTURE,
    PROBLEM,
    UNKNOWN,
    HomeDevice,
    HomeEntity,
    class_sensor,
    parse_config,
    person_path,
    state_sensor,
    zone_sensor,
)
from kilocam.alerts.outputs.home_assistant.interfaces import HomeCamera, HomeState
from kilocam.core.settings import StreamSettings
from kilocam.fleet import DEFAULT_TENANT

MAX_CLASS_SENSORS = 50
"""Maximum number of class sensors of one camera, as other programs can report any number of
classes."""
MAX_MESSAGES = 500
"""Roughly the most messages published in one turn, so that events do not wait until a thousand
cameras are announced."""
MAX_TAKEN_OVER = 30_000
"""Maximum number of entities from earlier runs that wait to be compared; a broker can make up any
number."""
_MAX_STATE_LENGTH = 255
"""Longest state of a sensor that Home Assistant accepts."""
_PAYLOADS: Mapping[object, str] = {True: ON, False: OFF, None: UNKNOWN, "": UNKNOWN}


class HomeDevices:
    """Tracks an output's retained messages at the broker, and computes those to publish.

    The camera "" stands for the tenant's own device.
    """

    def __init__(self, stream: StreamSettings, availability_topic: str) -> None:
        self._stream = stream
        self._availability_topic = availability_topic
        self._pictures = {PICTURE: stream.pictures, LIVE: stream.live}
        self._class_sensors = defaultdict[str, set[HomeEntity]](set)
        """For each camera, its sensors for single classes. Each is added at its first event, and
        stays."""
        self._retained = defaultdict[str, dict[str, str | None]](dict)
        """By camera and topic: the retained payload at the broker; None if it is unknown or a
        picture."""
        self._compared: dict[str, object] = {}
        """For each camera, the state from which its messages were last computed, to skip it if
        unchanged."""
        self._taken_over = Counter[str]()
        self._taken_over_count = 0

    def reset(self) -> None:
        """Publish everything again, since a restarted broker may have lost it."""
        self._compared.clear()
        for camera, topics in self._retained.items():
            self._retained[camera] = dict.fromkeys(topics)

    def note_retained(self, topic: str, payload: bytes) -> None:
        """Take over an entity of an earlier run, to update or remove it."""
        if self._taken_over_count >= MAX_TAKEN_OVER or len(payload) > MAX_CONFIG_BYTES:
            return
        if found := parse_config(self._stream, topic, payload):
            camera, entity = found
            self._taken_over[camera] += 1
            self._taken_over_count += 1
            for each in (topic, HomeDevice(self._stream.tenant, camera).topic(entity)):
                self._retained[camera].setdefault(each)
            self._add_class_sensor(camera, entity.path)
            self._compared.pop(camera, None)

    def take_changes(
        self, state: HomeState, active: Mapping[str, Collection[str]]
    ) -> list[tuple[str, str]]:
        """The next topics and payloads to publish; call `reset` if that fails."""
        changes: list[tuple[str, str]] = []
        for id_ in dict.fromkeys(("", *self._compared, *active, *state.cameras, *self._retained)):
            paths = frozenset(active.get(id_, ()))
            inputs = (state.cameras.get(id_), paths) if id_ else replace(state, cameras={})
            if self._compared.get(id_) == inputs:
                continue
            wanted, before = dict(self._messages(id_, state, paths)), self._retained.pop(id_, {})
            self._taken_over_count -= self._taken_over.pop(id_, 0)
            changes += [(topic, "") for topic in before if topic not in wanted]
            changes += [(t, text) for t, text in wanted.items() if text and text != before.get(t)]
            if wanted:
                self._retained[id_], self._compared[id_] = wanted, inputs
            else:
                self._compared.pop(id_, None)
                self._class_sensors.pop(id_, None)
            if len(changes) >= MAX_MESSAGES:
                break
        return changes

    def _messages(
        self, id_: str, state: HomeState, paths: Collection[str]
    ) -> Iterator[tuple[str, str | None]]:
        tenant = self._stream.tenant
        device = HomeDevice(tenant, id_)
        entities: Mapping[HomeEntity, bool | str | None]
        if camera := state.cameras.get(id_):
            name, entities = camera.name, self._entities(id_, camera, paths)
        elif not id_:
            name = "Kilocam" if tenant == DEFAULT_TENANT else f"Kilocam {tenant}"
            entities = {AWAY: state.is_away} if self._stream.switches else {}
            if state.problems:
                entities = {**entities, PROBLEM: state.has_problems}
                yield device.problems_topic, state.problems
        else:
            return
        for entity, value in entities.items():
            topic = device.config_topic(entity, self._stream.home_assistant_prefix)
            yield topic, device.config(entity, name, self._availability_topic)
            payload = _PAYLOADS.get(value, str(value))
            yield device.topic(entity), None if entity in (PICTURE, LIVE) else payload

    def _entities(
        self, id_: str, camera: HomeCamera, paths: Collection[str]
    ) -> Mapping[HomeEntity, bool | str]:
        """A camera's entities with their states."""
        found = {NOTIFICATIONS: not camera.is_muted} if self._stream.switches else {}
        if camera.is_in_region:
            return found
        for path in (*(ALARM_SOUND_PATHS if camera.has_audio else ()), *paths):
            self._add_class_sensor(id_, path)
        zones = (zone_sensor(*each) for each in camera.zones)
        found |= {e: e.path in paths for e in (*GROUP_SENSORS, *zones, *self._class_sensors[id_])}
        found[ANY_FAULT] = bool(camera.faults)
        found |= {sensor: label in camera.faults for label, sensor in FAULT_SENSORS.items()}
        found |= {e: True for e, is_on in self._pictures.items() if is_on}
        return {**found, **dict(_recognition_sensors(camera, paths))}

    def _add_class_sensor(self, camera: str, path: str) -> None:
        if (sensor := class_sensor(path)) and len(self._class_sensors[camera]) < MAX_CLASS_SENSORS:
            self._class_sensors[camera].add(sensor)


def _recognition_sensors(
    camera: HomeCamera, paths: Collection[str]
) -> Iterator[tuple[HomeEntity, bool | str]]:
    """The sensors of states, parcels and faces, where these are switched on."""
    yield from ((state_sensor(each.name, each.states), each.state) for each in camera.boxes)
    if camera.last_parcel is not None:
        yield PARCEL, camera.last_parcel
        yield from ((each, each.path in paths) for each in PARCEL_SENSORS.values())
    if camera.names is not None:
        names = sorted(name for id_, name in camera.names.items() if person_path(id_) in paths)
        yield FACE_NAME, ", ".join(filter(None, names))[:_MAX_STATE_LENGTH]
        yield from ((each, each.path in paths) for each in FACE_SENSORS.values())
