"""Faulty XML loses no content, and no named address leaves the configured host."""

from xml.sax.saxutils import escape

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.cameras.onvif.addresses import parse_device_url, service_address, without_host
from kilocam.cameras.onvif.soap import parse_body
from kilocam.cameras.onvif.xml_repair import repair_xml
from kilocam.cameras.onvif.xml_values import find_one

PREFIXES = st.sampled_from(["tt", "wsa", "x-1", "SOAP-ENV"])
FAULTS = st.sampled_from([b"", b"\x01", b"\xff", b"&", b"&nbsp;", b"<![CDATA[&]]>", b"<y:z/>"])
PARTS = st.sampled_from([*":/@[]?#%&. \n1", "http://", "evil", "80", "99999", "ü"])


@settings(max_examples=60)
@given(PREFIXES, FAULTS, st.text("a1&=?/#ü", min_size=1), st.booleans(), st.booleans())
def test_text_survives_the_faults_around_it(prefix, fault, text, is_escaped, has_junk):
    written = escape(text) if is_escaped else text
    inner = f'<{prefix}:Uri {prefix}:n="1" Value="{written}">{written}</{prefix}:Uri>'
    content = b'<?xml version="1.0"?><s:Envelope><s:Body><R><N>%b</N>%b</R></s:Body></s:Envelope>'
    response = parse_body(b"\r\n\0" * has_junk + content % (fault, inner.encode()))
    found = find_one(response, "Uri")
    assert (found.text, found.get("Value")) == (text, text)


@settings(max_examples=60)
@given(st.binary())
def test_repair_gives_utf8(content):
    repaired = repair_xml(b'<?xml version="1.0" encoding="gb2312"?><a>' + content)
    assert repaired.decode().startswith("<a")


@given(st.lists(PARTS, max_size=12).map("".join).filter(str.strip))
def test_named_address_stays_on_the_configured_host(named):
    device = parse_device_url("http://cam:81")
    for each in (named, without_host(named)):
        url = service_address(each, device, named)
        assert (url.scheme, url.hostname, url.username) == ("http", "cam", None)
        assert 0 < (url.port or 80) < 1 << 16
        assert url.path[:1] in ("", "/")


def test_first_of_a_list_of_addresses_is_used():
    assert without_host("http://10.0.0.9/events \n http://[fe80::1]/events") == "/events"
