"""A wrong value anywhere in Frigate's settings gives cameras or a message, never a password."""

import json
import random
from pathlib import Path

import yaml

from kilocam.cameras.setup.frigate.conversion import convert_settings
from kilocam.core import ConfigError

SAMPLE = Path(__file__).parents[3] / "fakes/frigate.yml"
VALUES = [None, True, -1, 0, 1e300, "", "x", "nan", "1,2,3", "rtsp://[", [], [None], {}, {"a": [1]}]


def places(value):
    if isinstance(value, dict | list):
        for key in list(value) if isinstance(value, dict) else range(len(value)):
            yield value, key
            yield from places(value[key])


def test_wrong_values_are_reported_without_the_password():
    clean = json.dumps(yaml.safe_load(SAMPLE.read_text()))
    for seed in range(300):
        rng, settings = random.Random(seed), json.loads(clean)
        for parent, key in rng.sample(list(places(settings)), 3):
            parent[key] = rng.choice(VALUES)
        try:
            data = json.dumps(settings).encode()
            cameras, left_out = convert_settings(data, {"FRIGATE_PASSWORD": "hidden"})
            shown = str([left_out, *((each.problem, each.notes) for each in cameras)])
        except ConfigError as error:
            shown = str(error)
        assert "hidden" not in shown
