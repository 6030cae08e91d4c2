"""The objects of the API. `python -m tools.clients` writes this file."""

# mypy: disable-error-code="empty-body, assignment"
from typing import Any, Literal, NotRequired, TypedDict


class Grant(TypedDict):
    role: NotRequired[Literal["operator", "viewer"]]
    groups: NotRequired[list[str]]
    cameras: NotRequired[list[str]]


PasskeyOut = TypedDict("PasskeyOut", {"id": str, "name": str})


class UserOut(TypedDict):
    id: str
    name: str
    kind: str
    role: Literal["admin", "operator", "viewer"] | None
    grants: list[Grant]
    enabled: bool
    confirmed: bool
    uses_codes: bool
    passkeys: list[PasskeyOut]
    invited_until: str | None


CodeKeyOut = TypedDict("CodeKeyOut", {"key": str, "uri": str})
PasskeyHandleOut = TypedDict("PasskeyHandleOut", {"user_handle": str})


class HttpsOut(TypedDict):
    url: str
    fingerprint: str
    authority_fingerprint: str
    listen: str
    problem: str
    may_change: bool
    is_in_settings: bool


LinkOut = TypedDict("LinkOut", {"link": str, "expires": str})
SiteOut = TypedDict(
    "SiteOut", {"name": str, "allow": str, "events": str, "connected": bool, "cameras": list[str]}
)
SiteList = TypedDict("SiteList", {"items": list[SiteOut]})


class TokenOut(TypedDict):
    id: str
    tenant: str
    role: str
    name: str
    created: str
    expires: str | None
    revoked: str | None
    paused: NotRequired[bool]


class NewTokenOut(TokenOut):
    token: str


TokenList = TypedDict("TokenList", {"items": list[TokenOut], "next_cursor": str | None})
UserList = TypedDict("UserList", {"items": list[UserOut], "next_cursor": NotRequired[None]})


class InvitationOut(UserOut):
    link: str


UserTokenList = TypedDict(
    "UserTokenList", {"items": list[TokenOut], "next_cursor": NotRequired[None]}
)
RemovedUserOut = TypedDict("RemovedUserOut", {"id": str, "name": str, "kind": str, "removed": str})
RemovedUserList = TypedDict(
    "RemovedUserList", {"items": list[RemovedUserOut], "next_cursor": NotRequired[None]}
)
ConditionChoicesOut = TypedDict("ConditionChoicesOut", {"sounds": list[str], "names": list[str]})


class NotificationOut(TypedDict):
    id: int
    rule_name: str
    kind: str
    camera: str
    label: str
    problem_kind: str
    is_over: bool
    ended: str | None
    cause: str
    event_id: str
    at: str
    count: int
    acknowledged: bool
    problem: str
    not_checked: bool
    detail: dict[str, str]


class NotificationList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[NotificationOut]
    next_cursor: str | None


PushKeyOut = TypedDict("PushKeyOut", {"key": str})
MutedCameraList = TypedDict(
    "MutedCameraList",
    {"items": list[str], "until": dict[str, str], "next_cursor": NotRequired[None]},
)
ActiveHours = TypedDict(
    "ActiveHours",
    {"start": NotRequired[str], "end": NotRequired[str], "days": NotRequired[list[int]]},
)
WeeklyRange = TypedDict(
    "WeeklyRange",
    {"start": NotRequired[str], "end": NotRequired[str], "days": NotRequired[list[int]]},
)
Location = TypedDict("Location", {"latitude": float, "longitude": float})
WeeklySchedule = TypedDict(
    "WeeklySchedule", {"ranges": list[WeeklyRange], "location": NotRequired[Location | None]}
)
Absence = TypedDict(
    "Absence",
    {"by": NotRequired[str | None], "since": NotRequired[str], "for_s": NotRequired[int | None]},
)
PresetTurn = TypedDict("PresetTurn", {"camera": str, "preset": str, "name": NotRequired[str]})


class Condition(TypedDict):
    cameras: NotRequired[list[str]]
    groups: NotRequired[list[str]]
    zones: NotRequired[list[str]]
    classes: NotRequired[list[str]]
    any_event: NotRequired[bool]
    excluded_classes: NotRequired[list[str]]
    with_classes: NotRequired[list[str]]
    min_count: NotRequired[int]
    colours: NotRequired[list[str]]
    words: NotRequired[list[str]]
    phrases: NotRequired[list[str]]
    plate: NotRequired[str]
    plates: NotRequired[Literal["", "listed", "unlisted"]]
    plate_lists: NotRequired[list[str]]
    sounds: NotRequired[list[str]]
    state_box: NotRequired[str]
    states: NotRequired[list[str]]
    faces: NotRequired[list[str]]
    names: NotRequired[list[str]]
    hours: NotRequired[ActiveHours]
    schedule: NotRequired[WeeklySchedule | None]
    timezone: NotRequired[str]
    min_seconds: NotRequired[int]
    description: NotRequired[str]
    rules: NotRequired[list[str]]
    direction: NotRequired[Literal["", "left_to_right", "right_to_left"]]
    important: NotRequired[bool]
    absence: NotRequired[Absence | None]
    problems: NotRequired[list[str]]


class RuleConditions(Condition):
    name: str
    trigger: NotRequired[Literal["event", "search", "health"]]
    search: NotRequired[str]
    faults: NotRequired[list[Literal["offline", "disk", "no_analysis"]]]
    mode: NotRequired[Literal["always", "home", "away"]]
    quiet_s: NotRequired[int]
    per_camera: NotRequired[bool]


class NotificationRuleOut(RuleConditions):
    id: str
    language: NotRequired[Literal["en", "de"]]
    other_language: NotRequired[str]
    user: str
    paused_until: str | None
    service_names: list[str]
    webhook_host: NotRequired[str]
    turn: NotRequired[PresetTurn | None]
    last_fired: str | None
    obstacle: Literal["no_camera", "no_zone", "other_objects", "no_search"] | None
    outdated_regions: NotRequired[list[str]]
    warning: NotRequired[str]
    note: NotRequired[str]


class NotificationRuleList(TypedDict):
    mode: Literal["home", "away"]
    items: list[NotificationRuleOut]
    next_cursor: NotRequired[None]


DeliveryOut = TypedDict("DeliveryOut", {"reached": int, "problem": str})


class RulePreviewOut(TypedDict):
    silent_regions: NotRequired[list[str]]
    messages: int
    since: str | None
    warning: NotRequired[str]


ZoneOut = TypedDict(
    "ZoneOut", {"camera": str, "name": str, "title": str, "rules": list[str], "other_rules": int}
)


class ZoneList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[ZoneOut]
    next_cursor: NotRequired[None]


PresenceMode = TypedDict("PresenceMode", {"mode": Literal["home", "away"]})


