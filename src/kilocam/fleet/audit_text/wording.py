"""Puts entries of the audit log into words, in the current language."""

import csv
import io
import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo

from pydantic import JsonValue

from kilocam.core.languages import translatable, translate
from kilocam.fleet import AuditEntry
from kilocam.fleet.audit_text.sentences import SENTENCES

_FIELDS = {
    "name": translatable("Name"),
    "role": translatable("Role"),
    "grants": translatable("Permissions"),
    "enabled": translatable("Active"),
    "camera": translatable("Cameras"),
    "cameras": translatable("Cameras"),
    "group": translatable("Groups"),
    "groups": translatable("Groups"),
    "classes": translatable("Objects"),
    "start": translatable("Start"),
    "end": translatable("End"),
    "keep": translatable("Keep footage for"),
    "keep_events": translatable("Keep events for"),
    "keep_key_frames": translatable("Keep single pictures for"),
    "before_event": translatable("Before an event"),
    "after_event": translatable("After an event"),
    "max_bytes": translatable("Size limit in bytes"),
    "expires_in": translatable("Valid for"),
    "query": translatable("Words"),
    "question": translatable("Words"),
    "mode": translatable("Mode"),
    "masked": translatable("Masks"),
    "dry_run": translatable("Only a trial"),
    "network": translatable("Network"),
    "plates": translatable("Number plates"),
    "accept_notice": translatable("Notice accepted"),
    "viewers_see_names": translatable("Viewers see names"),
    "outputs_get_names": translatable("Outputs get names"),
    "routes": translatable("Following"),
    "timezone": translatable("Time zone"),
    "reviewed": translatable("Seen"),
    "seen": translatable("Seen"),
    "event_id": translatable("Event"),
    "right_class": translatable("Right class"),
    "dismissed": translatable("Dismissed"),
    "password": translatable("Password"),
    "method": translatable("Method"),
    "reason": translatable("Reason"),
}
_VALUES = {
    "admin": translatable("administrator"),
    "operator": translatable("operator"),
    "viewer": translatable("viewer"),
    "home": translatable("at home"),
    "away": translatable("away from home"),
    "always": translatable("at home and away"),
    "password": translatable("password"),
    "code": translatable("one-time code"),
    "passkey": translatable("passkey"),
    "invitation": translatable("invitation"),
    "link": translatable("sign-in link"),
}
_VIEWS = {
    "watch_live": "cameras",
    "get_snapshot": "cameras",
    "get_still": "cameras",
    "get_crop": "cameras",
    "get_correction_picture": "cameras",
    "get_person_photo": "people",
    "get_kept_picture": "cases",
}
"""One look at a view causes many of these. Those with the same value form one line."""
_PLAYING = frozenset({"get_playlist", "get_shared_clip", "acknowledge_notifications", "mark_seen"})
"""These form one line if they differ only in their camera."""
_MERGE_US = 60_000_000
_MAX_NAMED = 3
_FIELD = re.compile(r"(\w+)=(\d{4}-\d\d-\d\dT[\d:.]+Z)?")
CSV_COLUMNS = ("time", "who", "sentence", "facts", "camera", "address", "actor", "action", "detail")
_FORMULA_START = re.compile(r'(^|[;\t\r\n])(?=[\s"]*[=+\-@\uff1d\uff0b\uff0d\uff20])')
"""Spreadsheets of some countries begin a new cell at a semicolon, even inside these quotes."""


def merge_views(entries: Sequence[AuditEntry]) -> list[list[AuditEntry]]:
    """Join what one person saw within a minute; changes stay apart. The newest come first."""
    lines: list[list[AuditEntry]] = []
    open_lines: dict[tuple[str, str, str], list[AuditEntry]] = {}
    for each in entries:
        same = f"{each.action} {each.detail}" if each.action in _PLAYING else each.id
        key = each.actor, each.address, _VIEWS.get(each.action, same)
        if key not in open_lines or open_lines[key][0].at_us - each.at_us > _MERGE_US:
            open_lines[key] = []
            lines.append(open_lines[key])
        open_lines[key].append(each)
    return [sorted(line, key=lambda each: each.action != "watch_live") for line in lines]


def find_actions(text: str) -> list[str]:
    """The actions whose sentence contains a text."""
    blank = dict.fromkeys(("who", "camera", "name", "subject"), "")
    return [
        action
        for action, sentence in SENTENCES.items()
        if text.casefold() in translate(sentence, **blank).casefold()
    ]


