"""Chooses the discovery messages that an output reads from its broker. Does no I/O.

Mosquitto drops what exceeds 1,000 waiting messages for a client, and a camera has about 30. So an
output subscribes to one entity of each device, and then to the devices that it has found.
"""

import json
from collections.abc import Callable

from kilocam.alerts.outputs.home_assistant.entities import MAX_CONFIG_BYTES, parse_config
from kilocam.core.settings import StreamSettings

_MAX_DEVICES = 20_000
"""Maximum number of devices to subscribe to, because a broker can make up any number."""
_DEVICES_PER_TURN = 50


class EntityDiscovery:
    """Finds an output's entities at the broker by subscribing to their discovery topics.

    `has_output` tells whether the tenant has an output of a given name.
    """

    def __init__(self, stream: StreamSettings, has_output: Callable[[str], bool]) -> None:
        self._stream = stream
        self._has_output = has_output
        self._prefix = stream.home_assistant_prefix
        self.first_filters = [
            f"{self._prefix}/binary_sensor/+/person/config",
            f"{self._prefix}/switch/+/+/config",
        ]
        self.is_shared = False
        """Whether another output of the tenant has announced entities at this broker."""
        self._is_subscribed: dict[str, bool] = {}
        """For each device found, whether its discovery topics are subscribed to on this
        connection."""

    def reset(self) -> None:
        """Forget the subscriptions, because a new connection has none."""
        self._is_subscribed = dict.fromkeys(self._is_subscribed, False)

    def take_filters(self) -> list[str]:
        """The next topic filters to subscribe to."""
        devices = [id_ for id_, is_done in self._is_subscribed.items() if not is_done]
        self._is_subscribed |= dict.fromkeys(devices[:_DEVICES_PER_TURN], True)
        return [f"{self._prefix}/+/{id_}/+/config" for id_ in devices[:_DEVICES_PER_TURN]]

    def may_take_over(self, topic: str, payload: bytes) -> bool:
        """Note a discovery message; return whether this output is responsible for its entity."""
        if len(payload) > MAX_CONFIG_BYTES or not parse_config(self._stream, topic, payload):
            return False
        device = topic.split("/")[-3]
        if len(self._is_subscribed) < _MAX_DEVICES:
            self._is_subscribed.setdefault(device, False)
        owner = self._owner(payload)
        if owner and owner != self._stream.name and self._has_output(owner):
            self.is_shared = True
            return False
        # Not before that: if it were removed first, no later run would find the rest of its device.
        return self._is_subscribed.get(device, False)

    def _owner(self, payload: bytes) -> str:
        """The name of the output that announced an entity, from its availability topic."""
        status = str(json.loads(payload).get("availability_topic", ""))
        return status.removeprefix(f"kilocam/{self._stream.tenant}/").removesuffix("/status")