class SavedOut(TypedDict):
    name: str
    query: str
    condition: Condition
    classes: list[str]
    cameras: list[str]
    words: list[str]
    zones: list[str]
    hours: ActiveHours | None
    timezone: str
    min_seconds: int
    description: str
    created: str
    note: NotRequired[str]


SavedList = TypedDict("SavedList", {"items": list[SavedOut], "next_cursor": NotRequired[None]})
KnownPlateOut = TypedDict(
    "KnownPlateOut", {"plate": str, "name": str, "list_id": str, "list_name": str, "near": bool}
)
EventOut = TypedDict(
    "EventOut",
    {
        "plate": NotRequired[str],
        "known_plates": NotRequired[list[KnownPlateOut]],
        "plate_match": NotRequired[Literal["", "exact", "near"]],
        "sound": NotRequired[str],
        "state_box": NotRequired[str],
        "state": NotRequired[str],
        "person_event": NotRequired[str],
        "face": NotRequired[str],
        "person_id": NotRequired[str],
        "name": NotRequired[str],
        "found_by": NotRequired[str],
        "id": str,
        "camera": str,
        "class": str,
        "colours": list[str],
        "tags": NotRequired[list[str]],
        "title": str,
        "score": float,
        "start": str,
        "end": str,
        "box": list[float],
        "zones": list[str],
        "text": list[str],
        "description": str,
        "described_by": str,
        "still": bool,
        "source": NotRequired[str],
        "best": str,
        "snapshot_url": str,
        "clip_url": str,
    },
)
AlertOut = TypedDict(
    "AlertOut", {"id": int, "search": str, "at": str, "event": EventOut, "not_checked": bool}
)
AlertList = TypedDict(
    "AlertList", {"silent_regions": NotRequired[list[str]], "items": list[AlertOut], "after": int}
)
PlanPart = TypedDict(
    "PlanPart",
    {
        "classes": NotRequired[list[str]],
        "cameras": NotRequired[list[str]],
        "groups": NotRequired[list[str]],
        "from": NotRequired[str | None],
        "to": NotRequired[str | None],
    },
)


class RelatedPart(TypedDict):
    order: Literal["after", "before"]
    within_s: NotRequired[int]
    classes: list[str]
    cameras: NotRequired[list[str]]
    zones: NotRequired[list[str]]
    colours: NotRequired[list[str]]


class Plan(PlanPart):
    intent: Literal[
        "count",
        "most at once",
        "find",
        "any",
        "first",
        "last",
        "when",
        "how long",
        "which camera",
        "colour",
        "quote",
        "summary",
        "coverage",
        "cameras",
        "event",
        "similar",
        "alert",
        "busiest",
        "compare",
        "look now",
    ]
    words: NotRequired[list[str]]
    zones: NotRequired[list[str]]
    hours: NotRequired[ActiveHours | None]
    schedule: NotRequired[WeeklySchedule | None]
    min_seconds: NotRequired[int]
    versus: NotRequired[PlanPart | None]
    unit: NotRequired[Literal["hour", "day", "camera"]]
    route: NotRequired[Literal["", "after", "before"]]
    plates: NotRequired[str]
    options: NotRequired[
        list[
            Literal[
                "now",
                "present",
                "newest",
                "newest_first",
                "one",
                "fewest",
                "away",
                "unusual",
                "asks_who",
                "is_name",
                "is_foreign",
            ]
        ]
    ]
    event: NotRequired[str | None]
    cited: NotRequired[str | None]
    further: NotRequired[Condition | None]
    per: NotRequired[Literal["", "hour", "day", "camera"]]
    related: NotRequired[RelatedPart | None]
    ever: NotRequired[bool]
    action: NotRequired[bool]
    look: NotRequired[str]
    limit: NotRequired[int]
    topic: NotRequired[Literal["", "help", "oldest footage"]]
    changes: NotRequired[bool]
    language: NotRequired[str]


class CreatedAlert(SavedOut):
    rule: str | None


class Turn(TypedDict):
    question: str
    answer: str
    event_ids: NotRequired[list[str]]
    used_tools: NotRequired[bool]


SuggestionOut = TypedDict("SuggestionOut", {"label": str, "question": str})


class CitationOut(TypedDict):
    start: str
    end: str
    camera: str
    event_id: str
    clip_url: str
    snapshot_url: NotRequired[str]


StepOut = TypedDict("StepOut", {"did": str, "given": dict[str, Any], "came": str})
DarkOut = TypedDict("DarkOut", {"start": str, "end": str, "cause": str})


class CoveredOut(TypedDict):
    start: str
    end: str
    camera: str
    recorded: float | None
    gaps: list[DarkOut]
    looked: int
    skipped: dict[str, int]
    problem: str


ClauseOut = TypedDict("ClauseOut", {"text": str, "camera": str, "at": str, "event_id": str})


class ImportanceOut(TypedDict):
    is_important: NotRequired[bool]
    points: NotRequired[int]
    reasons: NotRequired[list[str]]


DescriptionOut = TypedDict("DescriptionOut", {"title": str, "text": str, "model": str})


class IncidentLineOut(TypedDict):
    event: EventOut
    story: list[ClauseOut]
    importance: ImportanceOut
    description: DescriptionOut | None


class SectionOut(TypedDict):
    kind: str
    text: str
    event_ids: list[str]
    stories: NotRequired[list[list[ClauseOut]]]
    lines: NotRequired[list[IncidentLineOut]]


CurrentPictureOut = TypedDict(
    "CurrentPictureOut", {"camera": str, "at": str | None, "snapshot_url": str}
)
Statement = TypedDict("Statement", {"text": str, "handles": list[str], "read_by": NotRequired[str]})
Chip = TypedDict("Chip", {"kind": Literal["time", "cameras", "subject"], "text": str})


class FootageRow(TypedDict):
    handle: str
    text: str
    camera: str
    start: str
    end: str
    event_id: NotRequired[str]
    clip_url: str
    snapshot_url: str


CountRow = TypedDict("CountRow", {"label": str, "count": int | None})
ProposedClip = TypedDict("ProposedClip", {"camera": str, "start": str, "end": str})


class Proposal(TypedDict):
    kind: Literal["alert", "clip", "case"]
    name: str
    condition: NotRequired[Condition | None]
    clips: NotRequired[list[ProposedClip]]


class ToolResult(TypedDict):
    handle: str
    tool: Literal["find", "count", "look", "similar", "status", "propose"]
    text: str
    chips: NotRequired[list[Chip]]
    footage: NotRequired[list[FootageRow]]
    grouped_by: NotRequired[Literal["", "day", "hour", "weekday", "camera", "class"]]
    counts: NotRequired[list[CountRow]]
    read_by: NotRequired[str]
    proposal: NotRequired[Proposal | None]


