"""The entities of Home Assistant, with their topics and discovery messages.

See https://www.home-assistant.io/integrations/mqtt/#mqtt-discovery
"""

import json
import re
import zlib
from dataclasses import dataclass
from typing import Literal

from kilocam.core.settings import StreamSettings
from kilocam.core.types.object_classes import SOUND
from kilocam.events.kinds.event_attributes import DELIVERED, FACE_KNOWN, FACE_STRANGER, STATE, TAKEN
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.fleet.camera_details import id_from_name

MAX_CONFIG_BYTES = 16_384
"""Larger discovery messages are those of other programs, and are not parsed."""
ON, OFF, UNKNOWN = "ON", "OFF", "None"
COMMAND_SUFFIX = "/set"


@dataclass(frozen=True, slots=True)
class HomeEntity:
    """An entity; `path` is the end of its topic, and its id within the device."""

    path: str
    name: str
    device_class: str = ""
    platform: Literal["binary_sensor", "sensor", "switch", "image", "camera"] = "binary_sensor"
    options: tuple[str, ...] = ()
    """The values of a sensor, if all are known; automations then offer them."""


GROUP_SENSORS = (
    HomeEntity("person", "person", "occupancy"),
    HomeEntity("vehicle", "vehicle", "motion"),
    HomeEntity("cycle", "cycle", "motion"),
    HomeEntity("animal", "animal", "occupancy"),
    HomeEntity(SOUND, SOUND, "sound"),
)
"""The sensors for groups of classes. Each one's path is also the search word for its events."""
ANY_FAULT = HomeEntity("fault", "fault", "problem")
FAULT_SENSORS: dict[str, HomeEntity] = {
    label: HomeEntity(f"fault/{label}", label.replace("_", " "), "problem")
    for label in FAULT_LABELS
}
PICTURE = HomeEntity("picture", "last event", platform="image")
LIVE = HomeEntity("live", "live", platform="camera")
NOTIFICATIONS = HomeEntity("notifications", "notifications", platform="switch")
AWAY = HomeEntity("away", "away", platform="switch")
PROBLEM = HomeEntity("problem", "problem", "problem")
ALARM_SOUND_PATHS = (f"{SOUND}/breaking-glass", f"{SOUND}/smoke-alarm")
"""Sensors that every camera with audio gets at once, not at their first event: automations are
written before the first fire."""
PARCEL = HomeEntity("parcel", "last parcel", platform="sensor", options=(DELIVERED, TAKEN))
PARCEL_SENSORS = {each: HomeEntity(f"parcel/{each}", f"parcel {each}") for each in PARCEL.options}
FACE_SENSORS = {
    FACE_KNOWN: HomeEntity(f"face/{FACE_KNOWN}", "known person", "occupancy"),
    FACE_STRANGER: HomeEntity(f"face/{FACE_STRANGER}", "stranger", "occupancy"),
}
FACE_NAME = HomeEntity("face/name", "name of person", platform="sensor")


def may_be_retained(topic: str) -> bool:
    """Whether the broker may retain a topic. Names must be erasable, live pictures fresh."""
    return not topic.endswith(f"/{FACE_NAME.path}") and topic.split("/")[3:] != [LIVE.path]


def person_path(person_id: str) -> str:
    """The pseudo sensor path that is on while this enrolled person is at a camera."""
    return f"{FACE_NAME.path}/{person_id}"


def state_sensor(name: str, states: tuple[str, ...]) -> HomeEntity:
    """The sensor of a state box. "Bay 1" and "Bay #1" get different ids."""
    id_, name_key = id_from_name(name), name.casefold()
    if id_.replace("-", " ") != name_key:
        id_ = f"{id_[:50]}-{zlib.crc32(name_key.encode()) & 0xFFFF:04x}"
    return HomeEntity(f"{STATE}/{id_}", name, platform="sensor", options=states)


def zone_sensor(name: str, title: str = "") -> HomeEntity:
    """The sensor of a zone."""
    return HomeEntity(f"zone/{name}", f"zone {title or name}", "occupancy")


