"""The digest of a day: unusual events, totals and gaps."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Annotated

from pydantic import BeforeValidator, Field, WithJsonSchema

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.typed_times import ZoneOf
from kilocam.ask.reads.caller_reads import CallerReads
from kilocam.core import format_time, now_us
from kilocam.core.languages import current_language, use_language
from kilocam.core.types.api_model import ApiModel, SpanOut
from kilocam.events import Event
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.reports.digest.anomalies import describe_anomaly
from kilocam.events.reports.digest.daily_digest import CameraDay, Digest, DigestAnomaly
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.reports.story.importance import judge_importance, rank_event
from kilocam.events.reports.story.public_story import IncidentLineOut, StoryLanguage, line_out
from kilocam.events.reports.story.sentences import tell_story
from kilocam.events.search.silent_regions import describe_silent_regions
from kilocam.fleet import Role
from kilocam.fleet.access import Caller

MAX_CAMERAS = 50
"""Largest number in each list; the totals include all cameras."""
_MAX_LINES = 10
_DAY = re.compile(r"\d{4}-\d\d-\d\d")


def _day(value: object) -> object:
    text = str(value)  # also a number, which pydantic would read as a Unix time
    try:
        return date.fromisoformat(text if _DAY.fullmatch(text) else "")
    except ValueError:
        raise ValueError(f"there is no day {text[:40]!r}: write it as 2026-12-18") from None


Day = Annotated[date, BeforeValidator(_day), WithJsonSchema({"type": "string", "format": "date"})]


class DigestIn(ApiModel):
    """A day."""

    day: Annotated[
        Day | None,
        Field(description="Day in the site's time zone, such as 2026-12-18. Default: yesterday."),
    ] = None
    language: StoryLanguage = ""


class UnusualOut(ApiModel):
    """A count that differs from the days before, or something that is new."""

    what: Annotated[str, Field(description="Description as a sentence.")]
    kind: Annotated[str, Field(description="`more`, `less` or `new`.")]
    camera: str
    label: Annotated[str, Field(alias="class")]
    part: Annotated[
        str, Field(description="Part of the day: night (0:00 to 6:00), morning, afternoon, …")
    ]
    events: int
    usual: Annotated[float, Field(description="Mean of the days before.")]
    event: Annotated[
        EventOut | None,
        Field(description="Event with the best picture. Null: there are fewer events than usual."),
    ]


class ClassCount(ApiModel):
    """Events of a class."""

    label: Annotated[str, Field(alias="class")]
    events: int


class CameraCount(ApiModel):
    """Events of a camera."""

    camera: str
    events: int


class DarkSpan(SpanOut):
    """Full hours without footage of a camera."""


class MissingOut(ApiModel):
    """Gaps in the recording and analysis of a camera's day."""

    camera: str
    dark: list[DarkSpan]
    looked: Annotated[int, Field(description="Analysed windows of about 2 seconds.")]
    missed: Annotated[
        int, Field(description="Windows that should have been analysed, and were not.")
    ]


class CoverageOut(ApiModel):
    """Coverage of the digest by full hours; `get_footage` lists shorter gaps."""

    cameras: Annotated[
        int, Field(description="Cameras that were recorded or analysed, or should have been.")
    ]
    looked: int
    skipped: Annotated[
        dict[str, int],
        Field(
            description="Skipped windows by reason. Nothing is lost in those with the reason "
            "`quiet`."
        ),
    ]
    missing: Annotated[
        list[MissingOut],
        Field(description="The 50 cameras with the longest gaps in recording or analysis."),
    ]
    missing_cameras: Annotated[int, Field(description="Number of all cameras with such gaps.")]


class DigestOut(RegionalAnswer):
    """The digest of a day."""

    day: str
    start: Annotated[str, Field(alias="from")]
    end: Annotated[str, Field(alias="to")]
    whole: Annotated[bool, Field(description="False: the day is not over.")]
    unusual: Annotated[
        list[UnusualOut],
        Field(description="The ten most unusual observations, the most unusual one first."),
    ]
    unusual_more: Annotated[int, Field(description="Number of further observations.")]
    compared: Annotated[
        int,
        Field(
            description="Number of earlier days in the comparison, 7 at most. There is none with "
            "fewer than 3."
        ),
    ]
    incidents: Annotated[
        tuple[IncidentLineOut, ...],
        Field(description="Up to ten that matter most, the most important one first."),
    ] = ()
    events: int
    classes: list[ClassCount]
    cameras: Annotated[list[CameraCount], Field(description="The 50 cameras with most events.")]
    coverage: CoverageOut
    note: Annotated[
        str, Field(description="`silent_regions` as a sentence; counts are then minimums.")
    ] = ""