class AskOut(TypedDict):
    silent_regions: NotRequired[list[str]]
    answer: str
    headline: NotRequired[str]
    doubt: NotRequired[str]
    verdict: NotRequired[Literal["", "yes", "no", "cannot tell"]]
    read_as: NotRequired[str]
    suggestions: NotRequired[list[SuggestionOut]]
    citations: list[CitationOut]
    coverage: str
    steps: list[StepOut]
    cameras: list[CoveredOut]
    refused: bool
    answered_by: str
    timezone: str
    plan: NotRequired[Plan | None]
    plan_words: NotRequired[list[str]]
    condition: NotRequired[Condition | None]
    language: NotRequired[str]
    unchecked: NotRequired[int]
    missing_model: NotRequired[str]
    sections: NotRequired[list[SectionOut]]
    pictures: NotRequired[list[CurrentPictureOut]]
    unknown_things: NotRequired[list[str]]
    statements: NotRequired[list[Statement]]
    results: NotRequired[list[ToolResult]]
    history: NotRequired[list[Turn]]


ConditionOut = TypedDict(
    "ConditionOut",
    {"silent_regions": NotRequired[list[str]], "condition": Condition, "name": str, "note": str},
)


class AuditEntryOut(TypedDict):
    at: str
    actor: str
    actor_name: str
    address: str
    action: str
    camera: str
    detail: str
    sentence: str
    facts: list[str]


AuditList = TypedDict("AuditList", {"items": list[AuditEntryOut], "next_cursor": str | None})


class ImportedRow(TypedDict):
    line: int
    id: str
    result: Literal["added", "changed", "unchanged", "refused"]
    problem: str
    name: NotRequired[str]
    keep: NotRequired[str]
    loss: NotRequired[str]


class FootageLossOut(TypedDict):
    cameras: int
    deleted_s: float
    thinned_s: float
    about_bytes: int
    is_upper_bound: bool
    text: str


ImportOut = TypedDict(
    "ImportOut", {"rows": list[ImportedRow], "ignored_columns": list[str], "loss": FootageLossOut}
)


class OperationStatus(TypedDict):
    id: str
    kind: Literal[
        "look_again",
        "keep_footage",
        "export",
        "fetch_footage",
        "apply_rule",
        "import_cameras",
        "add_model",
        "resend_dead_letters",
        "analyse_windows",
        "erase_tenant",
        "move_tenant",
        "import_footage",
        "analyse_import",
        "shift_imported_footage",
        "erase_footage",
        "state_history",
    ]
    title: str
    state: str
    progress: float
    cancellable: bool
    cameras: list[str]
    actor: str
    result: dict[str, Any]
    problem: dict[str, Any] | None
    created: str
    updated: str
    exact_kind: NotRequired[str]


DiscoveredCameraOut = TypedDict(
    "DiscoveredCameraOut",
    {"host": str, "onvif_url": str, "name": str, "brand": str, "model": str, "added_as": list[str]},
)
DiscoveryOut = TypedDict(
    "DiscoveryOut",
    {"items": list[DiscoveredCameraOut], "next_cursor": NotRequired[None], "networks": list[str]},
)
BrandList = TypedDict("BrandList", {"items": list[str], "next_cursor": NotRequired[None]})


class TrackOut(TypedDict):
    media: str
    codec: str
    clock_rate: int
    channels: int
    width: int
    height: int
    fps: float
    bitrate_bps: int
    key_frame_s: float
    advice: str


ProbeOut = TypedDict("ProbeOut", {"tracks": list[TrackOut], "picture": str, "same_as": list[str]})


class FoundStreamsOut(TypedDict):
    tracks: list[TrackOut]
    picture: str
    same_as: list[str]
    searched: bool
    url: str
    detect_url: str
    onvif_url: str
    sub_tracks: list[TrackOut]
    transport: str
    brand: str
    model: str
    firmware: str
    clock_offset_s: float | None
    features: list[str]
    advice: list[str]


class SubStreamOut(TypedDict):
    found: bool
    reason: NotRequired[str]
    used: NotRequired[bool]
    detect_url: NotRequired[str]
    source: NotRequired[Literal["brand", "onvif"] | None]
    codec: NotRequired[str]
    width: NotRequired[int]
    height: NotRequired[int]
    fit: NotRequired[Literal["same", "squeezed", "cropped", "letterboxed"] | None]
    advice: NotRequired[str]


StorageOut = TypedDict("StorageOut", {"keep": str, "max_bytes": int, "free_bytes": int})


class FrigateRow(TypedDict):
    id: str
    result: Literal["added", "changed", "unchanged", "refused", ""]
    text: str
    details: NotRequired[list[str]]


FrigateImportOut = TypedDict(
    "FrigateImportOut", {"rows": list[FrigateRow], "left_out": list[str], "removed_ids": list[str]}
)
ControlsOut = TypedDict(
    "ControlsOut", {"pan_tilt": bool, "zoom": bool, "home": bool, "presets": bool, "talk": bool}
)
PresetOut = TypedDict("PresetOut", {"preset": str, "name": str})
PresetList = TypedDict("PresetList", {"items": list[PresetOut], "next_cursor": NotRequired[None]})


class DeviceOut(TypedDict):
    state: Literal["off", "connecting", "connected", "failed"]
    problem: NotRequired[str]
    manufacturer: NotRequired[str]
    model: NotRequired[str]
    firmware: NotRequired[str]
    serial_number: NotRequired[str]
    features: NotRequired[list[str]]
    clock_offset_s: NotRequired[float | None]
    subscribed: NotRequired[bool]
    analysis: NotRequired[Literal["usual", "fallback", "triggered", "replaced"]]


class CardFillOut(TypedDict):
    start: str
    end: str
    cause: Literal[
        "not_connected",
        "refused",
        "timed_out",
        "unauthorized",
        "not_found",
        "protocol_error",
        "ended_by_camera",
        "silent",
        "stalled",
        "recorder_stopped",
        "recorder_died",
        "recorder_frozen",
        "disk_full",
        "disk_failed",
        "disk_slow",
        "damaged",
        "camera_removed",
        "at_site",
        "away",
        "expired",
        "erased",
        "unknown",
    ]
    state: Literal["open", "waiting", "filled", "partly", "failed"]
    seconds: float
    filled_seconds: float
    by_clock: bool
    problem: str


class CardOut(TypedDict):
    state: Literal["off", "on", "unavailable"]
    problem: NotRequired[str]
    waiting: NotRequired[int]
    fills: NotRequired[list[CardFillOut]]


CameraFaultOut = TypedDict(
    "CameraFaultOut", {"class": str, "text": str, "start": str, "event_id": str}
)


