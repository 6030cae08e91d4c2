"""The answers of the simulated device about its clock and its services."""

from collections.abc import Mapping
from datetime import UTC, datetime

from kilocam.cameras.simulate.onvif.messages import SERVICES, write_fields

_NO = "false"
_CAPABILITIES = {
    "events": (
        "Events",
        write_fields(
            "tt",
            WSSubscriptionPolicySupport=_NO,
            WSPullPointSupport="true",
            WSPausableSubscriptionManagerInterfaceSupport=_NO,
        ),
    ),
    "media": ("Media", "<tt:StreamingCapabilities/>"),
    "ptz": ("PTZ", ""),
}
_EXTENSIONS = {
    "recording": (
        "Recording",
        write_fields(
            "tt",
            ReceiverSource=_NO,
            MediaProfileSource="true",
            DynamicRecordings=_NO,
            DynamicTracks=_NO,
            MaxStringLength=64,
        ),
    ),
    "search": ("Search", write_fields("tt", MetadataSearch=_NO)),
    "replay": ("Replay", ""),
}


def write_date_and_time(now_s: float) -> str:
    """The answer to GetSystemDateAndTime."""
    now = datetime.fromtimestamp(now_s, UTC)
    time = write_fields("tt", Hour=now.hour, Minute=now.minute, Second=now.second)
    date = write_fields("tt", Year=now.year, Month=now.month, Day=now.day)
    return (
        f"<tds:SystemDateAndTime>{write_fields('tt', DateTimeType='Manual', DaylightSavings=_NO)}"
        f"<tt:UTCDateTime><tt:Time>{time}</tt:Time><tt:Date>{date}</tt:Date></tt:UTCDateTime>"
        "</tds:SystemDateAndTime>"
    )


def write_services(addresses: Mapping[str, str]) -> str:
    """The answer to GetServices."""
    version = f"<tds:Version>{write_fields('tt', Major=2, Minor=60)}</tds:Version>"
    return "".join(
        f"<tds:Service>{write_fields('tds', Namespace=SERVICES[name][1], XAddr=address)}"
        f"{version}</tds:Service>"
        for name, address in addresses.items()
    )


def write_capabilities(addresses: Mapping[str, str]) -> str:
    """The answer to GetCapabilities, the older way to list the services."""

    def write(parts: Mapping[str, tuple[str, str]]) -> str:
        return "".join(
            f"<tt:{tag}>{write_fields('tt', XAddr=addresses[name])}{rest}</tt:{tag}>"
            for name, (tag, rest) in parts.items()
            if name in addresses
        )

    return (
        f"<tds:Capabilities>{write({'devicemgmt': ('Device', ''), **_CAPABILITIES})}"
        f"<tt:Extension>{write(_EXTENSIONS)}</tt:Extension></tds:Capabilities>"
    )
