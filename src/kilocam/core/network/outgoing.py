"""Connections out of a company's network: through its proxy, and with its own authorities."""

import re
import ssl
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

from kilocam.core.errors import ConfigError

_PEM = re.compile(rb"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----")
_PROXY = re.compile(
    r"(?:(?P<scheme>\w+)://)?(?:(?P<user>[^:]*)(?::(?P<password>.*))?@)?"
    r"(?P<host>[\w-]{1,63}(?:\.[\w-]{1,63})*\.?|\[[0-9a-fA-F:.]+\])(?::(?P<port>\d{1,5}))?/?",
    re.ASCII,
)


def create_client_context(authority: str = "") -> ssl.SSLContext:
    """Trusts the system's authorities, `SSL_CERT_FILE`, and those in the file `authority`. Blocks.

    Raises:
        ConfigError: that file cannot be read, or has no certificate.
    """
    context = ssl.create_default_context()
    # The same with each Python. Since 3.13 the default refuses authorities without a key usage,
    # such as those of Zscaler and easy-rsa (python/cpython 133564).
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authority:
        try:
            data = Path(authority).read_bytes()
            context.load_verify_locations(cadata=b"\n".join(_PEM.findall(data)).decode() or data)
        except ssl.SSLError, ValueError:
            raise ConfigError(f"{authority} has no certificate as PEM (in UTF-8) or DER") from None
        except OSError as error:
            raise ConfigError(f"{authority} cannot be read: {error.strerror}") from None
    return context


def normalise_proxy(text: str) -> str:
    """The address of an HTTP proxy as a URL. Its login may have any characters, also escaped ones.

    Raises:
        ValueError: it is no such address. The text does not quote it.
    """
    if not (text := text.strip()):
        return ""
    parts = _PROXY.fullmatch(text)
    scheme = (parts["scheme"] or "http").lower() if parts else ""
    if not parts or scheme not in ("http", "https") or not 0 < int(parts["port"] or 1) < 1 << 16:
        raise ValueError(
            "write an HTTP proxy as http://host:3128 or http://user:password@host:3128"
        )
    user, password = (quote(unquote(parts[each] or ""), safe="") for each in ("user", "password"))
    if "%3A" in user:  # RFC 7617 section 2
        raise ValueError("the user's name has a colon, which no proxy accepts")
    login = f"{user}:{password}@" if user or password else ""
    port = f":{parts['port']}" if parts["port"] else ""
    return f"{scheme}://{login}{parts['host']}{port}"


def describe_proxy(proxy: str) -> str:
    """The words that follow a server's name in messages, without the login; empty for no proxy."""
    return f" through the proxy {urlsplit(proxy).netloc.rpartition('@')[2]}" if proxy else ""


def find_cause[Error: BaseException](
    error: BaseException | None, kind: type[Error]
) -> Error | None:
    """The error of a kind that is behind that of an HTTP library, such as a refused certificate."""
    while error is not None and not isinstance(error, kind):
        error = error.__cause__ or error.__context__
    return error
