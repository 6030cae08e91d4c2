"""Damaged answers to a probe give devices at the sender's address or nothing, never an error."""

import random
from urllib.parse import urlsplit

from kilocam.cameras.onvif.discovery_messages import read_answer
from kilocam.cameras.simulate.onvif import SimulatedDevice
from kilocam.cameras.simulate.onvif.discovery import write_match

HOST = "192.0.2.7"
URL = f"http://{HOST}:8000/onvif/device_service"
ANSWER = write_match(SimulatedDevice(), URL, "ours")


def read(data):
    return read_answer(data, HOST, {"ours"})


def test_damaged_answers_are_read_or_ignored():
    chance = random.Random(1)
    assert read(ANSWER)
    for _ in range(1000):
        data = bytearray(ANSWER)
        for _ in range(chance.randint(1, 2)):
            at = chance.randrange(len(data))
            inserted = chance.choice([b"", b":", b"%0a", b"<b/>", chance.randbytes(2)])
            data[at : at + chance.choice([0, 1, 45])] = inserted
        for device in read(bytes(data)):
            assert urlsplit(device.onvif_url).hostname == HOST
            assert (device.name + device.model).isprintable()


def test_other_answers_are_ignored():
    for data in (
        ANSWER.replace(b"ours", b"theirs"),
        ANSWER.replace(b"onvif.org", b"printers.example"),
        ANSWER.replace(b"<s:Envelope", b'<!DOCTYPE a [<!ENTITY b "c">]><s:Envelope'),
        ANSWER.decode().replace("UTF-8", "UTF-16").encode("utf-16-le"),
        ANSWER.replace(b"<s:Body>", b"<s:Body>" + b"<a>" * 1500 + b"</a>" * 1500),
        ANSWER.replace(b":8000", b":8000@192.0.2.8"),
        ANSWER.replace(b":8000", b":99999"),
    ):
        assert read(data) == []


def test_own_address_is_chosen_among_several():
    several = f"http://[fe80::1]/a http://169.254.1.1/a https://{HOST}/a {URL}"
    assert [each.onvif_url for each in read(ANSWER.replace(URL.encode(), several.encode()))] == [
        URL
    ]