class DigestEndpoints(EndpointSet):
    """The endpoint for digests."""

    def __init__(self, reads: CallerReads, zone_of: ZoneOf) -> None:
        self._reads, self._sources, self._zone_of = reads, reads.sources, zone_of

    @endpoint(
        name="show_digest",
        summary="Get the digest of a day: what matters most, what was unusual, totals, gaps.",
        method="GET",
        path="/v1/digest",
        needs=Role.VIEWER,
        tool=True,
    )
    async def digest(self, caller: Caller, given: DigestIn) -> DigestOut:
        """The digest of a day."""
        tenant, zone = caller.tenant, self._zone_of(caller.tenant)
        day = given.day or self._sources.digests.service.in_zone(zone).yesterday()
        digest = await self._reads.run(caller, lambda reads: reads.digest(day, zone, ()))
        shown = [each.event for each in digest.unusual if each.event is not None]
        names = {each.id: each.name for each in await self._sources.fleet.camera_names(tenant)}
        out = _digest_out(digest, await self._sources.cameras.redact_events(caller, shown), names)
        top = await self._sources.cameras.redact_results(caller, digest.top)
        with use_language(given.language or current_language()):
            lines = tuple(
                line_out(
                    each.event,
                    tell_story(StoryFacts(events=(each.event,), path=each.path), now_us()),
                    judge_importance(each.event, each.path, zone),
                )
                for each in sorted(top, key=lambda e: rank_event(e.event, e.path, zone))[
                    :_MAX_LINES
                ]
            )
        return out.model_copy(update={"incidents": lines})


def _digest_out(digest: Digest, visible: Sequence[Event], names: Mapping[str, str]) -> DigestOut:
    """The digest for a caller who may see the events `visible`."""
    events = {event.id: event for event in visible}
    skipped = Counter[str]()
    for camera_day in digest.accounts:
        skipped.update(camera_day.skipped)
    missing = [each for each in digest.accounts if each.is_missing]
    return DigestOut(
        day=str(digest.day),
        start=format_time(digest.from_us),
        end=format_time(digest.to_us),
        whole=digest.whole,
        note=describe_silent_regions(digest.silent_regions),
        unusual=[_unusual(each, events, names) for each in digest.unusual],
        unusual_more=digest.unusual_more,
        compared=digest.compared,
        events=sum(count for _, count in digest.classes),
        classes=[ClassCount(label=label, events=count) for label, count in digest.classes],
        cameras=[
            CameraCount(camera=camera, events=count)
            for camera, count in digest.cameras[:MAX_CAMERAS]
        ],
        coverage=CoverageOut(
            cameras=len(digest.accounts),
            looked=sum(each.looked for each in digest.accounts),
            skipped=skipped,
            missing=[_missing(each) for each in missing[:MAX_CAMERAS]],
            missing_cameras=len(missing),
        ),
    )


def _unusual(
    shown: DigestAnomaly, events: Mapping[str, Event], names: Mapping[str, str]
) -> UnusualOut:
    event = events.get(shown.event.id) if shown.event else None
    one = shown.unusual.series
    return UnusualOut(
        what=describe_anomaly(shown.unusual, names.get(one.camera, "")),
        kind=shown.unusual.kind,
        camera=one.camera,
        label=one.label,
        part=one.part,
        events=one.count,
        usual=round(one.usual, 2),
        event=event_out(event) if event else None,
    )


def _missing(camera_day: CameraDay) -> MissingOut:
    return MissingOut(
        camera=camera_day.camera,
        dark=[
            DarkSpan(start=format_time(gap.start_us), end=format_time(gap.end_us))
            for gap in camera_day.gaps
        ],
        looked=camera_day.looked,
        missed=camera_day.missed_windows,
    )
