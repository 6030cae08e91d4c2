"""An output finds its entities although the broker drops long lists of retained messages."""

import pytest
from paho.mqtt.client import topic_matches_sub
from testlib.clock import FakeClock
from tests.fakes.memory_home import MemoryHome

from kilocam.alerts.outputs.home_assistant.bridge import HomeBridge
from kilocam.alerts.outputs.home_assistant.discovery import EntityDiscovery
from kilocam.core.settings import StreamSettings

STREAM = StreamSettings(name="home", kind="mqtt", url="mqtt://broker", switches=True)
MAX_QUEUED = 20


@pytest.mark.asyncio
async def test_all_entities_are_found_with_short_queues():
    home = MemoryHome(*(f"camera-{number}" for number in range(10)))
    bridge = HomeBridge(STREAM, home, FakeClock(), "kilocam/default/renamed/status")
    entities = {t: text.encode() for t, text in await bridge.update([]) if t.endswith("/config")}
    discovery = EntityDiscovery(STREAM, lambda name: name == "home")
    found, filters = set(), discovery.first_filters
    while filters:
        for each in filters:
            sent = [topic for topic in entities if topic_matches_sub(each, topic)][:MAX_QUEUED]
            found |= {topic for topic in sent if discovery.may_take_over(topic, entities[topic])}
        filters = discovery.take_filters()
    assert len(found) > 5 * MAX_QUEUED
    assert found == set(entities)


@pytest.mark.parametrize("prefix", ["a/#", "+", "a//b", "/a", "$SYS"])
def test_prefix_must_be_a_plain_topic(prefix):
    with pytest.raises(ValueError, match="no MQTT topic"):
        StreamSettings(name="home", kind="mqtt", url="mqtt://broker", discovery_prefix=prefix)
