"""Any name, tag or typed text gives a time in the past or none, never another error."""

import random
from contextlib import suppress
from zoneinfo import ZoneInfo

from kilocam.cameras.importing.camera_names import suggest_camera
from kilocam.cameras.importing.start_times import find_start, parse_start
from kilocam.core import ConfigError, check_id

PARTS = [*"019-_.:/\\+ TZ\0²\udc80", "2024-05-21", "19000101", "3/4/2024", "23:59", "130509", "pm"]
PARTS += ["240521", "UTC", "EST", "-0500", "+14", "May", "2024Y05M21D13H", "_F", "ch1"]
NOW = 18 * 10**14


def test_any_text_is_read_or_refused():
    chance, zone = random.Random(1), ZoneInfo("Europe/Berlin")
    for _ in range(10_000):
        name, tag = ("".join(chance.choices(PARTS, k=chance.randrange(9))) for _ in range(2))
        found = find_start(name, {"date": tag}, zone, NOW)
        assert found.start_us is None or 0 < found.start_us <= NOW, (name, tag)
        check_id("camera", suggest_camera(name.replace("\udc80", " ")) or "none")
        with suppress(ConfigError):
            assert isinstance(parse_start(name, zone), int)