class CameraStatusOut(TypedDict):
    state: str
    since: str | None
    reason: str
    bitrate_bps: int
    fps: float
    last_packet_at: str | None
    faults: NotRequired[list[CameraFaultOut]]
    transport: NotRequired[str]
    lost_packets: NotRequired[int]
    pipeline: NotRequired[str]
    sub_stream_problem: NotRequired[str]
    cause: NotRequired[str]


ImportedFootageOut = TypedDict("ImportedFootageOut", {"start": str, "end": str, "last_start": str})


class CameraOut(TypedDict):
    record: NotRequired[Literal["main", "sub", "both"]]
    onvif_url: NotRequired[str]
    camera_events: NotRequired[Literal["off", "add", "trigger", "replace"]]
    fill_gaps: NotRequired[bool]
    health: NotRequired[bool]
    ocr: NotRequired[bool]
    speech: NotRequired[bool]
    min_score: NotRequired[dict[str, float]]
    min_area: NotRequired[dict[str, float]]
    rotation: NotRequired[Literal[0, 90, 180, 270]]
    id: str
    name: str
    groups: list[str]
    labels: list[str]
    classes: list[str]
    tenant: str
    url: str
    detect_url: str
    transport: str
    keep: str | None
    enabled: bool
    weight: float
    declared: bool
    version: int
    created: str
    updated: str
    status: CameraStatusOut
    site: NotRequired[str]
    site_allows: NotRequired[str]
    has_address: NotRequired[bool]
    imported: NotRequired[ImportedFootageOut | None]


CameraList = TypedDict("CameraList", {"items": list[CameraOut], "next_cursor": str | None})
CameraStateOut = TypedDict("CameraStateOut", {"id": str, "status": CameraStatusOut})
FleetStatusOut = TypedDict(
    "FleetStatusOut", {"items": list[CameraStateOut], "next_cursor": str | None}
)
PipelineOut = TypedDict("PipelineOut", {"launch": str, "graph": str})
RemovedCameraOut = TypedDict(
    "RemovedCameraOut", {"id": str, "name": str, "url": str, "site": str, "removed": str}
)
RemovedCameraList = TypedDict(
    "RemovedCameraList", {"items": list[RemovedCameraOut], "next_cursor": NotRequired[None]}
)


class LayoutOut(TypedDict):
    id: str
    name: str
    cameras: list[str]
    shared: NotRequired[bool]
    positions: NotRequired[dict[str, list[float]]]
    has_plan: bool


LayoutList = TypedDict("LayoutList", {"items": list[LayoutOut], "next_cursor": NotRequired[None]})


class CameraStreamOut(TypedDict):
    name: Literal["main", "sub"]
    state: str
    reason: str
    recorded: bool
    analysed: bool
    codec: str
    width: int
    height: int
    has_audio: bool
    fps: float
    bitrate_bps: int
    bytes_per_day: int


class CameraStreamsOut(TypedDict):
    items: list[CameraStreamOut]
    fit: Literal["same", "squeezed", "cropped", "letterboxed"] | None
    area: list[float] | None
    restream_urls: NotRequired[list[str]]


TurnedAwayOut = TypedDict("TurnedAwayOut", {"start": str, "end": str | None})


class TurnedAwayList(TypedDict):
    items: list[TurnedAwayOut]
    next_cursor: NotRequired[None]
    view_since: NotRequired[str | None]


class KeptClipOut(TypedDict):
    start: str
    end: str
    id: str
    camera: str
    camera_name: str
    recorded: float
    masked: bool
    left_out: str
    file_name: str
    size: int
    sha256: str


CaseEventOut = TypedDict("CaseEventOut", {"id": str, "camera": str, "title": str, "at": str})
CaseNoteOut = TypedDict("CaseNoteOut", {"text": str, "author": str, "at": str})


class ShareLinkOut(TypedDict):
    id: str
    name: str
    expires: str
    has_password: bool
    author: str
    suspended: bool


class CaseOut(TypedDict):
    id: str
    name: str
    author: str
    created: str
    clips: list[KeptClipOut]
    events: list[CaseEventOut]
    notes: list[CaseNoteOut]
    links: list[ShareLinkOut]


class CaseList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[CaseOut]
    next_cursor: NotRequired[None]
    fingerprints: list[str]
    region_fingerprints: NotRequired[dict[str, list[str]]]


NewShareLinkOut = TypedDict(
    "NewShareLinkOut", {"id": str, "case_name": str, "link": str, "expires": str}
)
HoldingCase = TypedDict("HoldingCase", {"id": str, "name": str})
RemainingCopy = TypedDict("RemainingCopy", {"kind": str, "name": NotRequired[str], "text": str})


class ErasurePreview(TypedDict):
    camera: str
    start: str
    end: str
    footage_seconds: float
    events: dict[str, int]
    cases: list[HoldingCase]
    unreachable: list[RemainingCopy]


class ErasureResult(TypedDict):
    camera: str
    start: str
    end: str
    events: dict[str, int]
    pending: list[RemainingCopy]
    unreachable: list[RemainingCopy]


SightOut = TypedDict("SightOut", {"at": str, "score": float, "box": list[float]})


class OneEventOut(EventOut):
    sights: list[SightOut]


SpanOut = TypedDict("SpanOut", {"start": str, "end": str})
GapOut = TypedDict("GapOut", {"start": str, "end": str, "cause": str, "detail": str})
AwayOut = TypedDict("AwayOut", {"start": str, "end": str, "detail": str})


class FootageOut(TypedDict):
    ranges: list[SpanOut]
    gaps: list[GapOut]
    coverage: float
    at_site: list[SpanOut]
    away: list[AwayOut]
    key_frames_only: list[SpanOut]


FootageImport = TypedDict(
    "FootageImport",
    {
        "camera": str,
        "from": str,
        "to": str,
        "files": int,
        "stored_s": float,
        "existing_s": float,
        "erased_s": float,
        "truncated": bool,
        "converted": bool,
        "events": int,
        "notes": list[str],
        "link": str,
    },
)


class EventList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[EventOut]
    next_cursor: str | None
    regions_without_plates: NotRequired[list[str]]


EvaluatedOut = TypedDict(
    "EvaluatedOut", {"rule": str, "from": str, "to": str, "events": int, "hits": int}
)


class PlanOut(TypedDict):
    stretches: int
    windows: int
    looks: int
    core_seconds: float
    wall_seconds: float
    basis: str


