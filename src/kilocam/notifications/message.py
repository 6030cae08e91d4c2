"""The text of a notification, in the language of its rule."""

from dataclasses import dataclass
from datetime import datetime, tzinfo

from kilocam.core import format_time
from kilocam.notifications.inbox import Notification

_LEAD_US = 4_000_000
_WORDS = {
    "en": {
        "offline": "Offline", "disk": "Footage is not stored", "no_analysis": "No analysis",
        "retention": "Too little space for footage", "frozen": "Frozen picture",
        "black": "Black picture", "moved": "Camera moved", "out_of_focus": "Out of focus",
        "wrong_clock": "Wrong clock", "low_frame_rate": "Low frame rate",
        "low_bit_rate": "Low bit rate", "line": "Line crossed", "machine_away": "Machine is away",
    },
    "de": {
        "offline": "Nicht erreichbar", "disk": "Aufnahmen werden nicht gespeichert",
        "no_analysis": "Keine Analyse", "car": "Auto", "truck": "Lastwagen", "bicycle": "Fahrrad",
        "motorcycle": "Motorrad", "dog": "Hund", "cat": "Katze", "bird": "Vogel",
        "train": "Zug", "boat": "Boot", "horse": "Pferd", "sheep": "Schaf", "cow": "Kuh",
        "bear": "Bär", "backpack": "Rucksack", "suitcase": "Koffer", "handbag": "Handtasche",
        "speech": "Sprache", "sound": "Geräusch", "retention": "Zu wenig Platz für Aufnahmen",
        "frozen": "Bild eingefroren", "black": "Bild schwarz", "covered": "Verdeckt",
        "moved": "Kamera verstellt", "out_of_focus": "Unscharf", "wrong_clock": "Uhr falsch",
        "low_frame_rate": "Niedrige Bildrate", "low_bit_rate": "Niedrige Bitrate",
        "motion": "Bewegung", "vehicle": "Fahrzeug", "line": "Linie überquert", "input": "Eingang",
        "animal": "Tier", "doorbell": "Türklingel", "package": "Paket",
        "machine_away": "Rechner nicht erreichbar",
    },
}  # fmt: skip


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationMessage:
    """A message; its links are relative to the server's address and need a sign-in."""

    title: str
    body: str
    link: str
    picture: str
    tag: str
    """A device shows a message that arrives twice only once."""


def compose_message(
    notification: Notification, camera_name: str, language: str, zone: tzinfo, plate: str = ""
) -> NotificationMessage:
    """Such as "Person · Front door · 02:04"."""
    subject, camera, at_us = (
        notification.label or notification.kind,
        notification.camera,
        notification.at_us,
    )
    if notification.kind == "machine_away":
        subject, camera_name = notification.kind, notification.label
    more = f" (+{notification.count - 1})" if notification.count > 1 else ""
    parts = (
        _WORDS[language].get(subject, subject.capitalize()),
        plate,
        camera_name + more,
        f"{datetime.fromtimestamp(at_us // 1_000_000, zone):%H:%M}",
    )
    link, picture = f"/#/camera/{camera}" if camera else "/", ""
    if notification.event:
        link += f"?at={format_time(at_us - _LEAD_US)}"
        picture = f"/v1/cameras/{camera}/snapshot.jpg?at={format_time(at_us)}&width=640"
    return NotificationMessage(
        title=notification.rule_name, body=" · ".join(filter(None, parts)), link=link,
        picture=picture, tag=f"{notification.id}-{at_us}",
    )  # fmt: skip
