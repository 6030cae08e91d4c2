"""Numbers with units, as people type them."""

import pytest

from kilocam.cli.planning.quantities import (
    BIT_RATE,
    CAMERAS,
    DAYS,
    LINK,
    PRICE,
    TERABYTES,
    VIEWERS,
    parse_codec,
    parse_picture_size,
)
from kilocam.core import ConfigError


@pytest.mark.parametrize(
    ("quantity", "value", "texts"),
    [
        (BIT_RATE, 2e6, ["2M", "2m", "2 Mbit/s", "2Mbps", "2 MBit", "2Mb/s", "2", "2000", " 2 M "]),
        (BIT_RATE, 2e6, ["2000000", "2,000,000", "2.000.000", "2 000 kbit/s", "2\u00a0Mbit/s"]),
        (BIT_RATE, 2.5e6, ["2,5", "2.5", "2,5M", "2500k"]),
        (BIT_RATE, 256e3, ["256k", "256", "256 Kbps", "0.256", "0,256M", ".256"]),
        (CAMERAS, 10_000, ["10000", "10,000", "10.000", "10 000", "10'000", "10k"]),
        (VIEWERS, 1500, ["1,500", "1.5k", "1,5k"]),
        (DAYS, 14, ["14", "14d", "14 days", "2w", "2 Weeks", "336h"]),
        (DAYS, 1.5, ["1,5", "36h"]),
        (PRICE, 6.5, ["6.50", "6,5"]),
        (TERABYTES, 0.5, ["500GB", "0.5", "0,5 TB"]),
        (LINK, 2.5e9, ["2.5G", "2,5", "2.5 GbE", "2500 Mbit/s"]),
    ],
)
def test_spellings_of_one_value(quantity, value, texts):
    assert {text: quantity.parse(text) for text in texts} == dict.fromkeys(texts, value)


@pytest.mark.parametrize(
    ("quantity", "keyword", "texts"),
    [
        (BIT_RATE, "bytes", ["2MB", "2 MB/s", "250 kBps", "2 MiB/s", "2 Mbyte/s"]),
        (BIT_RATE, "not understood", ["", "fast", "-2", "2x", "nan", "inf", "1e6", "2..5", "٢"]),
        (BIT_RATE, "too small", ["0", "2k", "2 bit/s"]),
        (BIT_RATE, "too large", ["2G", "9" * 20]),
        (BIT_RATE, "can mean 2048", ["2,048k", "2.048"]),
        (CAMERAS, "whole", ["2.5", "1,5"]),
        (CAMERAS, "too small", ["0"]),
        (VIEWERS, "can mean", ["1.500k"]),
        (DAYS, "not understood", ["3m", "30 d 2 h"]),
        (PRICE, "currency", ["$20", "20 €"]),
    ],
)
def test_refusals_name_the_cause(quantity, keyword, texts):
    for text in texts:
        with pytest.raises(ConfigError, match=keyword):
            quantity.parse(text)


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("1920x1080", (1920, 1080)),
        ("704 X 576", (704, 576)),
        ("2688\u00d71520", (2688, 1520)),
        ("2560*1440", (2560, 1440)),
        ("1080p", (1920, 1080)),
        ("720P", (1280, 720)),
        ("4MP", (2560, 1440)),
        ("2 megapixels", (1920, 1080)),
        ("1,44 mp", (1600, 900)),
        ("4K", (3840, 2160)),
        ("Full HD", (1920, 1080)),
    ],
)
def test_picture_size_is_read_as_people_type_it(text, size):
    assert parse_picture_size(text) == size


@pytest.mark.parametrize("text", ["", "1080", "4", "0MP", "16x9", "1920x", "99999x1080", "4MB"])
def test_other_picture_size_is_refused(text):
    with pytest.raises(ConfigError, match="1920x1080"):
        parse_picture_size(text)


def test_codec_has_several_names():
    assert [parse_codec(each) for each in ("H.264", "avc", "h265", "HEVC")] == [
        "h264",
        "h264",
        "h265",
        "h265",
    ]