Came = TypedDict("Came", {"events": int, "looked": int, "unreadable": int, "core_seconds": float})
OperationOut = TypedDict(
    "OperationOut",
    {
        "id": str,
        "kind": Literal["look_again"],
        "state": str,
        "progress": float,
        "remaining_seconds": float | None,
        "classes": list[str],
        "cameras": list[str],
        "from": str,
        "to": str,
        "plan": PlanOut,
        "result": Came,
        "error": NotRequired[None],
        "problem": dict[str, Any] | None,
        "created": str,
        "updated": str,
    },
)
OperationList = TypedDict(
    "OperationList", {"items": list[OperationOut], "next_cursor": NotRequired[None]}
)


class OperationStatusList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[OperationStatus]
    next_cursor: NotRequired[None]


EventAddressOut = TypedDict(
    "EventAddressOut", {"id": str, "name": str, "camera": str, "class": str, "created": str}
)
EventAddressList = TypedDict(
    "EventAddressList", {"items": list[EventAddressOut], "next_cursor": NotRequired[None]}
)


class NewEventAddressOut(EventAddressOut):
    link: str
    secret: str


class EventClassList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[str]
    next_cursor: NotRequired[None]


Changes = TypedDict(
    "Changes", {"silent_regions": NotRequired[list[str]], "items": list[EventOut], "after": str}
)
PlateListOut = TypedDict("PlateListOut", {"id": str, "name": str, "count": int})
PlateLists = TypedDict(
    "PlateLists", {"items": list[PlateListOut], "next_cursor": NotRequired[None], "enabled": bool}
)


class ListedPlate(TypedDict):
    plate: str
    name: NotRequired[str]
    valid_from: NotRequired[str]
    valid_until: NotRequired[str]


class PlateListDetails(TypedDict):
    id: str
    name: str
    count: int
    entries: list[ListedPlate]
    inactive_entries: NotRequired[list[ListedPlate]]


class PlateColumn(TypedDict):
    title: str
    role: Literal[
        "plate", "name", "allowed", "blocked", "from", "until", "period", "ignore", "unclear"
    ]
    examples: list[str]


LeftOutPlate = TypedDict(
    "LeftOutPlate",
    {"line": int, "plate": str, "reason": Literal["allowed", "blocked", "expired", "no_plate"]},
)


class PlateImport(PlateListDetails):
    columns: NotRequired[list[PlateColumn]]
    left_out: NotRequired[list[LeftOutPlate]]
    problem: NotRequired[str]


Hours = TypedDict(
    "Hours",
    {
        "days": list[Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]],
        "from": str,
        "to": str,
    },
)
Schedule = TypedDict("Schedule", {"time_zone": NotRequired[str], "hours": NotRequired[list[Hours]]})


class RuleOut(TypedDict):
    kind: Literal["zone", "line", "loitering", "left_object", "crowd", "speed", "mask", "blur"]
    polygon: NotRequired[list[list[float]] | None]
    hides: NotRequired[list[Literal["heads", "people", "plates", "vehicles"]] | None]
    line: NotRequired[list[list[float]] | None]
    zone: NotRequired[str | None]
    seconds: NotRequired[float | None]
    reach: NotRequired[float | None]
    count: NotRequired[int | None]
    image: NotRequired[list[list[float]] | None]
    ground: NotRequired[list[list[float]] | None]
    above_kmh: NotRequired[float | None]
    classes: NotRequired[list[str]]
    schedule: NotRequired[Schedule | None]
    name: str
    title: str
    version: int
    updated: str


RuleList = TypedDict(
    "RuleList",
    {"items": list[RuleOut], "next_cursor": NotRequired[None], "rotated": NotRequired[str | None]},
)
HitOut = TypedDict(
    "HitOut",
    {
        "rule": str,
        "kind": str,
        "version": int,
        "camera": str,
        "at": str,
        "event_id": str | None,
        "class": str,
        "direction": str | None,
        "value": float | None,
        "uncertainty": float | None,
        "snapshot_url": str,
        "clip_url": str,
    },
)
HitList = TypedDict("HitList", {"items": list[HitOut], "next_cursor": str | None})
CountOut = TypedDict(
    "CountOut", {"rule": str, "kind": str, "direction": str | None, "class": str, "hits": int}
)


class CountList(TypedDict):
    items: list[CountOut]
    next_cursor: NotRequired[None]
    uncountable: NotRequired[list[str]]


class FetchOut(TypedDict):
    id: str
    camera: str
    start: str
    end: str
    state: str
    come: int
    size: int
    problem: str


FileToImport = TypedDict("FileToImport", {"upload": str, "start": NotRequired[str | None]})
UploadLimits = TypedDict("UploadLimits", {"max_bytes": int, "free_bytes": int, "max_files": int})
PossibleStart = TypedDict("PossibleStart", {"start": str, "origin": str, "reading": str})


class VideoUpload(TypedDict):
    id: str
    name: str
    size_bytes: int
    duration_s: float
    container: str
    video_codec: str
    audio_codec: str
    width: int
    height: int
    converted: bool
    notes: list[str]
    start: str | None
    start_candidates: list[PossibleStart]
    timezone: str
    camera: str
    expires: str
    suggested_camera: NotRequired[str]


HealthAreaOut = TypedDict(
    "HealthAreaOut", {"name": str, "state": Literal["well", "problems", "unchecked", "off"]}
)


class HealthProblemOut(TypedDict):
    area: str
    kind: str
    camera: str
    subject: str
    cause: str
    detail: str
    since: str


CameraEffortOut = TypedDict(
    "CameraEffortOut", {"effort": str, "cause": str, "text": str, "cameras": list[str]}
)


class HealthUsageOut(TypedDict):
    cpu_share: float
    used_bytes: int
    capacity_bytes: int
    accelerator: NotRequired[str]
    decoding: NotRequired[str]


class HealthOut(TypedDict):
    state: Literal["well", "problems", "unchecked"]
    count: int
    areas: list[HealthAreaOut]
    problems: list[HealthProblemOut]
    effort: list[CameraEffortOut]
    version: str
    usage: HealthUsageOut | None


ProblemKindOut = TypedDict("ProblemKindOut", {"kind": str, "title": str, "advice": str})
ProblemKindList = TypedDict(
    "ProblemKindList", {"items": list[ProblemKindOut], "next_cursor": NotRequired[None]}
)


class ActiveCameraList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[str]
    next_cursor: NotRequired[None]


class StreamOut(TypedDict):
    name: str
    delivered: int
    dead_letters: int
    stored_dead_letters: int
    updated: str
    state: Literal["ok", "idle", "failing", "stopped"]
    last_delivered: str | None
    last_error: str
    last_error_at: str | None


class OutputOut(TypedDict):
    name: str
    in_settings: bool
    status: StreamOut | None
    kind: NotRequired[Literal["webhook", "mqtt", "kafka", "parquet"] | None]
    target: NotRequired[str]
    user: NotRequired[str]
    sasl_mechanism: NotRequired[Literal["", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]]
    classes: NotRequired[list[str]]
    alerts: NotRequired[bool]
    unmasked: NotRequired[bool]
    pictures: NotRequired[bool]
    live: NotRequired[bool]
    switches: NotRequired[bool]
    discovery_prefix: NotRequired[str]
    every: NotRequired[str | None]


