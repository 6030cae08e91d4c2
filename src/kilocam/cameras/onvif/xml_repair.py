"""Repairs the faults of cameras' XML at which a forgiving parser would silently lose content.

libxml2 keeps an undeclared prefix in the tag, drops `&word`, and after any error may drop `&amp;`.
"""

import re

_MAX_PREFIX_COUNT = 64
_ONVIF = "http://www.onvif.org"
_USUAL_NAMESPACES = {
    **dict.fromkeys(("s", "env", "soap", "SOAP-ENV"), "http://www.w3.org/2003/05/soap-envelope"),
    **dict.fromkeys(("wsa", "wsa5"), "http://www.w3.org/2005/08/addressing"),
    "xsi": "http://www.w3.org/2001/XMLSchema-instance",
    "wsnt": "http://docs.oasis-open.org/wsn/b-2",
    "tt": f"{_ONVIF}/ver10/schema",
    "tds": f"{_ONVIF}/ver10/device/wsdl",
    "trt": f"{_ONVIF}/ver10/media/wsdl",
    "tev": f"{_ONVIF}/ver10/events/wsdl",
    "tptz": f"{_ONVIF}/ver20/ptz/wsdl",
    "trc": f"{_ONVIF}/ver10/recording/wsdl",
    "tse": f"{_ONVIF}/ver10/search/wsdl",
    "trp": f"{_ONVIF}/ver10/replay/wsdl",
}
"""The prefixes of the specifications' examples. zeep needs the right namespace."""
_ENTITIES = {"amp": 38, "lt": 60, "gt": 62, "quot": 34, "apos": 39}
_DECLARED_ENCODING = re.compile(
    rb"""<\?xml[^>]{0,60}encoding=["']"""
    rb"""(gb2312|gbk|gb18030|big5|iso-8859-(?:[1-9]|1[013-6])|windows-125[0-8])["']""",
    re.IGNORECASE,
)
"""An XML document names its encoding. Cameras that name another than these send UTF-8."""
_CONTROLS = re.compile("[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
_DECLARATION = re.compile(r"\A[^<]*(?:<\?xml[^>]*>)?")
_AMPERSAND = re.compile(
    r"(<!\[CDATA\[.*?(?:\]\]>|\Z)|&#[0-9]{1,7};|&#x[0-9a-fA-F]{1,6};)|&(?:(amp|lt|gt|quot|apos);)?",
    re.DOTALL,
)
_PREFIX = re.compile(r"<([A-Za-z_][\w.-]{0,30}):|\s([A-Za-z_][\w.-]{0,30}):\w{1,40}=", re.ASCII)
_ROOT = re.compile(r"<([A-Za-z_][^\s<>/]*)([^>]*)")


def repair_xml(content: bytes) -> bytes:
    """The same document in UTF-8, with each `&` escaped and each prefix declared."""
    declared = _DECLARED_ENCODING.search(content[:200])
    text = content.decode(declared[1].decode() if declared else "utf-8", errors="replace")
    text = _DECLARATION.sub("", _CONTROLS.sub("", text))
    text = _AMPERSAND.sub(lambda found: found[1] or f"&#{_ENTITIES[found[2] or 'amp']};", text)
    return _declare_prefixes(text).encode()


def _declare_prefixes(text: str) -> str:
    """Declare them at the root; a declaration further inside still has priority."""
    if (root := _ROOT.search(text)) is None:
        return text
    used = dict.fromkeys(found[1] or found[2] for found in _PREFIX.finditer(text))
    declared = {"xml", "xmlns", *re.findall(r"xmlns:([\w.-]{1,31})\s*=", root[2])}
    missing = [prefix for prefix in used if prefix not in declared][:_MAX_PREFIX_COUNT]
    added = "".join(
        f' xmlns:{prefix}="{_USUAL_NAMESPACES.get(prefix, f"urn:undeclared:{prefix}")}"'
        for prefix in missing
    )
    return text[: root.end(1)] + added + text[root.end(1) :]
