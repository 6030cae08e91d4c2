"""Any text gives a value in the range or a refusal, never another error."""

import random
from contextlib import suppress

from kilocam.cli.planning import quantities
from kilocam.core import ConfigError

PARTS = [*"0019.,,' _-kMGB%/\n\0é²", "000", "bit/s", "days", "e9", "9" * 30]
SIZE_PARTS = [*"019.,x* -pK\0²", "1080", "MP", "9" * 30]


def test_any_text_is_read_or_refused():
    chance = random.Random(1)
    kinds = [each for each in vars(quantities).values() if isinstance(each, quantities.Quantity)]
    for _ in range(10_000):
        kind = chance.choice(kinds)
        text = "".join(chance.choices(PARTS, k=chance.randrange(7)))
        with suppress(ConfigError):
            assert kind.least <= kind.parse(text) <= kind.most, text


def test_any_picture_size_is_read_or_refused():
    chance = random.Random(1)
    for _ in range(10_000):
        text = "".join(chance.choices(SIZE_PARTS, k=chance.randrange(5)))
        with suppress(ConfigError):
            assert min(quantities.parse_picture_size(text)) > 0, text