def class_sensor(path: str) -> HomeEntity | None:
    """The sensor for `class/NAME` or `sound/NAME`; None for other paths."""
    kind, _, name = path.partition("/")
    words = name.replace("-", " ")
    if kind == SOUND and name:
        return HomeEntity(path, f"sound {words}", "sound")
    return HomeEntity(path, words) if kind == "class" else None


@dataclass(frozen=True, slots=True)
class HomeDevice:
    """A device in Home Assistant: a camera or, if `camera` is empty, the tenant itself."""

    tenant: str
    camera: str = ""

    @property
    def _id(self) -> str:
        return f"kilocam_{self.tenant}_{self.camera}" if self.camera else f"kilocam-{self.tenant}"

    def topic(self, entity: HomeEntity) -> str:
        """The topic of an entity's state or picture."""
        return "/".join(filter(None, ("kilocam", self.tenant, self.camera, entity.path)))

    @property
    def problems_topic(self) -> str:
        """The topic with the list of problems, which is the attributes of the entity `PROBLEM`."""
        return f"kilocam/{self.tenant}/problems"

    def config_topic(self, entity: HomeEntity, prefix: str) -> str:
        """The discovery topic of an entity; an empty message removes the entity."""
        return f"{prefix}/{entity.platform}/{self._id}/{entity.path.replace('/', '_')}/config"

    def config(self, entity: HomeEntity, device_name: str, availability_topic: str) -> str:
        """The discovery message of an entity."""
        object_id = re.sub("[^a-z0-9]+", "_", f"{self.camera or device_name.lower()} {entity.path}")
        config: dict[str, object] = {
            "name": entity.name,
            "unique_id": f"{self._id}_{entity.path}",
            "default_entity_id": f"{entity.platform}.{object_id}",
            "availability_topic": availability_topic,
            "device": {"identifiers": [self._id], "name": device_name, "manufacturer": "Kilocam"},
        }
        if entity.platform == "image":
            config |= {"image_topic": self.topic(entity), "content_type": "image/jpeg"}
        elif entity.platform == "camera":
            config["topic"] = self.topic(entity)
        elif entity.platform == "sensor":
            config["state_topic"] = self.topic(entity)
        else:
            config |= {"state_topic": self.topic(entity), "payload_on": ON, "payload_off": OFF}
        if entity.platform == "switch":
            config["command_topic"] = self.topic(entity) + COMMAND_SUFFIX
        if entity is PROBLEM:
            config["json_attributes_topic"] = self.problems_topic
        if entity.device_class:
            config["device_class"] = entity.device_class
        if entity.options:
            config |= {"device_class": "enum", "options": entity.options}
        if entity in FAULT_SENSORS.values():
            config["entity_category"] = "diagnostic"
        return json.dumps(config)


def parse_config(
    stream: StreamSettings, topic: str, payload: bytes
) -> tuple[str, HomeEntity] | None:
    """Camera and entity of a discovery message; None unless Kilocam sent it for this tenant."""
    tenant, prefix = stream.tenant, stream.home_assistant_prefix
    try:
        config = json.loads(payload)
        state = str(config.get("state_topic") or config.get("topic") or config["image_topic"])
    except ValueError, KeyError, AttributeError, RecursionError:
        return None
    if topic == HomeDevice(tenant).config_topic(AWAY, prefix):
        return "", AWAY
    name = "[a-z0-9_-]{1,63}"
    if not (found := re.fullmatch(f"kilocam/{tenant}/({name})/({name}(?:/{name})?)", state)):
        return None
    camera, path = found.groups()
    fixed = {each.path: each for each in (PICTURE, LIVE, NOTIFICATIONS)}
    entity = fixed.get(path, HomeEntity(path, path))
    if topic.startswith(f"{prefix}/sensor/"):
        entity = HomeEntity(path, path, platform="sensor")
    is_own = HomeDevice(tenant, camera).config_topic(entity, prefix) == topic
    return (camera, entity) if is_own else None