OutputList = TypedDict(
    "OutputList", {"items": list[OutputOut], "next_cursor": NotRequired[None], "kinds": list[str]}
)
StreamList = TypedDict("StreamList", {"items": list[StreamOut], "next_cursor": NotRequired[None]})
LetterOut = TypedDict(
    "LetterOut", {"event_id": str, "camera": str, "at": str, "why": str, "body": dict[str, Any]}
)
LetterList = TypedDict("LetterList", {"items": list[LetterOut], "next_cursor": NotRequired[None]})


class FaceSettingsOut(TypedDict):
    silent_regions: NotRequired[list[str]]
    cameras: list[str]
    viewers_see_names: bool
    outputs_get_names: bool
    central_cameras: list[str]
    notice: str
    accepted_by: str
    accepted_at: str | None
    has_model: bool


PersonOut = TypedDict("PersonOut", {"id": str, "name": str, "photos": list[str]})
PersonList = TypedDict("PersonList", {"items": list[PersonOut], "next_cursor": NotRequired[None]})
ChangedPerson = TypedDict(
    "ChangedPerson",
    {"silent_regions": NotRequired[list[str]], "id": str, "name": str, "photos": list[str]},
)
RemovedPerson = TypedDict("RemovedPerson", {"silent_regions": NotRequired[list[str]]})
ObjectTrackOut = TypedDict(
    "ObjectTrackOut", {"event_id": str, "class": str, "sights": list[SightOut]}
)
JudgedBoxOut = TypedDict(
    "JudgedBoxOut",
    {"class": str, "score": float, "box": list[float], "verdict": str, "event_id": str},
)
AnalysedPictureOut = TypedDict(
    "AnalysedPictureOut",
    {"at": str, "motion": list[list[float]], "detector_ran": bool, "boxes": list[JudgedBoxOut]},
)
AnalysedWindowOut = TypedDict(
    "AnalysedWindowOut",
    {"start": str, "end": str, "outcome": str, "pictures": list[AnalysedPictureOut] | None},
)
AnalysisDetailsOut = TypedDict(
    "AnalysisDetailsOut",
    {"tracks": list[ObjectTrackOut], "windows": list[AnalysedWindowOut], "masked": bool},
)
TimelineMarkOut = TypedDict(
    "TimelineMarkOut", {"start": str, "end": str, "camera": str, "class": str, "events": int}
)
TimelineOut = TypedDict(
    "TimelineOut", {"silent_regions": NotRequired[list[str]], "items": list[TimelineMarkOut]}
)
AdjacentEventOut = TypedDict(
    "AdjacentEventOut", {"silent_regions": NotRequired[list[str]], "event": EventOut | None}
)


class AreaPassageOut(EventOut):
    at: str


AreaSearchOut = TypedDict(
    "AreaSearchOut", {"items": list[AreaPassageOut], "more_before": str | None}
)


class ChartHourOut(TypedDict):
    start: str
    end: str
    state: Literal["complete", "partial", "running", "not_analysed", "no_data", "no_rule", "future"]
    count: int | None
    parts: dict[str, int]
    analysed: float
    usual: float | None
    uncountable: NotRequired[bool]


HourlyCountsOut = TypedDict(
    "HourlyCountsOut",
    {"silent_regions": NotRequired[list[str]], "day": str, "hours": list[ChartHourOut]},
)
HeatMapOut = TypedDict(
    "HeatMapOut", {"cells": list[list[int]], "tracks": int, "drawn": int, "picture_at": str | None}
)
UnusualOut = TypedDict(
    "UnusualOut",
    {
        "what": str,
        "kind": str,
        "camera": str,
        "class": str,
        "part": str,
        "events": int,
        "usual": float,
        "event": EventOut | None,
    },
)
ClassCount = TypedDict("ClassCount", {"class": str, "events": int})
CameraCount = TypedDict("CameraCount", {"camera": str, "events": int})
DarkSpan = TypedDict("DarkSpan", {"start": str, "end": str})
MissingOut = TypedDict(
    "MissingOut", {"camera": str, "dark": list[DarkSpan], "looked": int, "missed": int}
)


class CoverageOut(TypedDict):
    cameras: int
    looked: int
    skipped: dict[str, int]
    missing: list[MissingOut]
    missing_cameras: int


DigestOut = TypedDict(
    "DigestOut",
    {
        "silent_regions": NotRequired[list[str]],
        "day": str,
        "from": str,
        "to": str,
        "whole": bool,
        "unusual": list[UnusualOut],
        "unusual_more": int,
        "compared": int,
        "incidents": NotRequired[list[IncidentLineOut]],
        "events": int,
        "classes": list[ClassCount],
        "cameras": list[CameraCount],
        "coverage": CoverageOut,
        "note": NotRequired[str],
    },
)
CorrectionOut = TypedDict(
    "CorrectionOut",
    {
        "event_id": str,
        "camera": str,
        "detected": str,
        "class": str | None,
        "is_remembered": bool,
        "start": str,
        "best": str,
        "box": list[float],
        "by": str,
        "at": str,
    },
)
CorrectionList = TypedDict(
    "CorrectionList", {"items": list[CorrectionOut], "next_cursor": str | None}
)
LeftOutEvent = TypedDict("LeftOutEvent", {"id": str, "area": float})
FilterPreview = TypedDict("FilterPreview", {"checked": int, "left_out": list[LeftOutEvent]})


class IgnoredAreaOut(TypedDict):
    polygon: list[list[float]]
    classes: NotRequired[list[str]]
    schedule: NotRequired[Schedule | None]
    name: str
    title: str


IgnoredAreaList = TypedDict(
    "IgnoredAreaList", {"items": list[IgnoredAreaOut], "next_cursor": NotRequired[None]}
)
ClassTallyOut = TypedDict("ClassTallyOut", {"class": str, "events": int, "at_once": int})


class IncidentCardOut(TypedDict):
    start: str
    end: str
    id: str
    cameras: list[str]
    classes: list[ClassTallyOut]
    zones: list[str]
    pictures: list[EventOut]
    seen: bool
    seen_by: str
    unusual: str
    story: NotRequired[list[ClauseOut]]
    subjects: NotRequired[list[str]]
    recognised: NotRequired[list[EventOut]]
    importance: NotRequired[ImportanceOut]
    description: NotRequired[DescriptionOut | None]


class IncidentList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[IncidentCardOut]
    next_cursor: str | None
    as_of: str
    day: str