def read_fields(entry: AuditEntry) -> dict[str, JsonValue]:
    """The values that `Endpoint.audit` has written into `detail`, up to where it was cut off."""
    if entry.actor.startswith("share/"):
        return {"name": entry.detail}
    if entry.action.startswith("sign_in"):
        return {"method": entry.detail}
    fields: dict[str, JsonValue] = {}
    at, decoder = 0, json.JSONDecoder()
    while found := _FIELD.search(entry.detail, at):
        at = found.end()
        try:
            fields[found[1]], at = (
                (found[2], at) if found[2] else decoder.raw_decode(entry.detail, at)
            )
        except ValueError:
            return fields | {found[1]: f"{entry.detail[at:]}…"}
    return fields


def name_actor(entry: AuditEntry) -> str:
    """Who acted. Senders choose the names of links, so a link must not pass for a user."""
    kind, _, id_ = entry.actor.partition("/")
    if kind == "share":
        return translate("{name} (by link)", name=entry.actor_name)
    if kind == "centre":
        return translate("{name} (central server)", name=entry.actor_name or id_)
    if kind == "token":
        return translate("The token “{name}”", name=entry.actor_name or id_[:8])
    if kind == "address":
        return translate("The event address “{name}”", name=entry.actor_name)
    if kind == "link" and not entry.actor_name:
        return translate("Someone with a sign-in link")
    return entry.actor_name or entry.actor


@dataclass(frozen=True, slots=True)
class AuditWording:
    """Has the names of cameras and of other `subjects` by their ids."""

    cameras: Mapping[str, str]
    subjects: Mapping[str, str]
    zone: tzinfo

    def describe(self, line: Sequence[AuditEntry]) -> tuple[str, list[str]]:
        """The sentence for some merged entries, and further facts."""
        entry, who = line[0], name_actor(line[0])
        sentence = SENTENCES.get(entry.action)
        if sentence is None:  # a newer release wrote it
            return f"{who}: {entry.action} {self.name_camera(entry.camera)}".strip(), [entry.detail]
        fields = {} if entry.action in _VIEWS and len(line) > 1 else read_fields(entry)
        id_ = str(fields.get("id") or entry.camera)
        subject = fields.get("subject") or self.cameras.get(id_) or self.subjects.get(id_, id_)
        if entry.action.startswith("enrol_"):  # the log has only the id of a known person
            subject = self.subjects.get(str(subject), subject)
        name = fields.pop("name", "") if "{name}" in sentence else ""
        cameras = sorted({e.camera for e in line if SENTENCES[e.action] == sentence})
        named = ", ".join(map(self.name_camera, cameras))
        if len(cameras) > _MAX_NAMED:
            fields["cameras"] = [*cameras]
            named = translate("{count} cameras", count=len(cameras))
        facts = list(self._list_facts(fields))
        if others := sorted({e.camera for e in line} - {*cameras, ""}):
            names = ", ".join(map(self.name_camera, others))
            facts.append(translate("Also pictures of {cameras}", cameras=names))
        title = None if "{subject}" in sentence else fields.get("subject")
        name = fields.get("title") or title or name or subject
        return translate(sentence, who=who, camera=named, name=name, subject=subject), facts

    def make_row(self, entry: AuditEntry) -> Sequence[str]:
        """The cells of `CSV_COLUMNS`."""
        sentence, facts = self.describe([entry])
        at = datetime.fromtimestamp(entry.at_us // 1_000_000, self.zone).isoformat(" ")
        return (
            at,
            name_actor(entry),
            sentence,
            " · ".join(facts),
            self.name_camera(entry.camera),
            entry.address,
            entry.actor,
            entry.action,
            entry.detail,
        )

    def name_camera(self, id_: str) -> str:
        """A removed camera has only its id."""
        return self.cameras.get(id_) or id_

    def _list_facts(self, fields: Mapping[str, JsonValue]) -> Iterator[str]:
        for field, value in fields.items():
            if field in _FIELDS and (text := self._format(field, value)):
                yield f"{translate(_FIELDS[field])}: {text}"

    def _format(self, field: str, value: JsonValue) -> str:
        match value:
            case bool():
                return translate("yes" if value else "no")
            case list():
                return ", ".join(self._format(field, each) for each in value)
            case dict():
                return f"({'; '.join(self._list_facts(value))})"
            case str() if field in ("start", "end") and value.endswith("Z"):
                return f"{datetime.fromisoformat(value).astimezone(self.zone):%Y-%m-%d %H:%M:%S %Z}"
            case str() if field in ("role", "mode", "method") and value in _VALUES:
                return translate(_VALUES[value])
        text = "" if value is None else str(value)
        return self.name_camera(text) if field in ("camera", "cameras") else text


def write_csv_rows(rows: Iterable[Sequence[str]]) -> str:
    """No cell can become a formula."""
    text = io.StringIO()
    csv.writer(text).writerows([_FORMULA_START.sub(r"\1'", cell) for cell in row] for row in rows)
    return text.getvalue()
