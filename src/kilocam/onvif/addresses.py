"""The addresses of a device's services, always on the host that the user configured.

A camera behind a router names its inner address, and a hostile one could name any host to have the
login sent there.
"""

from urllib.parse import SplitResult, quote, urlsplit

from kilocam.core import redact_camera_url
from kilocam.onvif.errors import OnvifAnswerError, OnvifError

MAX_ADDRESS_LENGTH = 2000
_DEFAULT_PORTS = {"http": 80, "https": 443}
_URL_MARKS = "%/:?@!$&'()*+,;=[]"


def parse_device_url(text: str) -> SplitResult:
    """The address of a device service; without a path, the one that the standard fixes.

    Raises:
        OnvifError: it is no HTTP address.
    """
    url = _split(text.partition("#")[0])
    if url is None or url.scheme not in _DEFAULT_PORTS or not _is_host(url.hostname or ""):
        raise OnvifError(
            f"{redact_camera_url(text)!r} is no ONVIF address; "
            "write it as http://HOST/onvif/device_service"
        )
    path = url.path if url.path.strip("/") else "/onvif/device_service"
    return url._replace(netloc=url.netloc.rpartition("@")[2], path=path)


def read_fingerprint(text: str) -> str:
    """From `#sha256=` at the end of an address: the only certificate to accept."""
    return text.partition("#sha256=")[2].replace(":", "").lower()


def on_configured_host(named: str, device: SplitResult) -> SplitResult:
    """An address that the camera named, with the configured host and without a login.

    Raises:
        OnvifAnswerError: it is no address.
    """
    url = _split(named)
    if url is None or not url.scheme or not url.netloc:
        raise OnvifAnswerError(f"ONVIF device {device.netloc} names an invalid address")
    host = device.hostname or ""
    host = f"[{host}]" if ":" in host else host
    return url._replace(netloc=f"{host}:{url.port}" if url.port else host)


def service_address(named: str, device: SplitResult, named_device: str) -> SplitResult:
    """Where to call a service; `named_device` is the device service as the camera names it.

    A service on the port of the device service is called on the configured port, which a router may
    forward. An encrypted connection is never given up for a plain one.
    """
    url, inner = on_configured_host(named, device), _split(named_device) or device
    if url.scheme != device.scheme or _port(url) == _port(inner):
        return url._replace(scheme=device.scheme, netloc=device.netloc)
    return url


def _port(url: SplitResult) -> int | None:
    return url.port or _DEFAULT_PORTS.get(url.scheme)


def _is_host(host: str) -> bool:
    try:
        return bool(host.encode("idna"))
    except UnicodeError:
        return False


def _split(text: str) -> SplitResult | None:
    if not text or len(text) > MAX_ADDRESS_LENGTH:
        return None
    try:
        url = urlsplit(quote(text.strip(), safe=_URL_MARKS))
        _ = url.port
    except ValueError:
        return None
    return url