IncidentCount = TypedDict(
    "IncidentCount", {"silent_regions": NotRequired[list[str]], "count": int, "more": bool}
)
IncidentDays = TypedDict(
    "IncidentDays", {"silent_regions": NotRequired[list[str]], "days": list[str]}
)
QuietTimeOut = TypedDict("QuietTimeOut", {"start": str, "what": str})
BlindTimeOut = TypedDict(
    "BlindTimeOut",
    {"start": str, "end": str, "camera": str, "cause": str, "share": NotRequired[float]},
)


class ReviewNotes(TypedDict):
    silent_regions: NotRequired[list[str]]
    important: NotRequired[list[IncidentCardOut]]
    unusual: list[IncidentCardOut]
    quieter: list[QuietTimeOut]
    missing: list[BlindTimeOut]
    missing_cameras: int
    analysed: bool


EventIncidentsOut = TypedDict(
    "EventIncidentsOut",
    {"silent_regions": NotRequired[list[str]], "incidents": dict[str, IncidentCardOut]},
)
SeenMark = TypedDict("SeenMark", {"silent_regions": NotRequired[list[str]], "id": str})
SeenEvents = TypedDict(
    "SeenEvents",
    {"silent_regions": NotRequired[list[str]], "events": list[str], "seen_by": list[str]},
)
ResultOut = TypedDict(
    "ResultOut",
    {
        "plate": NotRequired[str],
        "known_plates": NotRequired[list[KnownPlateOut]],
        "plate_match": NotRequired[Literal["", "exact", "near"]],
        "sound": NotRequired[str],
        "state_box": NotRequired[str],
        "state": NotRequired[str],
        "person_event": NotRequired[str],
        "face": NotRequired[str],
        "person_id": NotRequired[str],
        "name": NotRequired[str],
        "found_by": NotRequired[str],
        "score": float,
        "kind": str,
        "class": str,
        "colours": list[str],
        "tags": NotRequired[list[str]],
        "camera": str,
        "start": str,
        "end": str,
        "title": str,
        "text": list[str],
        "description": str,
        "described_by": str,
        "box": list[float],
        "event_id": str,
        "snapshot_url": str,
        "clip_url": str,
        "source": NotRequired[str],
        "by_picture": NotRequired[bool],
        "near_match": NotRequired[bool],
    },
)


class IncidentOut(TypedDict):
    start: str
    end: str
    camera: str
    title: str
    event_ids: list[str]
    best_event_id: str
    snapshot_url: str
    clip_url: str


FacetOut = TypedDict("FacetOut", {"value": str, "events": int})


class FacetsOut(TypedDict):
    events: int
    whole: bool
    classes: list[FacetOut]
    cameras: list[FacetOut]
    colours: list[FacetOut]
    hours: list[FacetOut]


PicturesOut = TypedDict(
    "PicturesOut",
    {
        "unchecked": int,
        "whole": bool,
        "without_picture": int,
        "model": str,
        "from": str,
        "closest": list[ResultOut],
        "problem": str,
    },
)
ResultList = TypedDict(
    "ResultList",
    {
        "silent_regions": NotRequired[list[str]],
        "items": list[ResultOut],
        "next_cursor": NotRequired[None],
        "more": NotRequired[str | None],
        "unmatched": list[str],
        "note": str,
        "from": str | None,
        "to": str | None,
        "incidents": list[IncidentOut],
        "facets": NotRequired[FacetsOut | None],
        "pictures": NotRequired[PicturesOut | None],
    },
)


class SimilarOut(EventOut):
    likeness: float


ProgressOut = TypedDict("ProgressOut", {"unchecked": int, "whole": bool, "without_picture": int})


class SimilarList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[SimilarOut]
    next_cursor: NotRequired[None]
    progress: NotRequired[ProgressOut | None]
    problem: NotRequired[str]


class SightingOut(EventOut):
    reason: Literal["start", "plate", "appearance"]
    likeness: float | None


RouteOut = TypedDict(
    "RouteOut",
    {
        "silent_regions": NotRequired[list[str]],
        "items": list[SightingOut],
        "next_cursor": NotRequired[None],
        "from": str,
        "to": str,
        "progress": ProgressOut,
        "problem": NotRequired[str],
    },
)
BoxStateOut = TypedDict("BoxStateOut", {"name": str, "words": str, "examples": int})


class StateBoxOut(TypedDict):
    id: str
    camera: str
    name: str
    box: list[float]
    states: list[BoxStateOut]
    is_taught: bool
    state: str
    reason: str
    since: str | None
    doubts: int


class StateBoxList(TypedDict):
    silent_regions: NotRequired[list[str]]
    items: list[StateBoxOut]
    next_cursor: NotRequired[None]


BoxStateIn = TypedDict("BoxStateIn", {"name": str, "words": NotRequired[str]})
StatePeriodOut = TypedDict("StatePeriodOut", {"start": str, "end": str, "state": str})
StateTotalOut = TypedDict("StateTotalOut", {"state": str, "seconds": float})
StateHistoryOut = TypedDict(
    "StateHistoryOut", {"periods": list[StatePeriodOut], "totals": list[StateTotalOut]}
)
StatePictureOut = TypedDict("StatePictureOut", {"at": str})
StatePictureList = TypedDict(
    "StatePictureList", {"items": list[StatePictureOut], "next_cursor": NotRequired[None]}
)
StateExampleOut = TypedDict("StateExampleOut", {"at": str, "state": str, "verdict": str | None})
StateDoubtOut = TypedDict("StateDoubtOut", {"at": str, "guess": str})
StatePastOut = TypedDict("StatePastOut", {"progress": float | None, "problem": str})


class StateExamplesOut(TypedDict):
    examples: list[StateExampleOut]
    tested: int
    right: int
    uses_words: bool
    doubts: list[StateDoubtOut]
    missing_model: str
    past: StatePastOut


class RetentionDurations(TypedDict):
    keep: NotRequired[str | None]
    keep_events: NotRequired[str | None]
    keep_key_frames: NotRequired[str | None]
    before_event: NotRequired[str | None]
    after_event: NotRequired[str | None]


OwnKeepOut = TypedDict("OwnKeepOut", {"camera": str, "keep": str, "in_settings": bool})


class DefaultRetentionOut(TypedDict):
    rule: RetentionDurations
    max_bytes: int
    in_settings: list[str]
    machines_with_limit: list[str]
    may_change: bool
    follows_disks: bool
    disk_bytes: int
    own_keeps: list[OwnKeepOut]


class MachineForecastOut(TypedDict):
    used_bytes: int
    capacity_bytes: int
    bytes_per_day: int
    needed_bytes: int
    promised_days: float
    days_that_fit: float | None
    warnings: list[str]
    problems: list[str]
    machine: str


