"""The daily digest as an e-mail, in plain text and simple HTML without pictures."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, tzinfo
from email.message import EmailMessage
from email.utils import localtime
from html import escape
from typing import NamedTuple

from kilocam.core import now_us
from kilocam.core.languages import ENGLISH, capitalise, use_language
from kilocam.core.settings import MailSettings
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.events.reports.digest.anomalies import MIN_DAYS, describe_anomaly
from kilocam.events.reports.digest.daily_digest import CameraDay, Digest, DigestAnomaly
from kilocam.events.reports.story.facts import EventWithPath
from kilocam.events.reports.story.importance import judge_importance, rank_event
from kilocam.events.reports.story.public_story import link_to_moment
from kilocam.events.reports.story.sentences import (
    StoryClause,
    join_clauses,
    split_description,
    tell_in_message,
)
from kilocam.events.search.silent_regions import describe_silent_regions
from kilocam.events.weak_classes import sure_label

_MOST = 12
"""Maximum number of lines in a list."""
_MAX_OTHERS = 6


class _StoryLine(NamedTuple):
    text: str
    story: Sequence[StoryClause]
    notes: Sequence[str] = ()

    def __str__(self) -> str:
        return " ".join([f"{self.text}.", join_clauses(self.story), *self.notes])


_Line = str | _StoryLine
EmailSection = tuple[str, Sequence[_Line]]


def write_digest_email(
    digest: Digest, mail: MailSettings, zone: tzinfo, names: Mapping[str, str], public_url: str = ""
) -> EmailMessage:
    """Write the e-mail with the addresses in `mail`, times in `zone`, and `names` of cameras.

    With `public_url`, each clause of a story links to its moment.
    """
    with use_language(ENGLISH):
        important, others = _list_incidents(digest, zone, names)
        sections = [*important, *others, *_sections(digest, zone, names)]
    day = f"{digest.day:%A, %d %B %Y}"
    message = EmailMessage()
    message["From"] = mail.sender
    message["To"] = ", ".join(mail.to)
    message["Subject"] = f"Cameras on {digest.day:%A}: {_gist(digest, important)}"
    message["Date"] = localtime()
    # The same id each time, so that mail programs recognise duplicates.
    domain = mail.sender.rpartition("@")[2]
    message["Message-ID"] = f"<kilocam-digest-{mail.tenant}-{digest.day}@{domain}>"
    message["Auto-Submitted"] = "auto-generated"  # prevents automatic replies
    lists = ["\n".join([head, *(f"- {each}" for each in lines)]) for head, lines in sections]
    message.set_content("\n\n".join([day, *lists]) + "\n")
    message.add_alternative(_html(day, sections, public_url.rstrip("/")), subtype="html")
    return message


def _list_incidents(
    digest: Digest, zone: tzinfo, names: Mapping[str, str]
) -> tuple[list[EmailSection], list[EmailSection]]:
    """The important ones by rank, and some others in order of time; each as one section or none."""
    ranked = sorted(digest.top, key=lambda each: rank_event(each.event, each.path, zone))
    important = [e for e in ranked if judge_importance(e.event, e.path, zone).is_important]
    others = [e for e in ranked if e not in important and sure_label(e.event) in SEEN_LABELS]
    others = sorted(others[:_MAX_OTHERS], key=lambda each: each.event.start_us)
    first, second = (
        [(title, [_incident(each, zone, names) for each in found[:_MOST]])] if found else []
        for title, found in (("Important", important), ("Also", others))
    )
    return [*first], [*second]


def _incident(found: EventWithPath, zone: tzinfo, names: Mapping[str, str]) -> _Line:
    """A face counts for its rank, but the e-mail does not tell of it."""
    event = found.event
    story = tell_in_message(event, found.path, now_us())
    story = story or [
        StoryClause(f"{capitalise(event.sound or event.label)}.", event, event.start_us)
    ]
    reasons = judge_importance(replace(event, face=""), found.path, zone).describe()
    reading = split_description(event.description)[1]
    notes = (
        reading and f'A model\'s reading: "{reading}"',
        reasons and f"Why: {'; '.join(reasons)}.",
    )
    place = f"{_clock(event.start_us, zone)[:5]}, {names.get(event.camera) or event.camera}"
    return _StoryLine(place, story, [str(each) for each in notes if each])


def _gist(digest: Digest, important: Sequence[EmailSection]) -> str:
    many = len(digest.unusual) + digest.unusual_more
    events = _counted(sum(count for _, count in digest.classes), "event")
    if important and not digest.silent_regions:
        return f"{len(important[0][1])} important, {f'{many} unusual, ' if many else ''}{events}"
    if digest.silent_regions:
        unusual = f"{many} unusual, " if many else ""
        return f"at least {unusual}{events}; {', '.join(digest.silent_regions)} did not answer"
    if not (digest.is_analysed or digest.classes):
        return "no footage was analysed"
    if not many and any(each.is_missing for each in digest.accounts):
        return f"{events}, but footage or analysis is missing"
    known = many or digest.compared >= MIN_DAYS
    return f"{many or 'nothing'} unusual, {events}" if known else events


def _sections(digest: Digest, zone: tzinfo, names: Mapping[str, str]) -> list[EmailSection]:
    cameras = [(names.get(camera) or camera, count) for camera, count in digest.cameras]
    events = sum(count for _, count in digest.classes)
    missing = [each for each in digest.accounts if each.is_missing]
    silent = [describe_silent_regions(digest.silent_regions)] if digest.silent_regions else []
    return [
        ("Unusual", _unusual(digest, zone, names)),
        (
            ("At least " if silent else "") + _counted(events, "event")
            if events or digest.is_analysed or silent
            else "Events are not known",
            [
                ", ".join(f"{name} {count}" for name, count in counts[:_MOST]) + _more(counts)
                for counts in (digest.classes, cameras)
                if counts
            ],
        ),
        (
            "Missing",
            silent
            + [_missing(each, digest, zone, names) for each in missing[:_MOST]]
            + ([f"{len(missing) - _MOST} more cameras"] if len(missing) > _MOST else [])
            or ["Nothing that lasted an hour"],
        ),
    ]


def _unusual(digest: Digest, zone: tzinfo, names: Mapping[str, str]) -> list[_Line]:
    if digest.unusual:
        more = [f"{digest.unusual_more} more"] if digest.unusual_more else []
        return [*(_shown(each, zone, names) for each in digest.unusual), *more]
    if digest.silent_regions:
        return ["Not known for all regions"]
    if digest.compared < MIN_DAYS:
        return [f"Not known yet: this needs {MIN_DAYS} earlier days to compare with"]
    if not digest.is_analysed:
        return ["Not known: no footage was analysed"]
    is_partial = any(each.is_missing for each in digest.accounts)
    return ["Nothing in the footage that was analysed" if is_partial else "Nothing"]


def _shown(shown: DigestAnomaly, zone: tzinfo, names: Mapping[str, str]) -> _Line:
    text = describe_anomaly(shown.unusual, names.get(shown.unusual.series.camera, ""))
    if shown.event is None:
        return text
    text += f" (best seen at {_clock(shown.event.best_us, zone)})"
    story = tell_in_message(shown.event, shown.path, now_us())
    return _StoryLine(text, story) if story else text


def _missing(account: CameraDay, digest: Digest, zone: tzinfo, names: Mapping[str, str]) -> str:
    times = [
        f"{_clock(gap.start_us, zone)[:5]} to {_clock(gap.end_us, zone)[:5]}"
        for gap in account.gaps
    ]
    if account.gap_us >= digest.to_us - digest.from_us:
        times = ["all day"]
    parts = [f"not recorded or not analysed {', '.join(times)}"] if times else []
    if account.is_mostly_missed:
        parts.append("most footage that should have been analysed was not")
    elif account.missed_windows:
        parts.append(
            f"{max(1, round(100 * account.missed_share))} % of its activity was not analysed"
        )
    return f"{names.get(account.camera) or account.camera}: {'; '.join(parts)}"


def _html(day: str, sections: Sequence[EmailSection], public_url: str) -> str:
    parts = [
        f"<h3>{escape(head)}</h3><ul>{''.join(_html_item(each, public_url) for each in lines)}</ul>"
        for head, lines in sections
    ]
    return f"<html><body><h2>{escape(day)}</h2>{''.join(parts)}</body></html>"


def _html_item(line: _Line, public_url: str) -> str:
    if isinstance(line, str):
        return f"<li>{escape(line)}</li>"
    links = []
    for each in line.story:
        url = public_url + link_to_moment(each.event.camera, each.at_us, each.event.id)
        text = escape(each.text)
        links.append(f'<a href="{escape(url)}">{text}</a>' if public_url else text)
    notes = "".join(f"<br><i>{escape(each)}</i>" for each in line.notes)
    return f"<li>{escape(line.text)}. {' '.join(links)}{notes}</li>"


def _more(counts: Sequence[object]) -> str:
    return f" and {len(counts) - _MOST} more" if len(counts) > _MOST else ""


def _counted(many: int, of: str) -> str:
    return f"{many} {of}" if many == 1 else f"{many} {of}s"


def _clock(at_us: int, zone: tzinfo) -> str:
    return f"{datetime.fromtimestamp(at_us / 1e6, zone):%H:%M:%S}"