class StoreSpaceOut(TypedDict):
    name: str
    stored_bytes: int
    free_bytes: int
    days_that_fit: float | None
    is_short: bool


class RetentionOut(TypedDict):
    used_bytes: int
    capacity_bytes: int
    bytes_per_day: int
    needed_bytes: int
    promised_days: float
    days_that_fit: float | None
    warnings: list[str]
    problems: list[str]
    machines: list[MachineForecastOut]
    has_object_store: bool
    object_store: str
    object_store_problems: list[str]
    object_store_space: StoreSpaceOut | None
    missing_footage: list[str]


class DefaultLossOut(FootageLossOut):
    over_limit_bytes: int


Nothing = TypedDict("Nothing", {})
RetentionRuleOut = TypedDict(
    "RetentionRuleOut",
    {"camera": str, "group": str, "own": RetentionDurations, "rule": RetentionDurations},
)


class RetentionRuleList(TypedDict):
    items: list[RetentionRuleOut]
    next_cursor: NotRequired[None]
    default: RetentionDurations


class PlannedChange(RetentionDurations):
    camera: NotRequired[str]
    group: NotRequired[str]
    groups: NotRequired[list[str] | None]


StageOut = TypedDict(
    "StageOut",
    {"name": str, "seen": int, "passed": int, "share": float | None, "cost_ms": float | None},
)
MissedOut = TypedDict("MissedOut", {"audited": int, "moving": int, "low": float, "high": float})
CascadeOut = TypedDict("CascadeOut", {"stages": list[StageOut], "missed": MissedOut})
NotSoughtOut = TypedDict("NotSoughtOut", {"class": str, "from": str, "to": str})


class CameraAnalysis(TypedDict):
    camera: str
    offered: int
    looked: int
    skipped: dict[str, int]
    last_look: str | None
    cascade: CascadeOut | None
    not_sought: list[NotSoughtOut]
    not_heard: list[SpanOut]


class AnalysisOut(TypedDict):
    silent_regions: NotRequired[list[str]]
    offered: int
    looked: int
    skipped: dict[str, int]
    cascade: CascadeOut
    cameras: list[CameraAnalysis]


UnanalysedTimeOut = TypedDict(
    "UnanalysedTimeOut", {"start": str, "end": str, "cause": str, "skipped_s": float | None}
)
UnanalysedOut = TypedDict("UnanalysedOut", {"items": list[UnanalysedTimeOut], "usual_s": float})
ApiServerOut = TypedDict(
    "ApiServerOut", {"name": str, "version": str, "draining": bool, "streams": int}
)
ApiServerList = TypedDict(
    "ApiServerList", {"items": list[ApiServerOut], "next_cursor": NotRequired[None]}
)


class MachineOut(TypedDict):
    name: str
    state: Literal["running", "draining", "drained", "refused", "away"]
    drain: bool
    roles: list[str]
    labels: list[str]
    address: str
    version: str
    recorders: int
    cameras: int
    recording: int
    clock_offset_s: float
    away_since: str | None
    uncopied_bytes: int | None
    uncopied: str
    problems: list[str]


MachineList = TypedDict(
    "MachineList",
    {"items": list[MachineOut], "next_cursor": NotRequired[None], "problems": list[str]},
)


class MachineModelOut(TypedDict):
    machine: str
    state: Literal["available", "installing", "installed", "failed"]
    version: str
    source: str
    step: str
    done_bytes: int
    problem: str


class CatalogueModelOut(TypedDict):
    name: str
    purpose: str
    licence: str
    download_bytes: int
    installed_bytes: int
    is_own: NotRequired[bool]
    state: Literal["available", "installing", "installed", "failed"]
    machines: list[MachineModelOut]


class CatalogueModelList(TypedDict):
    items: list[CatalogueModelOut]
    next_cursor: NotRequired[None]
    may_change: bool
    read_only_machines: list[str]


AgreementOut = TypedDict("AgreementOut", {"known": int, "missed": int, "found": int, "extra": int})


class TrialOut(TypedDict):
    beside: str
    verdict: Literal["undecided", "promoted", "rolled back"]
    why: str
    begun: str
    decided: str | None
    looks: int
    failed: int
    kinds: dict[str, AgreementOut]
    cost_us: int
    candidate_cost_us: int


class ModelOut(TypedDict):
    name: str
    version: str
    sha256: str
    licence: str
    source: str
    runtime: str
    input: list[int]
    classes: list[str]
    role: Literal[
        "current",
        "canary",
        "rolled back",
        "promoted",
        "replaced",
        "reader",
        "listener",
        "likeness",
        "idle",
    ]
    trial: TrialOut | None


class ModelList(TypedDict):
    items: list[ModelOut]
    next_cursor: NotRequired[str | None]
    problem: NotRequired[str]
    likeness_problem: NotRequired[str]


PrivacyOut = TypedDict(
    "PrivacyOut", {"plates": bool, "routes": bool, "face_cameras": NotRequired[list[str]]}
)


class InstallationSettings(TypedDict):
    llm: NotRequired[dict[str, Any]]
    mail: NotRequired[dict[str, Any]]
    rtsp: NotRequired[dict[str, Any]]
    storage: NotRequired[dict[str, Any]]
    analysis: NotRequired[dict[str, Any]]
    site: NotRequired[dict[str, Any]]
    http: NotRequired[dict[str, Any]]
    oidc: NotRequired[dict[str, Any]]
    backup: NotRequired[dict[str, Any]]


class SettingField(TypedDict):
    key: str
    form: Literal[
        "llm",
        "mail",
        "restream",
        "folders",
        "store",
        "speech",
        "detector",
        "address",
        "oidc",
        "backup",
    ]
    kind: Literal["text", "secret", "number", "switch", "list", "table"]
    description: str
    choices: list[str]
    value: Any
    fixed_by: Literal["file", "environment"] | None


class SettingsForms(TypedDict):
    items: list[SettingField]
    next_cursor: NotRequired[None]
    is_applying: bool
    undone: str
    is_shared: bool


CheckOut = TypedDict("CheckOut", {"name": str, "ok": bool, "text": str, "remedy": NotRequired[str]})
SettingsChecks = TypedDict(
    "SettingsChecks", {"items": list[CheckOut], "next_cursor": NotRequired[None]}
)
LanguageModels = TypedDict("LanguageModels", {"items": list[str], "next_cursor": NotRequired[None]})
LogLine = TypedDict("LogLine", {"time": str, "level": str, "process": str, "message": str})
LogLines = TypedDict("LogLines", {"items": list[LogLine], "next_cursor": NotRequired[None]})


class TimeZoneOut(TypedDict):
    timezone: str
    source: Literal["chosen", "settings", "machine"]
    default: str
    is_default_set: bool
