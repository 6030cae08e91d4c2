// Inputs, outputs and routes of the API. `python -m tools.clients` writes this file.
export type SessionOut = { tenant: string; role: string; subject: string; name: string; user: string; all_cameras: boolean; operated: Array<string>; live_only: boolean; timezone: string; version: string; manages_installation?: boolean; };
export type SignedIn = { signed_in: boolean; };
export type Grant = { role?: "operator" | "viewer"; groups?: Array<string>; cameras?: Array<string>; };
export type PasskeyOut = { id: string; name: string; };
export type UserOut = { id: string; name: string; kind: string; role: "admin" | "operator" | "viewer" | null; grants: Array<Grant>; enabled: boolean; confirmed: boolean; uses_codes: boolean; passkeys: Array<PasskeyOut>; invited_until: string | null; };
export type CodeKeyOut = { key: string; uri: string; };
export type PasskeyHandleOut = { user_handle: string; };
export type HttpsOut = { url: string; fingerprint: string; authority_fingerprint: string; listen: string; problem: string; may_change: boolean; is_in_settings: boolean; };
export type LinkOut = { link: string; expires: string; };
export type SiteOut = { name: string; allow: string; events: string; connected: boolean; cameras: Array<string>; };
export type SiteList = { items: Array<SiteOut>; };
export type NewTokenOut = { id: string; tenant: string; role: string; name: string; created: string; expires: string | null; revoked: string | null; paused?: boolean; token: string; };
export type TokenOut = { id: string; tenant: string; role: string; name: string; created: string; expires: string | null; revoked: string | null; paused?: boolean; };
export type TokenList = { items: Array<TokenOut>; next_cursor: string | null; };
export type UserList = { items: Array<UserOut>; next_cursor?: null; };
export type InvitationOut = { id: string; name: string; kind: string; role: "admin" | "operator" | "viewer" | null; grants: Array<Grant>; enabled: boolean; confirmed: boolean; uses_codes: boolean; passkeys: Array<PasskeyOut>; invited_until: string | null; link: string; };
export type UserTokenList = { items: Array<TokenOut>; next_cursor?: null; };
export type RemovedUserOut = { id: string; name: string; kind: string; removed: string; };
export type RemovedUserList = { items: Array<RemovedUserOut>; next_cursor?: null; };
export type ConditionChoicesOut = { sounds: Array<string>; names: Array<string>; };
export type NotificationOut = { id: number; rule_name: string; kind: string; camera: string; label: string; problem_kind: string; is_over: boolean; ended: string | null; cause: string; event_id: string; at: string; count: number; acknowledged: boolean; problem: string; not_checked: boolean; detail: Record<string, string>; };
export type NotificationList = { silent_regions?: Array<string>; items: Array<NotificationOut>; next_cursor: string | null; };
export type PushKeyOut = { key: string; };
export type MutedCameraList = { items: Array<string>; until: Record<string, string>; next_cursor?: null; };
export type ActiveHours = { start?: string; end?: string; days?: Array<number>; };
export type WeeklyRange = { start?: string; end?: string; days?: Array<number>; };
export type Location = { latitude: number; longitude: number; };
export type WeeklySchedule = { ranges: Array<WeeklyRange>; location?: Location | null; };
export type Absence = { by?: string | null; since?: string; for_s?: number | null; };
export type PresetTurn = { camera: string; preset: string; name?: string; };
export type NotificationRuleOut = { id: string; cameras?: Array<string>; groups?: Array<string>; zones?: Array<string>; classes?: Array<string>; any_event?: boolean; excluded_classes?: Array<string>; with_classes?: Array<string>; min_count?: number; colours?: Array<string>; words?: Array<string>; phrases?: Array<string>; plate?: string; plates?: "" | "listed" | "unlisted"; plate_lists?: Array<string>; sounds?: Array<string>; state_box?: string; states?: Array<string>; faces?: Array<string>; names?: Array<string>; hours?: ActiveHours; schedule?: WeeklySchedule | null; timezone?: string; min_seconds?: number; description?: string; rules?: Array<string>; direction?: "" | "left_to_right" | "right_to_left"; important?: boolean; absence?: Absence | null; problems?: Array<string>; name: string; trigger?: "event" | "search" | "health"; search?: string; faults?: Array<"offline" | "disk" | "no_analysis">; mode?: "always" | "home" | "away"; quiet_s?: number; per_camera?: boolean; language?: "en" | "de"; other_language?: string; user: string; paused_until: string | null; service_names: Array<string>; webhook_host?: string; turn?: PresetTurn | null; last_fired: string | null; obstacle: "no_camera" | "no_zone" | "other_objects" | "no_search" | null; outdated_regions?: Array<string>; warning?: string; note?: string; };
export type NotificationRuleList = { mode: "home" | "away"; items: Array<NotificationRuleOut>; next_cursor?: null; };
export type DeliveryOut = { reached: number; problem: string; };
export type RuleConditions = { cameras?: Array<string>; groups?: Array<string>; zones?: Array<string>; classes?: Array<string>; any_event?: boolean; excluded_classes?: Array<string>; with_classes?: Array<string>; min_count?: number; colours?: Array<string>; words?: Array<string>; phrases?: Array<string>; plate?: string; plates?: "" | "listed" | "unlisted"; plate_lists?: Array<string>; sounds?: Array<string>; state_box?: string; states?: Array<string>; faces?: Array<string>; names?: Array<string>; hours?: ActiveHours; schedule?: WeeklySchedule | null; timezone?: string; min_seconds?: number; description?: string; rules?: Array<string>; direction?: "" | "left_to_right" | "right_to_left"; important?: boolean; absence?: Absence | null; problems?: Array<string>; name: string; trigger?: "event" | "search" | "health"; search?: string; faults?: Array<"offline" | "disk" | "no_analysis">; mode?: "always" | "home" | "away"; quiet_s?: number; per_camera?: boolean; };
export type RulePreviewOut = { silent_regions?: Array<string>; messages: number; since: string | null; warning?: string; };
export type ZoneOut = { camera: string; name: string; title: string; rules: Array<string>; other_rules: number; };
export type ZoneList = { silent_regions?: Array<string>; items: Array<ZoneOut>; next_cursor?: null; };
export type PresenceMode = { mode: "home" | "away"; };
export type Condition = { cameras?: Array<string>; groups?: Array<string>; zones?: Array<string>; classes?: Array<string>; any_event?: boolean; excluded_classes?: Array<string>; with_classes?: Array<string>; min_count?: number; colours?: Array<string>; words?: Array<string>; phrases?: Array<string>; plate?: string; plates?: "" | "listed" | "unlisted"; plate_lists?: Array<string>; sounds?: Array<string>; state_box?: string; states?: Array<string>; faces?: Array<string>; names?: Array<string>; hours?: ActiveHours; schedule?: WeeklySchedule | null; timezone?: string; min_seconds?: number; description?: string; rules?: Array<string>; direction?: "" | "left_to_right" | "right_to_left"; important?: boolean; absence?: Absence | null; problems?: Array<string>; };
export type SavedOut = { name: string; query: string; condition: Condition; classes: Array<string>; cameras: Array<string>; words: Array<string>; zones: Array<string>; hours: ActiveHours | null; timezone: string; min_seconds: number; description: string; created: string; note?: string; };
export type SavedList = { items: Array<SavedOut>; next_cursor?: null; };
export type KnownPlateOut = { plate: string; name: string; list_id: string; list_name: string; near: boolean; };
export type EventOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; id: string; camera: string; class: string; colours: Array<string>; tags?: Array<string>; title: string; score: number; start: string; end: string; box: Array<number>; zones: Array<string>; text: Array<string>; description: string; described_by: string; still: boolean; source?: string; best: string; snapshot_url: string; clip_url: string; };
export type AlertOut = { id: number; search: string; at: string; event: EventOut; not_checked: boolean; };
export type AlertList = { silent_regions?: Array<string>; items: Array<AlertOut>; after: number; };
export type PlanPart = { classes?: Array<string>; cameras?: Array<string>; groups?: Array<string>; from?: string | null; to?: string | null; };
export type RelatedPart = { order: "after" | "before"; within_s?: number; classes: Array<string>; cameras?: Array<string>; zones?: Array<string>; colours?: Array<string>; };
export type Plan = { classes?: Array<string>; cameras?: Array<string>; groups?: Array<string>; from?: string | null; to?: string | null; intent: "count" | "most at once" | "find" | "any" | "first" | "last" | "when" | "how long" | "which camera" | "colour" | "quote" | "summary" | "coverage" | "cameras" | "event" | "similar" | "alert" | "busiest" | "compare" | "look now"; words?: Array<string>; zones?: Array<string>; hours?: ActiveHours | null; schedule?: WeeklySchedule | null; min_seconds?: number; versus?: PlanPart | null; unit?: "hour" | "day" | "camera"; route?: "" | "after" | "before"; plates?: string; options?: Array<"now" | "present" | "newest" | "newest_first" | "one" | "fewest" | "away" | "unusual" | "asks_who" | "is_name" | "is_foreign">; event?: string | null; cited?: string | null; further?: Condition | null; per?: "" | "hour" | "day" | "camera"; related?: RelatedPart | null; ever?: boolean; action?: boolean; look?: string; limit?: number; topic?: "" | "help" | "oldest footage"; changes?: boolean; language?: string; };
export type CreatedAlert = { name: string; query: string; condition: Condition; classes: Array<string>; cameras: Array<string>; words: Array<string>; zones: Array<string>; hours: ActiveHours | null; timezone: string; min_seconds: number; description: string; created: string; note?: string; rule: string | null; };
export type Turn = { question: string; answer: string; event_ids?: Array<string>; used_tools?: boolean; };
export type SuggestionOut = { label: string; question: string; };
export type CitationOut = { start: string; end: string; camera: string; event_id: string; clip_url: string; snapshot_url?: string; };
export type StepOut = { did: string; given: Record<string, unknown>; came: string; };
export type DarkOut = { start: string; end: string; cause: string; };
export type CoveredOut = { start: string; end: string; camera: string; recorded: number | null; gaps: Array<DarkOut>; looked: number; skipped: Record<string, number>; problem: string; };
export type ClauseOut = { text: string; camera: string; at: string; event_id: string; };
export type ImportanceOut = { is_important?: boolean; points?: number; reasons?: Array<string>; };
export type DescriptionOut = { title: string; text: string; model: string; };
export type IncidentLineOut = { event: EventOut; story: Array<ClauseOut>; importance: ImportanceOut; description: DescriptionOut | null; };
export type SectionOut = { kind: string; text: string; event_ids: Array<string>; stories?: Array<Array<ClauseOut>>; lines?: Array<IncidentLineOut>; };
export type CurrentPictureOut = { camera: string; at: string | null; snapshot_url: string; };
export type Statement = { text: string; handles: Array<string>; read_by?: string; };
export type Chip = { kind: "time" | "cameras" | "subject"; text: string; };
export type FootageRow = { handle: string; text: string; camera: string; start: string; end: string; event_id?: string; clip_url: string; snapshot_url: string; };
export type CountRow = { label: string; count: number | null; };
export type ProposedClip = { camera: string; start: string; end: string; };
export type Proposal = { kind: "alert" | "clip" | "case"; name: string; condition?: Condition | null; clips?: Array<ProposedClip>; };
export type ToolResult = { handle: string; tool: "find" | "count" | "look" | "similar" | "status" | "propose"; text: string; chips?: Array<Chip>; footage?: Array<FootageRow>; grouped_by?: "" | "day" | "hour" | "weekday" | "camera" | "class"; counts?: Array<CountRow>; read_by?: string; proposal?: Proposal | null; };
export type AskOut = { silent_regions?: Array<string>; answer: string; headline?: string; doubt?: string; verdict?: "" | "yes" | "no" | "cannot tell"; read_as?: string; suggestions?: Array<SuggestionOut>; citations: Array<CitationOut>; coverage: string; steps: Array<StepOut>; cameras: Array<CoveredOut>; refused: boolean; answered_by: string; timezone: string; plan?: Plan | null; plan_words?: Array<string>; condition?: Condition | null; language?: string; unchecked?: number; missing_model?: string; sections?: Array<SectionOut>; pictures?: Array<CurrentPictureOut>; unknown_things?: Array<string>; statements?: Array<Statement>; results?: Array<ToolResult>; history?: Array<Turn>; };
export type ConditionOut = { silent_regions?: Array<string>; condition: Condition; name: string; note: string; };
export type AuditEntryOut = { at: string; actor: string; actor_name: string; address: string; action: string; camera: string; detail: string; sentence: string; facts: Array<string>; };
export type AuditList = { items: Array<AuditEntryOut>; next_cursor: string | null; };
export type ImportedRow = { line: number; id: string; result: "added" | "changed" | "unchanged" | "refused"; problem: string; name?: string; keep?: string; loss?: string; };
export type FootageLossOut = { cameras: number; deleted_s: number; thinned_s: number; about_bytes: number; is_upper_bound: boolean; text: string; };
export type ImportOut = { rows: Array<ImportedRow>; ignored_columns: Array<string>; loss: FootageLossOut; };
export type DiscoveredCameraOut = { host: string; onvif_url: string; name: string; brand: string; model: string; added_as: Array<string>; };
export type DiscoveryOut = { items: Array<DiscoveredCameraOut>; next_cursor?: null; networks: Array<string>; };
export type BrandList = { items: Array<string>; next_cursor?: null; };
export type TrackOut = { media: string; codec: string; clock_rate: number; channels: number; width: number; height: number; fps: number; bitrate_bps: number; key_frame_s: number; advice: string; };
export type ProbeOut = { tracks: Array<TrackOut>; picture: string; same_as: Array<string>; };
export type FoundStreamsOut = { tracks: Array<TrackOut>; picture: string; same_as: Array<string>; searched: boolean; url: string; detect_url: string; onvif_url: string; sub_tracks: Array<TrackOut>; transport: string; brand: string; model: string; firmware: string; clock_offset_s: number | null; features: Array<string>; advice: Array<string>; };
export type SubStreamOut = { found: boolean; reason?: string; used?: boolean; detect_url?: string; source?: "brand" | "onvif" | null; codec?: string; width?: number; height?: number; fit?: "same" | "squeezed" | "cropped" | "letterboxed" | null; advice?: string; };
export type StorageOut = { keep: string; max_bytes: number; free_bytes: number; };
export type FrigateRow = { id: string; result: "added" | "changed" | "unchanged" | "refused" | ""; text: string; details?: Array<string>; };
export type FrigateImportOut = { rows: Array<FrigateRow>; left_out: Array<string>; removed_ids: Array<string>; };
export type ControlsOut = { pan_tilt: boolean; zoom: boolean; home: boolean; presets: boolean; talk: boolean; };
export type PresetOut = { preset: string; name: string; };
export type PresetList = { items: Array<PresetOut>; next_cursor?: null; };
export type DeviceOut = { state: "off" | "connecting" | "connected" | "failed"; problem?: string; manufacturer?: string; model?: string; firmware?: string; serial_number?: string; features?: Array<string>; clock_offset_s?: number | null; subscribed?: boolean; analysis?: "usual" | "fallback" | "triggered" | "replaced"; };
export type CardFillOut = { start: string; end: string; cause: "not_connected" | "refused" | "timed_out" | "unauthorized" | "not_found" | "protocol_error" | "ended_by_camera" | "silent" | "stalled" | "recorder_stopped" | "recorder_died" | "recorder_frozen" | "disk_full" | "disk_failed" | "disk_slow" | "damaged" | "camera_removed" | "at_site" | "away" | "expired" | "erased" | "unknown"; state: "open" | "waiting" | "filled" | "partly" | "failed"; seconds: number; filled_seconds: number; by_clock: boolean; problem: string; };
export type CardOut = { state: "off" | "on" | "unavailable"; problem?: string; waiting?: number; fills?: Array<CardFillOut>; };
export type CameraFaultOut = { class: string; text: string; start: string; event_id: string; };
export type CameraStatusOut = { state: string; since: string | null; reason: string; bitrate_bps: number; fps: number; last_packet_at: string | null; faults?: Array<CameraFaultOut>; transport?: string; lost_packets?: number; pipeline?: string; sub_stream_problem?: string; cause?: string; };
export type ImportedFootageOut = { start: string; end: string; last_start: string; };
export type CameraOut = { record?: "main" | "sub" | "both"; onvif_url?: string; camera_events?: "off" | "add" | "trigger" | "replace"; fill_gaps?: boolean; health?: boolean; ocr?: boolean; speech?: boolean; min_score?: Record<string, number>; min_area?: Record<string, number>; rotation?: 0 | 90 | 180 | 270; id: string; name: string; groups: Array<string>; labels: Array<string>; classes: Array<string>; tenant: string; url: string; detect_url: string; transport: string; keep: string | null; enabled: boolean; weight: number; declared: boolean; version: number; created: string; updated: string; status: CameraStatusOut; site?: string; site_allows?: string; has_address?: boolean; imported?: ImportedFootageOut | null; };
export type CameraList = { items: Array<CameraOut>; next_cursor: string | null; };
export type CameraStateOut = { id: string; status: CameraStatusOut; };
export type FleetStatusOut = { items: Array<CameraStateOut>; next_cursor: string | null; };
export type PipelineOut = { launch: string; graph: string; };
export type RemovedCameraOut = { id: string; name: string; url: string; site: string; removed: string; };
export type RemovedCameraList = { items: Array<RemovedCameraOut>; next_cursor?: null; };
export type LayoutOut = { id: string; name: string; cameras: Array<string>; shared?: boolean; positions?: Record<string, Array<number>>; has_plan: boolean; };
export type LayoutList = { items: Array<LayoutOut>; next_cursor?: null; };
export type CameraStreamOut = { name: "main" | "sub"; state: string; reason: string; recorded: boolean; analysed: boolean; codec: string; width: number; height: number; has_audio: boolean; fps: number; bitrate_bps: number; bytes_per_day: number; };
export type CameraStreamsOut = { items: Array<CameraStreamOut>; fit: "same" | "squeezed" | "cropped" | "letterboxed" | null; area: Array<number> | null; restream_urls?: Array<string>; };
export type TurnedAwayOut = { start: string; end: string | null; };
export type TurnedAwayList = { items: Array<TurnedAwayOut>; next_cursor?: null; view_since?: string | null; };
export type KeptClipOut = { start: string; end: string; id: string; camera: string; camera_name: string; recorded: number; masked: boolean; left_out: string; file_name: string; size: number; sha256: string; };
export type CaseEventOut = { id: string; camera: string; title: string; at: string; };
export type CaseNoteOut = { text: string; author: string; at: string; };
export type ShareLinkOut = { id: string; name: string; expires: string; has_password: boolean; author: string; suspended: boolean; };
export type CaseOut = { id: string; name: string; author: string; created: string; clips: Array<KeptClipOut>; events: Array<CaseEventOut>; notes: Array<CaseNoteOut>; links: Array<ShareLinkOut>; };
export type CaseList = { silent_regions?: Array<string>; items: Array<CaseOut>; next_cursor?: null; fingerprints: Array<string>; region_fingerprints?: Record<string, Array<string>>; };
export type NewShareLinkOut = { id: string; case_name: string; link: string; expires: string; };
export type HoldingCase = { id: string; name: string; };
export type RemainingCopy = { kind: string; name?: string; text: string; };
export type ErasurePreview = { camera: string; start: string; end: string; footage_seconds: number; events: Record<string, number>; cases: Array<HoldingCase>; unreachable: Array<RemainingCopy>; };
export type ErasureResult = { camera: string; start: string; end: string; events: Record<string, number>; pending: Array<RemainingCopy>; unreachable: Array<RemainingCopy>; };
export type SightOut = { at: string; score: number; box: Array<number>; };
export type OneEventOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; id: string; camera: string; class: string; colours: Array<string>; tags?: Array<string>; title: string; score: number; start: string; end: string; box: Array<number>; zones: Array<string>; text: Array<string>; description: string; described_by: string; still: boolean; source?: string; best: string; snapshot_url: string; clip_url: string; sights: Array<SightOut>; };
export type SpanOut = { start: string; end: string; };
export type GapOut = { start: string; end: string; cause: string; detail: string; };
export type AwayOut = { start: string; end: string; detail: string; };
export type FootageOut = { ranges: Array<SpanOut>; gaps: Array<GapOut>; coverage: number; at_site: Array<SpanOut>; away: Array<AwayOut>; key_frames_only: Array<SpanOut>; };
export type FootageImport = { camera: string; from: string; to: string; files: number; stored_s: number; existing_s: number; erased_s: number; truncated: boolean; converted: boolean; events: number; notes: Array<string>; link: string; };
export type EventList = { silent_regions?: Array<string>; items: Array<EventOut>; next_cursor: string | null; regions_without_plates?: Array<string>; };
export type OperationStatus = { id: string; kind: "look_again" | "keep_footage" | "export" | "fetch_footage" | "apply_rule" | "import_cameras" | "add_model" | "resend_dead_letters" | "analyse_windows" | "erase_tenant" | "move_tenant" | "import_footage" | "analyse_import" | "shift_imported_footage" | "erase_footage" | "state_history"; title: string; state: string; progress: number; cancellable: boolean; cameras: Array<string>; actor: string; result: Record<string, unknown>; problem: Record<string, unknown> | null; created: string; updated: string; exact_kind?: string; };
export type EvaluatedOut = { rule: string; from: string; to: string; events: number; hits: number; };
export type PlanOut = { stretches: number; windows: number; looks: number; core_seconds: number; wall_seconds: number; basis: string; };
export type Came = { events: number; looked: number; unreadable: number; core_seconds: number; };
export type OperationOut = { id: string; kind: "look_again"; state: string; progress: number; remaining_seconds: number | null; classes: Array<string>; cameras: Array<string>; from: string; to: string; plan: PlanOut; result: Came; error?: null; problem: Record<string, unknown> | null; created: string; updated: string; };
export type OperationList = { items: Array<OperationOut>; next_cursor?: null; };
export type OperationStatusList = { silent_regions?: Array<string>; items: Array<OperationStatus>; next_cursor?: null; };
export type EventAddressOut = { id: string; name: string; camera: string; class: string; created: string; };
export type EventAddressList = { items: Array<EventAddressOut>; next_cursor?: null; };
export type NewEventAddressOut = { id: string; name: string; camera: string; class: string; created: string; link: string; secret: string; };
export type EventClassList = { silent_regions?: Array<string>; items: Array<string>; next_cursor?: null; };
export type Changes = { silent_regions?: Array<string>; items: Array<EventOut>; after: string; };
export type PlateListOut = { id: string; name: string; count: number; };
export type PlateLists = { items: Array<PlateListOut>; next_cursor?: null; enabled: boolean; };
export type ListedPlate = { plate: string; name?: string; valid_from?: string; valid_until?: string; };
export type PlateListDetails = { id: string; name: string; count: number; entries: Array<ListedPlate>; inactive_entries?: Array<ListedPlate>; };
export type PlateColumn = { title: string; role: "plate" | "name" | "allowed" | "blocked" | "from" | "until" | "period" | "ignore" | "unclear"; examples: Array<string>; };
export type LeftOutPlate = { line: number; plate: string; reason: "allowed" | "blocked" | "expired" | "no_plate"; };
export type PlateImport = { id: string; name: string; count: number; entries: Array<ListedPlate>; inactive_entries?: Array<ListedPlate>; columns?: Array<PlateColumn>; left_out?: Array<LeftOutPlate>; problem?: string; };
export type Hours = { days: Array<"mon" | "tue" | "wed" | "thu" | "fri" | "sat" | "sun">; from: string; to: string; };
export type Schedule = { time_zone?: string; hours?: Array<Hours>; };
export type RuleOut = { kind: "zone" | "line" | "loitering" | "left_object" | "crowd" | "speed" | "mask" | "blur"; polygon?: Array<Array<number>> | null; hides?: Array<"heads" | "people" | "plates" | "vehicles"> | null; line?: Array<Array<number>> | null; zone?: string | null; seconds?: number | null; reach?: number | null; count?: number | null; image?: Array<Array<number>> | null; ground?: Array<Array<number>> | null; above_kmh?: number | null; classes?: Array<string>; schedule?: Schedule | null; name: string; title: string; version: number; updated: string; };
export type RuleList = { items: Array<RuleOut>; next_cursor?: null; rotated?: string | null; };
export type HitOut = { rule: string; kind: string; version: number; camera: string; at: string; event_id: string | null; class: string; direction: string | null; value: number | null; uncertainty: number | null; snapshot_url: string; clip_url: string; };
export type HitList = { items: Array<HitOut>; next_cursor: string | null; };
export type CountOut = { rule: string; kind: string; direction: string | null; class: string; hits: number; };
export type CountList = { items: Array<CountOut>; next_cursor?: null; uncountable?: Array<string>; };
export type FetchOut = { id: string; camera: string; start: string; end: string; state: string; come: number; size: number; problem: string; };
export type FileToImport = { upload: string; start?: string | null; };
export type UploadLimits = { max_bytes: number; free_bytes: number; max_files: number; };
export type PossibleStart = { start: string; origin: string; reading: string; };
export type VideoUpload = { id: string; name: string; size_bytes: number; duration_s: number; container: string; video_codec: string; audio_codec: string; width: number; height: number; converted: boolean; notes: Array<string>; start: string | null; start_candidates: Array<PossibleStart>; timezone: string; camera: string; expires: string; suggested_camera?: string; };
export type HealthAreaOut = { name: string; state: "well" | "problems" | "unchecked" | "off"; };
export type HealthProblemOut = { area: string; kind: string; camera: string; subject: string; cause: string; detail: string; since: string; };
export type CameraEffortOut = { effort: string; cause: string; text: string; cameras: Array<string>; };
export type HealthUsageOut = { cpu_share: number; used_bytes: number; capacity_bytes: number; accelerator?: string; decoding?: string; };
export type HealthOut = { state: "well" | "problems" | "unchecked"; count: number; areas: Array<HealthAreaOut>; problems: Array<HealthProblemOut>; effort: Array<CameraEffortOut>; version: string; usage: HealthUsageOut | null; };
export type ProblemKindOut = { kind: string; title: string; advice: string; };
export type ProblemKindList = { items: Array<ProblemKindOut>; next_cursor?: null; };
export type ActiveCameraList = { silent_regions?: Array<string>; items: Array<string>; next_cursor?: null; };
export type StreamOut = { name: string; delivered: number; dead_letters: number; stored_dead_letters: number; updated: string; state: "ok" | "idle" | "failing" | "stopped"; last_delivered: string | null; last_error: string; last_error_at: string | null; };
export type OutputOut = { name: string; in_settings: boolean; status: StreamOut | null; kind?: "webhook" | "mqtt" | "kafka" | "parquet" | null; target?: string; user?: string; sasl_mechanism?: "" | "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512"; classes?: Array<string>; alerts?: boolean; unmasked?: boolean; pictures?: boolean; live?: boolean; switches?: boolean; discovery_prefix?: string; every?: string | null; };
export type OutputList = { items: Array<OutputOut>; next_cursor?: null; kinds: Array<string>; };
export type StreamList = { items: Array<StreamOut>; next_cursor?: null; };
export type LetterOut = { event_id: string; camera: string; at: string; why: string; body: Record<string, unknown>; };
export type LetterList = { items: Array<LetterOut>; next_cursor?: null; };
export type FaceSettingsOut = { silent_regions?: Array<string>; cameras: Array<string>; viewers_see_names: boolean; outputs_get_names: boolean; central_cameras: Array<string>; notice: string; accepted_by: string; accepted_at: string | null; has_model: boolean; };
export type PersonOut = { id: string; name: string; photos: Array<string>; };
export type PersonList = { items: Array<PersonOut>; next_cursor?: null; };
export type ChangedPerson = { silent_regions?: Array<string>; id: string; name: string; photos: Array<string>; };
export type RemovedPerson = { silent_regions?: Array<string>; };
export type ObjectTrackOut = { event_id: string; class: string; sights: Array<SightOut>; };
export type JudgedBoxOut = { class: string; score: number; box: Array<number>; verdict: string; event_id: string; };
export type AnalysedPictureOut = { at: string; motion: Array<Array<number>>; detector_ran: boolean; boxes: Array<JudgedBoxOut>; };
export type AnalysedWindowOut = { start: string; end: string; outcome: string; pictures: Array<AnalysedPictureOut> | null; };
export type AnalysisDetailsOut = { tracks: Array<ObjectTrackOut>; windows: Array<AnalysedWindowOut>; masked: boolean; };
export type TimelineMarkOut = { start: string; end: string; camera: string; class: string; events: number; };
export type TimelineOut = { silent_regions?: Array<string>; items: Array<TimelineMarkOut>; };
export type AdjacentEventOut = { silent_regions?: Array<string>; event: EventOut | null; };
export type AreaPassageOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; id: string; camera: string; class: string; colours: Array<string>; tags?: Array<string>; title: string; score: number; start: string; end: string; box: Array<number>; zones: Array<string>; text: Array<string>; description: string; described_by: string; still: boolean; source?: string; best: string; snapshot_url: string; clip_url: string; at: string; };
export type AreaSearchOut = { items: Array<AreaPassageOut>; more_before: string | null; };
export type ChartHourOut = { start: string; end: string; state: "complete" | "partial" | "running" | "not_analysed" | "no_data" | "no_rule" | "future"; count: number | null; parts: Record<string, number>; analysed: number; usual: number | null; uncountable?: boolean; };
export type HourlyCountsOut = { silent_regions?: Array<string>; day: string; hours: Array<ChartHourOut>; };
export type HeatMapOut = { cells: Array<Array<number>>; tracks: number; drawn: number; picture_at: string | null; };
export type UnusualOut = { what: string; kind: string; camera: string; class: string; part: string; events: number; usual: number; event: EventOut | null; };
export type ClassCount = { class: string; events: number; };
export type CameraCount = { camera: string; events: number; };
export type DarkSpan = { start: string; end: string; };
export type MissingOut = { camera: string; dark: Array<DarkSpan>; looked: number; missed: number; };
export type CoverageOut = { cameras: number; looked: number; skipped: Record<string, number>; missing: Array<MissingOut>; missing_cameras: number; };
export type DigestOut = { silent_regions?: Array<string>; day: string; from: string; to: string; whole: boolean; unusual: Array<UnusualOut>; unusual_more: number; compared: number; incidents?: Array<IncidentLineOut>; events: number; classes: Array<ClassCount>; cameras: Array<CameraCount>; coverage: CoverageOut; note?: string; };
export type CorrectionOut = { event_id: string; camera: string; detected: string; class: string | null; is_remembered: boolean; start: string; best: string; box: Array<number>; by: string; at: string; };
export type CorrectionList = { items: Array<CorrectionOut>; next_cursor: string | null; };
export type LeftOutEvent = { id: string; area: number; };
export type FilterPreview = { checked: number; left_out: Array<LeftOutEvent>; };
export type IgnoredAreaOut = { polygon: Array<Array<number>>; classes?: Array<string>; schedule?: Schedule | null; name: string; title: string; };
export type IgnoredAreaList = { items: Array<IgnoredAreaOut>; next_cursor?: null; };
export type ClassTallyOut = { class: string; events: number; at_once: number; };
export type IncidentCardOut = { start: string; end: string; id: string; cameras: Array<string>; classes: Array<ClassTallyOut>; zones: Array<string>; pictures: Array<EventOut>; seen: boolean; seen_by: string; unusual: string; story?: Array<ClauseOut>; subjects?: Array<string>; recognised?: Array<EventOut>; importance?: ImportanceOut; description?: DescriptionOut | null; };
export type IncidentList = { silent_regions?: Array<string>; items: Array<IncidentCardOut>; next_cursor: string | null; as_of: string; day: string; };
export type IncidentCount = { silent_regions?: Array<string>; count: number; more: boolean; };
export type IncidentDays = { silent_regions?: Array<string>; days: Array<string>; };
export type QuietTimeOut = { start: string; what: string; };
export type BlindTimeOut = { start: string; end: string; camera: string; cause: string; share?: number; };
export type ReviewNotes = { silent_regions?: Array<string>; important?: Array<IncidentCardOut>; unusual: Array<IncidentCardOut>; quieter: Array<QuietTimeOut>; missing: Array<BlindTimeOut>; missing_cameras: number; analysed: boolean; };
export type EventIncidentsOut = { silent_regions?: Array<string>; incidents: Record<string, IncidentCardOut>; };
export type SeenMark = { silent_regions?: Array<string>; id: string; };
export type SeenEvents = { silent_regions?: Array<string>; events: Array<string>; seen_by: Array<string>; };
export type ResultOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; score: number; kind: string; class: string; colours: Array<string>; tags?: Array<string>; camera: string; start: string; end: string; title: string; text: Array<string>; description: string; described_by: string; box: Array<number>; event_id: string; snapshot_url: string; clip_url: string; source?: string; by_picture?: boolean; near_match?: boolean; };
export type IncidentOut = { start: string; end: string; camera: string; title: string; event_ids: Array<string>; best_event_id: string; snapshot_url: string; clip_url: string; };
export type FacetOut = { value: string; events: number; };
export type FacetsOut = { events: number; whole: boolean; classes: Array<FacetOut>; cameras: Array<FacetOut>; colours: Array<FacetOut>; hours: Array<FacetOut>; };
export type PicturesOut = { unchecked: number; whole: boolean; without_picture: number; model: string; from: string; closest: Array<ResultOut>; problem: string; };
export type ResultList = { silent_regions?: Array<string>; items: Array<ResultOut>; next_cursor?: null; more?: string | null; unmatched: Array<string>; note: string; from: string | null; to: string | null; incidents: Array<IncidentOut>; facets?: FacetsOut | null; pictures?: PicturesOut | null; };
export type SimilarOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; id: string; camera: string; class: string; colours: Array<string>; tags?: Array<string>; title: string; score: number; start: string; end: string; box: Array<number>; zones: Array<string>; text: Array<string>; description: string; described_by: string; still: boolean; source?: string; best: string; snapshot_url: string; clip_url: string; likeness: number; };
export type ProgressOut = { unchecked: number; whole: boolean; without_picture: number; };
export type SimilarList = { silent_regions?: Array<string>; items: Array<SimilarOut>; next_cursor?: null; progress?: ProgressOut | null; problem?: string; };
export type SightingOut = { plate?: string; known_plates?: Array<KnownPlateOut>; plate_match?: "" | "exact" | "near"; sound?: string; state_box?: string; state?: string; person_event?: string; face?: string; person_id?: string; name?: string; found_by?: string; id: string; camera: string; class: string; colours: Array<string>; tags?: Array<string>; title: string; score: number; start: string; end: string; box: Array<number>; zones: Array<string>; text: Array<string>; description: string; described_by: string; still: boolean; source?: string; best: string; snapshot_url: string; clip_url: string; reason: "start" | "plate" | "appearance"; likeness: number | null; };
export type RouteOut = { silent_regions?: Array<string>; items: Array<SightingOut>; next_cursor?: null; from: string; to: string; progress: ProgressOut; problem?: string; };
export type BoxStateOut = { name: string; words: string; examples: number; };
export type StateBoxOut = { id: string; camera: string; name: string; box: Array<number>; states: Array<BoxStateOut>; is_taught: boolean; state: string; reason: string; since: string | null; doubts: number; };
export type StateBoxList = { silent_regions?: Array<string>; items: Array<StateBoxOut>; next_cursor?: null; };
export type BoxStateIn = { name: string; words?: string; };
export type StatePeriodOut = { start: string; end: string; state: string; };
export type StateTotalOut = { state: string; seconds: number; };
export type StateHistoryOut = { periods: Array<StatePeriodOut>; totals: Array<StateTotalOut>; };
export type StatePictureOut = { at: string; };
export type StatePictureList = { items: Array<StatePictureOut>; next_cursor?: null; };
export type StateExampleOut = { at: string; state: string; verdict: string | null; };
export type StateDoubtOut = { at: string; guess: string; };
export type StatePastOut = { progress: number | null; problem: string; };
export type StateExamplesOut = { examples: Array<StateExampleOut>; tested: number; right: number; uses_words: boolean; doubts: Array<StateDoubtOut>; missing_model: string; past: StatePastOut; };
export type RetentionDurations = { keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; };
export type OwnKeepOut = { camera: string; keep: string; in_settings: boolean; };
export type DefaultRetentionOut = { rule: RetentionDurations; max_bytes: number; in_settings: Array<string>; machines_with_limit: Array<string>; may_change: boolean; follows_disks: boolean; disk_bytes: number; own_keeps: Array<OwnKeepOut>; };
export type MachineForecastOut = { used_bytes: number; capacity_bytes: number; bytes_per_day: number; needed_bytes: number; promised_days: number; days_that_fit: number | null; warnings: Array<string>; problems: Array<string>; machine: string; };
export type StoreSpaceOut = { name: string; stored_bytes: number; free_bytes: number; days_that_fit: number | null; is_short: boolean; };
export type RetentionOut = { used_bytes: number; capacity_bytes: number; bytes_per_day: number; needed_bytes: number; promised_days: number; days_that_fit: number | null; warnings: Array<string>; problems: Array<string>; machines: Array<MachineForecastOut>; has_object_store: boolean; object_store: string; object_store_problems: Array<string>; object_store_space: StoreSpaceOut | null; missing_footage: Array<string>; };
export type DefaultLossOut = { cameras: number; deleted_s: number; thinned_s: number; about_bytes: number; is_upper_bound: boolean; text: string; over_limit_bytes: number; };
export type Nothing = { };
export type RetentionRuleOut = { camera: string; group: string; own: RetentionDurations; rule: RetentionDurations; };
export type RetentionRuleList = { items: Array<RetentionRuleOut>; next_cursor?: null; default: RetentionDurations; };
export type PlannedChange = { keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; camera?: string; group?: string; groups?: Array<string> | null; };
export type StageOut = { name: string; seen: number; passed: number; share: number | null; cost_ms: number | null; };
export type MissedOut = { audited: number; moving: number; low: number; high: number; };
export type CascadeOut = { stages: Array<StageOut>; missed: MissedOut; };
export type NotSoughtOut = { class: string; from: string; to: string; };
export type CameraAnalysis = { camera: string; offered: number; looked: number; skipped: Record<string, number>; last_look: string | null; cascade: CascadeOut | null; not_sought: Array<NotSoughtOut>; not_heard: Array<SpanOut>; };
export type AnalysisOut = { silent_regions?: Array<string>; offered: number; looked: number; skipped: Record<string, number>; cascade: CascadeOut; cameras: Array<CameraAnalysis>; };
export type UnanalysedTimeOut = { start: string; end: string; cause: string; skipped_s: number | null; };
export type UnanalysedOut = { items: Array<UnanalysedTimeOut>; usual_s: number; };
export type ApiServerOut = { name: string; version: string; draining: boolean; streams: number; };
export type ApiServerList = { items: Array<ApiServerOut>; next_cursor?: null; };
export type MachineOut = { name: string; state: "running" | "draining" | "drained" | "refused" | "away"; drain: boolean; roles: Array<string>; labels: Array<string>; address: string; version: string; recorders: number; cameras: number; recording: number; clock_offset_s: number; away_since: string | null; uncopied_bytes: number | null; uncopied: string; problems: Array<string>; };
export type MachineList = { items: Array<MachineOut>; next_cursor?: null; problems: Array<string>; };
export type MachineModelOut = { machine: string; state: "available" | "installing" | "installed" | "failed"; version: string; source: string; step: string; done_bytes: number; problem: string; };
export type CatalogueModelOut = { name: string; purpose: string; licence: string; download_bytes: number; installed_bytes: number; is_own?: boolean; state: "available" | "installing" | "installed" | "failed"; machines: Array<MachineModelOut>; };
export type CatalogueModelList = { items: Array<CatalogueModelOut>; next_cursor?: null; may_change: boolean; read_only_machines: Array<string>; };
export type AgreementOut = { known: number; missed: number; found: number; extra: number; };
export type TrialOut = { beside: string; verdict: "undecided" | "promoted" | "rolled back"; why: string; begun: string; decided: string | null; looks: number; failed: number; kinds: Record<string, AgreementOut>; cost_us: number; candidate_cost_us: number; };
export type ModelOut = { name: string; version: string; sha256: string; licence: string; source: string; runtime: string; input: Array<number>; classes: Array<string>; role: "current" | "canary" | "rolled back" | "promoted" | "replaced" | "reader" | "listener" | "likeness" | "idle"; trial: TrialOut | null; };
export type ModelList = { items: Array<ModelOut>; next_cursor?: string | null; problem?: string; likeness_problem?: string; };
export type PrivacyOut = { plates: boolean; routes: boolean; face_cameras?: Array<string>; };
export type InstallationSettings = { llm?: Record<string, unknown>; mail?: Record<string, unknown>; rtsp?: Record<string, unknown>; storage?: Record<string, unknown>; analysis?: Record<string, unknown>; site?: Record<string, unknown>; http?: Record<string, unknown>; oidc?: Record<string, unknown>; backup?: Record<string, unknown>; };
export type SettingField = { key: string; form: "llm" | "mail" | "restream" | "folders" | "store" | "speech" | "detector" | "address" | "oidc" | "backup"; kind: "text" | "secret" | "number" | "switch" | "list" | "table"; description: string; choices: Array<string>; value: unknown; fixed_by: "file" | "environment" | null; };
export type SettingsForms = { items: Array<SettingField>; next_cursor?: null; is_applying: boolean; undone: string; is_shared: boolean; };
export type CheckOut = { name: string; ok: boolean; text: string; remedy?: string; };
export type SettingsChecks = { items: Array<CheckOut>; next_cursor?: null; };
export type LanguageModels = { items: Array<string>; next_cursor?: null; };
export type LogLine = { time: string; level: string; process: string; message: string; };
export type LogLines = { items: Array<LogLine>; next_cursor?: null; };
export type TimeZoneOut = { timezone: string; source: "chosen" | "settings" | "machine"; default: string; is_default_set: boolean; };
export type SignInOptions = { has_users: boolean; has_tenants: boolean; oidc: boolean; challenge: string; };
export type InvitedOut = { tenant: string; name: string; kind: string; };
export type SharedOut = { id: string; name: string; sender: string; sent: string | null; fingerprint: string; expires: string; timezone: string; clips: Array<KeptClipOut>; };

export type Operations = {
  who_am_i: [{ }, SessionOut];
  sign_in: [{ link?: string; token?: string; }, SignedIn];
  sign_out: [{ }, null];
  get_account: [{ }, UserOut];
  change_password: [{ current_password: string; password: string; }, null];
  set_code_key: [{ current_password: string; key: string; code?: string; }, UserOut];
  propose_code_key: [{ }, CodeKeyOut];
  prepare_passkey: [{ }, PasskeyHandleOut];
  add_passkey: [{ challenge: string; credential: Record<string, unknown>; current_password: string; name: string; }, UserOut];
  remove_passkey: [{ id: string; }, UserOut];
  get_https: [{ }, HttpsOut];
  set_https: [{ listen: string; }, HttpsOut];
  get_certificate: [{ }, Blob];
  create_link: [{ }, LinkOut];
  list_sites: [{ }, SiteList];
  create_token: [{ role: "admin" | "operator" | "viewer" | "service" | "site"; name?: string; expires_in?: string | null; same_site?: boolean; }, NewTokenOut];
  list_tokens: [{ cursor?: string | null; limit?: number; }, TokenList];
  revoke_token: [{ id: string; }, null];
  list_users: [{ }, UserList];
  invite_user: [{ role?: "admin" | "operator" | "viewer" | null; grants?: Array<Grant>; name: string; kind?: "person" | "screen"; }, InvitationOut];
  renew_invitation: [{ id: string; }, InvitationOut];
  change_user: [{ id: string; role?: "admin" | "operator" | "viewer" | null; grants?: Array<Grant>; enabled?: boolean; }, UserOut];
  remove_user: [{ id: string; }, null];
  list_user_tokens: [{ id: string; }, UserTokenList];
  list_removed_users: [{ }, RemovedUserList];
  readmit_user: [{ id: string; }, null];
  list_condition_choices: [{ }, ConditionChoicesOut];
  list_notifications: [{ cursor?: string | null; limit?: number; about?: "visitors" | "system" | null; }, NotificationList];
  acknowledge_notifications: [{ ids: Array<number>; }, null];
  get_push_key: [{ }, PushKeyOut];
  add_push_device: [{ endpoint: string; p256dh: string; auth: string; }, null];
  list_muted_cameras: [{ }, MutedCameraList];
  mute_camera: [{ id: string; until?: string | null; }, null];
  unmute_camera: [{ id: string; }, null];
  list_notification_rules: [{ }, NotificationRuleList];
  put_notification_rule: [{ id: string; cameras?: Array<string>; groups?: Array<string>; zones?: Array<string>; classes?: Array<string>; any_event?: boolean; excluded_classes?: Array<string>; with_classes?: Array<string>; min_count?: number; colours?: Array<string>; words?: Array<string>; phrases?: Array<string>; plate?: string; plates?: "" | "listed" | "unlisted"; plate_lists?: Array<string>; sounds?: Array<string>; state_box?: string; states?: Array<string>; faces?: Array<string>; names?: Array<string>; hours?: ActiveHours; schedule?: WeeklySchedule | null; timezone?: string; min_seconds?: number; description?: string; rules?: Array<string>; direction?: "" | "left_to_right" | "right_to_left"; important?: boolean; absence?: Absence | null; problems?: Array<string>; name: string; trigger?: "event" | "search" | "health"; search?: string; faults?: Array<"offline" | "disk" | "no_analysis">; mode?: "always" | "home" | "away"; quiet_s?: number; per_camera?: boolean; webhook?: string | null; turn?: PresetTurn | null; user?: string; paused_until?: string | null; services?: Array<string> | null; language?: string; other_language?: string; }, NotificationRuleOut];
  remove_notification_rule: [{ id: string; }, null];
  send_test_notification: [{ id: string; }, DeliveryOut];
  preview_notification_rule: [{ rule: RuleConditions; language?: string; }, RulePreviewOut];
  list_zones: [{ }, ZoneList];
  set_mode: [{ mode: "home" | "away"; }, PresenceMode];
  list_searches: [{ }, SavedList];
  save_search: [{ timezone?: string; name: string; query?: string; condition?: Condition | null; }, SavedOut];
  remove_search: [{ name: string; }, null];
  list_alerts: [{ after?: number | null; limit?: number; }, AlertList];
  create_alert: [{ timezone?: string; name: string; plan: Plan; user?: string; }, CreatedAlert];
  ask: [{ region?: string; timezone?: string; question?: string; plan?: Plan | null; previous?: Plan | null; history?: Array<Turn>; language?: string; last_visit?: string | null; }, AskOut];
  read_condition: [{ timezone?: string; text: string; language?: string; }, ConditionOut];
  list_audit_entries: [{ text?: string; from?: string | null; to?: string | null; language?: string; merged?: boolean; cursor?: string | null; limit?: number; }, AuditList];
  export_audit_entries: [{ text?: string; from?: string | null; to?: string | null; language?: string; }, Blob];
  export_cameras: [{ }, Blob];
  import_cameras: [{ dry_run?: boolean; site?: string; idempotency_key?: string | null; body: Blob; }, ImportOut];
  discover_cameras: [{ network?: string; site?: string; }, DiscoveryOut];
  list_brands: [{ }, BrandList];
  probe_camera: [{ url: string; brand?: string; sub_stream?: boolean; user?: string; password?: string; site?: string; }, ProbeOut];
  find_streams: [{ url: string; onvif?: boolean; brand?: string; user?: string; password?: string; site?: string; }, FoundStreamsOut];
  find_sub_stream: [{ id: string; use?: "never" | "without_advice" | "always"; }, SubStreamOut];
  get_storage: [{ }, StorageOut];
  import_frigate: [{ file: string; variables?: string; dry_run?: boolean; same_camera?: boolean; }, FrigateImportOut];
  get_controls: [{ id: string; }, ControlsOut];
  move_camera: [{ id: string; pan?: number; tilt?: number; zoom?: number; seconds?: number; }, null];
  stop_camera: [{ id: string; }, null];
  go_home: [{ id: string; }, null];
  list_presets: [{ id: string; }, PresetList];
  save_preset: [{ id: string; name: string; }, PresetOut];
  go_to_preset: [{ id: string; preset: string; return_after_s?: number | null; }, PresetOut];
  remove_preset: [{ id: string; preset: string; }, PresetOut];
  get_device: [{ id: string; }, DeviceOut];
  get_card: [{ id: string; }, CardOut];
  list_cameras: [{ cursor?: string | null; limit?: number; }, CameraList];
  add_camera: [{ url: string; brand?: string; sub_stream?: boolean; user?: string; password?: string; name?: string; groups?: Array<string>; labels?: Array<string>; classes?: Array<string>; record?: "main" | "sub" | "both"; onvif_url?: string; camera_events?: "off" | "add" | "trigger" | "replace"; fill_gaps?: boolean; health?: boolean; ocr?: boolean; speech?: boolean; min_score?: Record<string, number>; min_area?: Record<string, number>; rotation?: 0 | 90 | 180 | 270; id?: string; detect_url?: string; transport?: "auto" | "tcp" | "udp" | "http" | "websocket"; keep?: string | null; enabled?: boolean; weight?: number; site?: string; same_camera?: boolean | null; }, CameraOut];
  get_status: [{ cursor?: string | null; limit?: number; }, FleetStatusOut];
  get_camera: [{ id: string; }, CameraOut];
  change_camera: [{ id: string; url?: string; brand?: string; sub_stream?: boolean; user?: string; password?: string; name?: string; groups?: Array<string>; labels?: Array<string>; classes?: Array<string>; record?: "main" | "sub" | "both"; onvif_url?: string; camera_events?: "off" | "add" | "trigger" | "replace"; fill_gaps?: boolean; health?: boolean; ocr?: boolean; speech?: boolean; min_score?: Record<string, number>; min_area?: Record<string, number>; rotation?: 0 | 90 | 180 | 270; detect_url?: string; transport?: "auto" | "tcp" | "udp" | "http" | "websocket"; keep?: string | null; enabled?: boolean; weight?: number; version?: number | null; }, CameraOut];
  remove_camera: [{ id: string; }, null];
  get_pipeline: [{ id: string; }, PipelineOut];
  list_removed_cameras: [{ }, RemovedCameraList];
  restore_camera: [{ id: string; version: number; site?: string; }, CameraOut];
  list_layouts: [{ }, LayoutList];
  put_layout: [{ id: string; name: string; cameras: Array<string>; shared?: boolean; positions?: Record<string, Array<number>>; }, LayoutOut];
  remove_layout: [{ id: string; }, null];
  put_plan: [{ id: string; body: Blob; }, null];
  get_plan: [{ id: string; }, Blob];
  get_streams: [{ id: string; }, CameraStreamsOut];
  list_turned_away: [{ id: string; }, TurnedAwayList];
  confirm_masks: [{ id: string; }, null];
  keep_footage: [{ idempotency_key?: string | null; cameras: Array<string>; from: string; to: string; name?: string; id?: string; note?: string; event?: string | null; masked?: boolean; }, CaseOut];
  list_cases: [{ }, CaseList];
  remove_case: [{ id: string; }, null];
  add_case_note: [{ id: string; text: string; }, CaseOut];
  get_kept_clip: [{ id: string; clip: string; }, Blob];
  get_kept_picture: [{ id: string; clip: string; }, Blob];
  export_case: [{ id: string; language?: string; idempotency_key?: string | null; }, Blob];
  share_case: [{ id: string; name: string; expires_in?: string; password?: string; }, NewShareLinkOut];
  revoke_share_link: [{ id: string; link: string; }, CaseOut];
  preview_event_erasure: [{ id: string; }, ErasurePreview];
  preview_footage_erasure: [{ id: string; from: string; to: string; }, ErasurePreview];
  erase_event: [{ id: string; reason: string; idempotency_key?: string | null; }, ErasureResult];
  get_event: [{ id: string; }, OneEventOut];
  erase_footage: [{ id: string; from: string; to: string; reason: string; idempotency_key?: string | null; }, ErasureResult];
  get_footage: [{ id: string; from: string; to: string; }, FootageOut];
  shift_imported_footage: [{ id: string; idempotency_key?: string | null; by_s?: number | null; start?: string | null; from?: string | null; to?: string | null; }, FootageImport];
  add_event: [{ camera: string; class: string; start?: string | null; end?: string | null; text?: string | null; }, EventOut];
  list_events: [{ camera?: string; class?: string; zone?: string; from?: string | null; to?: string | null; text?: string; plate?: string; plate_list?: string; sound?: string; state_box?: string; state?: string; face?: string; name?: string; limit?: number; cursor?: string | null; region?: string; }, EventList];
  analyse_windows: [{ idempotency_key?: string | null; cameras?: Array<string>; from: string; to: string; }, OperationStatus];
  evaluate_rule: [{ id: string; name: string; idempotency_key?: string | null; from: string; to: string; }, EvaluatedOut];
  plan_operation: [{ kind?: "look_again"; classes: Array<string>; cameras?: Array<string>; from: string; to: string; }, PlanOut];
  begin_operation: [{ idempotency_key?: string | null; kind?: "look_again"; classes: Array<string>; cameras?: Array<string>; from: string; to: string; }, OperationOut];
  list_operations: [{ kind?: string; }, OperationList | OperationStatusList];
  list_event_addresses: [{ }, EventAddressList];
  create_event_address: [{ camera: string; class: string; name?: string | null; }, NewEventAddressOut];
  revoke_event_address: [{ id: string; }, null];
  list_event_classes: [{ }, EventClassList];
  poll_events: [{ camera?: string; class?: string; after?: string; wait?: number; region?: string; }, Changes];
  list_plate_lists: [{ }, PlateLists];
  get_plate_list: [{ id: string; }, PlateListDetails];
  put_plate_list: [{ id: string; name: string; entries?: Array<ListedPlate> | null; }, PlateListDetails];
  remove_plate_list: [{ id: string; }, null];
  import_plates: [{ id: string; name?: string; replace?: boolean; dry_run?: boolean; columns?: string; take?: "allowed" | "blocked"; date_order?: "dmy" | "mdy" | "ymd" | null; body: Blob; }, PlateImport];
  list_rules: [{ id: string; }, RuleList];
  get_rule: [{ id: string; name: string; }, RuleOut];
  put_rule: [{ id: string; name: string; kind: "zone" | "line" | "loitering" | "left_object" | "crowd" | "speed" | "mask" | "blur"; polygon?: Array<Array<number>> | null; hides?: Array<"heads" | "people" | "plates" | "vehicles"> | null; line?: Array<Array<number>> | null; zone?: string | null; seconds?: number | null; reach?: number | null; count?: number | null; image?: Array<Array<number>> | null; ground?: Array<Array<number>> | null; above_kmh?: number | null; classes?: Array<string>; schedule?: Schedule | null; title?: string; }, RuleOut];
  remove_rule: [{ id: string; name: string; }, null];
  list_hits: [{ id: string; rule?: string; from?: string | null; to?: string | null; limit?: number; cursor?: string | null; }, HitList];
  count_hits: [{ id: string; from: string; to: string; rule?: string; }, CountList];
  get_export: [{ id: string; }, Blob];
  fetch_footage: [{ id: string; idempotency_key?: string | null; from: string; to: string; }, FetchOut];
  get_fetch: [{ id: string; }, FetchOut];
  get_playlist: [{ id: string; flat?: string; stream?: "main" | "sub" | "auto"; quality?: "full" | "low"; h265?: "no" | "yes"; from: string; to?: string | null; }, Blob];
  get_snapshot: [{ id: string; flat?: string; stream?: "main" | "sub" | "auto"; at?: string | null; width?: number | null; part?: string; key_frame?: boolean; masked?: boolean; }, Blob];
  get_clip: [{ id: string; from: string; to: string; flat?: string; stream?: "main" | "sub" | "auto"; quality?: "full" | "low"; h265?: "no" | "yes"; idempotency_key?: string | null; }, Blob];
  get_timelapse: [{ id: string; from: string; to: string; flat?: string; seconds?: number; idempotency_key?: string | null; }, Blob];
  import_footage: [{ id: string; idempotency_key?: string | null; files: Array<FileToImport>; name?: string; same_camera?: boolean | null; }, FootageImport];
  get_upload_limits: [{ }, UploadLimits];
  upload_video: [{ name?: string; fps?: number | null; body: Blob; }, VideoUpload];
  delete_upload: [{ id: string; }, null];
  get_health: [{ brief?: boolean; }, HealthOut];
  list_problem_kinds: [{ language?: string; }, ProblemKindList];
  get_still: [{ id: string; width?: number; }, Blob];
  list_active_cameras: [{ region?: string; }, ActiveCameraList];
  list_outputs: [{ }, OutputList];
  add_output: [{ name: string; kind: "webhook" | "mqtt" | "kafka" | "parquet"; url?: string; user?: string; secret?: string; sasl_mechanism?: "" | "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512"; classes?: Array<string>; alerts?: boolean; unmasked?: boolean; pictures?: boolean; live?: boolean; switches?: boolean; discovery_prefix?: string; since?: "" | "all" | "now"; every?: string | null; }, null];
  change_output: [{ name: string; kind: "webhook" | "mqtt" | "kafka" | "parquet"; url?: string; user?: string; secret?: string; sasl_mechanism?: "" | "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512"; classes?: Array<string>; alerts?: boolean; unmasked?: boolean; pictures?: boolean; live?: boolean; switches?: boolean; discovery_prefix?: string; since?: "" | "all" | "now"; every?: string | null; }, null];
  remove_output: [{ name: string; }, null];
  list_streams: [{ }, StreamList];
  list_letters: [{ name: string; limit?: number; }, LetterList];
  resend_dead_letters: [{ name: string; idempotency_key?: string | null; }, OperationStatus];
  get_face_settings: [{ language?: string; }, FaceSettingsOut];
  set_face_settings: [{ cameras?: Array<string> | null; viewers_see_names?: boolean | null; outputs_get_names?: boolean | null; accept_notice?: boolean; }, FaceSettingsOut];
  list_people: [{ }, PersonList];
  enrol_from_photo: [{ language?: string; name: string; body: Blob; }, ChangedPerson];
  enrol_from_event: [{ language?: string; name: string; event_id: string; }, ChangedPerson];
  remove_event_name: [{ id: string; }, null];
  rename_person: [{ id: string; name: string; }, ChangedPerson];
  remove_person: [{ id: string; }, RemovedPerson];
  get_person_photo: [{ id: string; photo_id: string; }, Blob];
  remove_person_photo: [{ id: string; photo_id: string; }, ChangedPerson];
  get_analysis_details: [{ id: string; from: string; to: string; windows?: boolean; }, AnalysisDetailsOut];
  get_timeline: [{ camera: string; class?: string; from: string; to: string; steps?: number; }, TimelineOut];
  get_adjacent_event: [{ camera: string; class?: string; from: string; direction?: "next" | "previous"; }, AdjacentEventOut];
  search_area: [{ id: string; from: string; to: string; part: string; limit?: number; }, AreaSearchOut];
  count_by_hour: [{ timezone?: string; day?: string | null; class?: string; zone?: string; line?: string; camera?: string; group?: string; usual?: boolean; region?: string; }, HourlyCountsOut];
  export_counts: [{ timezone?: string; day?: string | null; class?: string; zone?: string; line?: string; camera?: string; group?: string; usual?: boolean; region?: string; }, Blob];
  get_heat_map: [{ id: string; timezone?: string; day?: string | null; class?: string; zone?: string; line?: string; }, HeatMapOut];
  show_digest: [{ day?: string | null; language?: string; }, DigestOut];
  correct_event: [{ id: string; event_id: string; class?: string | null; dismissed?: boolean; }, CorrectionOut];
  undo_correction: [{ id: string; event_id: string; }, null];
  list_corrections: [{ id: string; limit?: number; cursor?: string | null; }, CorrectionList];
  get_correction_picture: [{ id: string; event_id: string; }, Blob];
  preview_object_filters: [{ id: string; min_score?: string; min_area?: string; }, FilterPreview];
  get_crop: [{ id: string; at: string; part?: string; }, Blob];
  list_ignored_areas: [{ id: string; }, IgnoredAreaList];
  put_ignored_area: [{ id: string; name: string; polygon: Array<Array<number>>; classes?: Array<string>; schedule?: Schedule | null; title?: string; }, IgnoredAreaOut];
  remove_ignored_area: [{ id: string; name: string; }, null];
  list_incidents: [{ camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; unseen?: boolean; language?: string; limit?: number; cursor?: string | null; region?: string; }, IncidentList];
  count_incidents: [{ camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; unseen?: boolean; since?: string; region?: string; }, IncidentCount];
  list_incident_days: [{ camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; unseen?: boolean; region?: string; }, IncidentDays];
  list_incident_events: [{ camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; incident: string; seen?: boolean; limit?: number; cursor?: string | null; }, EventList];
  get_review_notes: [{ camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; unseen?: boolean; language?: string; region?: string; }, ReviewNotes];
  list_event_incidents: [{ events: string; language?: string; }, EventIncidentsOut];
  describe_incident: [{ event: string; language?: string; }, EventIncidentsOut];
  mark_seen: [{ region?: string; camera?: string; class?: string; group?: string; zone?: string; day?: string | null; days?: number; timezone?: string; as_of?: string; incidents?: Array<string> | null; seen?: boolean; }, SeenMark];
  undo_mark: [{ id: string; }, null];
  mark_events_seen: [{ events: Array<string>; seen?: boolean; }, SeenMark];
  list_seen_events: [{ events: string; }, SeenEvents];
  search: [{ region?: string; timezone?: string; query: string; from?: string | null; to?: string | null; cameras?: Array<string>; classes?: Array<string>; limit?: number; facets?: boolean; order?: "" | "best" | "time"; cursor?: string | null; wait?: number; }, ResultList];
  list_similar_events: [{ id: string; camera?: string; from?: string | null; to?: string | null; limit?: number; wait?: number; }, SimilarList];
  get_route: [{ id: string; camera?: string; from?: string | null; to?: string | null; wait?: number; }, RouteOut];
  search_by_picture: [{ camera?: string; class?: string; from?: string | null; to?: string | null; box?: string; limit?: number; region?: string; body: Blob; }, SimilarList];
  list_state_boxes: [{ camera?: string; }, StateBoxList];
  add_state_box: [{ id: string; name: string; box: Array<number>; states: Array<BoxStateIn>; }, StateBoxOut];
  remove_state_box: [{ id: string; box_id: string; }, StateBoxOut];
  get_state_history: [{ id: string; box_id: string; from?: string | null; to?: string | null; }, StateHistoryOut];
  offer_state_pictures: [{ id: string; box_id: string; from?: string | null; to?: string | null; limit?: number; round?: number; }, StatePictureList];
  get_state_picture: [{ id: string; box_id: string; at: string; }, Blob];
  get_state_examples: [{ id: string; box_id: string; }, StateExamplesOut];
  put_state_example: [{ id: string; box_id: string; state: string; at?: string | null; }, StatePictureOut];
  remove_state_example: [{ id: string; box_id: string; at: string; }, null];
  evaluate_state_box: [{ id: string; box_id: string; from?: string | null; to?: string | null; }, StatePastOut];
  get_default_retention: [{ }, DefaultRetentionOut];
  change_default_retention: [{ keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; max_bytes?: number | null; for_all_cameras?: boolean; }, DefaultRetentionOut];
  forecast_default_retention: [{ keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; max_bytes?: number | null; for_all_cameras?: boolean; }, RetentionOut];
  preview_default_retention: [{ keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; max_bytes?: number | null; for_all_cameras?: boolean; }, DefaultLossOut];
  accept_missing_footage: [{ }, Nothing];
  get_retention: [{ }, RetentionOut];
  list_retention_rules: [{ }, RetentionRuleList];
  change_retention_rule: [{ keep?: string | null; keep_events?: string | null; keep_key_frames?: string | null; before_event?: string | null; after_event?: string | null; camera?: string; group?: string; }, RetentionRuleOut];
  preview_retention: [{ changes: Array<PlannedChange>; }, FootageLossOut];
  show_analysis: [{ camera?: string; from?: string | null; }, AnalysisOut];
  list_unanalysed: [{ id: string; from: string; to: string; }, UnanalysedOut];
  list_api_servers: [{ }, ApiServerList];
  drain_api_server: [{ name: string; }, null];
  resume_api_server: [{ name: string; }, null];
  list_machines: [{ }, MachineList];
  drain_machine: [{ name: string; }, null];
  resume_machine: [{ name: string; }, null];
  remove_machine: [{ name: string; force?: boolean; }, null];
  list_model_catalogue: [{ }, CatalogueModelList];
  add_model: [{ name: string; idempotency_key?: string | null; }, CatalogueModelOut];
  remove_model: [{ name: string; }, null];
  add_detector: [{ file_name?: string; name?: string; family?: "yolox" | "yolo" | "detr" | "rt-detr" | "d-fine" | "rf-detr" | null; classes?: string; body: Blob; }, CatalogueModelOut];
  list_models: [{ }, ModelList];
  get_operation: [{ id: string; }, OperationOut | OperationStatus];
  cancel_operation: [{ id: string; }, OperationOut | OperationStatus];
  follow_operation: [{ id: string; }, OperationOut | OperationStatus];
  get_privacy: [{ }, PrivacyOut];
  set_privacy: [{ plates?: boolean | null; routes?: boolean | null; }, PrivacyOut];
  get_settings: [{ }, InstallationSettings];
  change_settings: [{ llm?: Record<string, unknown>; mail?: Record<string, unknown>; rtsp?: Record<string, unknown>; storage?: Record<string, unknown>; analysis?: Record<string, unknown>; site?: Record<string, unknown>; http?: Record<string, unknown>; oidc?: Record<string, unknown>; backup?: Record<string, unknown>; }, InstallationSettings];
  get_settings_forms: [{ }, SettingsForms];
  test_settings: [{ form: "llm" | "mail" | "restream" | "folders" | "store" | "speech" | "detector" | "address" | "oidc" | "backup"; changes?: InstallationSettings; }, SettingsChecks];
  list_language_models: [{ llm?: Record<string, unknown>; mail?: Record<string, unknown>; rtsp?: Record<string, unknown>; storage?: Record<string, unknown>; analysis?: Record<string, unknown>; site?: Record<string, unknown>; http?: Record<string, unknown>; oidc?: Record<string, unknown>; backup?: Record<string, unknown>; }, LanguageModels];
  get_log: [{ level?: "INFO" | "WARNING" | "ERROR"; text?: string; limit?: number; }, LogLines];
  get_timezone: [{ }, TimeZoneOut];
  set_timezone: [{ timezone: string; }, TimeZoneOut];
  get_sign_in_options: [{ }, SignInOptions];
  sign_in_by_password: [{ name: string; password: string; code?: string; tenant?: string; }, SignedIn];
  sign_in_by_passkey: [{ challenge: string; credential: Record<string, unknown>; }, SignedIn];
  accept_invitation: [{ invitation: string; password?: string; }, SignedIn];
  check_invitation: [{ invitation: string; }, InvitedOut];
  open_share_link: [{ link: string; password?: string; }, SharedOut];
  get_shared_clip: [{ link: string; clip: string; }, Blob];
  export_shared_case: [{ link: string; language?: string; }, Blob];
};

export const ROUTES = {
  who_am_i: ["GET", "/v1/session"],
  sign_in: ["POST", "/v1/session"],
  sign_out: ["DELETE", "/v1/session"],
  get_account: ["GET", "/v1/account"],
  change_password: ["PUT", "/v1/account/password"],
  set_code_key: ["PUT", "/v1/account/codes"],
  propose_code_key: ["POST", "/v1/account/codes"],
  prepare_passkey: ["POST", "/v1/account/passkey-handle"],
  add_passkey: ["POST", "/v1/account/passkeys"],
  remove_passkey: ["DELETE", "/v1/account/passkeys/{id}"],
  get_https: ["GET", "/v1/https"],
  set_https: ["PUT", "/v1/https"],
  get_certificate: ["GET", "/v1/https/kilocam.crt"],
  create_link: ["POST", "/v1/session/links"],
  list_sites: ["GET", "/v1/sites"],
  create_token: ["POST", "/v1/tokens"],
  list_tokens: ["GET", "/v1/tokens"],
  revoke_token: ["DELETE", "/v1/tokens/{id}"],
  list_users: ["GET", "/v1/users"],
  invite_user: ["POST", "/v1/users"],
  renew_invitation: ["POST", "/v1/users/{id}/invitation"],
  change_user: ["PATCH", "/v1/users/{id}"],
  remove_user: ["DELETE", "/v1/users/{id}"],
  list_user_tokens: ["GET", "/v1/users/{id}/tokens"],
  list_removed_users: ["GET", "/v1/removed-users"],
  readmit_user: ["DELETE", "/v1/removed-users/{id}"],
  list_condition_choices: ["GET", "/v1/conditions/choices"],
  list_notifications: ["GET", "/v1/notifications"],
  acknowledge_notifications: ["POST", "/v1/notifications/acknowledge"],
  get_push_key: ["GET", "/v1/push"],
  add_push_device: ["POST", "/v1/push"],
  list_muted_cameras: ["GET", "/v1/muted-cameras"],
  mute_camera: ["PUT", "/v1/muted-cameras/{id}"],
  unmute_camera: ["DELETE", "/v1/muted-cameras/{id}"],
  list_notification_rules: ["GET", "/v1/notification-rules"],
  put_notification_rule: ["PUT", "/v1/notification-rules/{id}"],
  remove_notification_rule: ["DELETE", "/v1/notification-rules/{id}"],
  send_test_notification: ["POST", "/v1/notification-rules/{id}/test"],
  preview_notification_rule: ["POST", "/v1/notification-previews"],
  list_zones: ["GET", "/v1/zones"],
  set_mode: ["PUT", "/v1/mode"],
  list_searches: ["GET", "/v1/searches"],
  save_search: ["POST", "/v1/searches"],
  remove_search: ["DELETE", "/v1/searches/{name}"],
  list_alerts: ["GET", "/v1/alerts"],
  create_alert: ["POST", "/v1/alerts"],
  ask: ["POST", "/v1/ask"],
  read_condition: ["POST", "/v1/conditions/read"],
  list_audit_entries: ["GET", "/v1/audit"],
  export_audit_entries: ["GET", "/v1/audit.csv"],
  export_cameras: ["GET", "/v1/cameras.csv"],
  import_cameras: ["POST", "/v1/cameras.csv"],
  discover_cameras: ["POST", "/v1/cameras/discover"],
  list_brands: ["GET", "/v1/brands"],
  probe_camera: ["POST", "/v1/probe"],
  find_streams: ["POST", "/v1/cameras/probe"],
  find_sub_stream: ["POST", "/v1/cameras/{id}/sub-stream"],
  get_storage: ["GET", "/v1/storage"],
  import_frigate: ["POST", "/v1/frigate-imports"],
  get_controls: ["GET", "/v1/cameras/{id}/controls"],
  move_camera: ["POST", "/v1/cameras/{id}/ptz/move"],
  stop_camera: ["POST", "/v1/cameras/{id}/ptz/stop"],
  go_home: ["POST", "/v1/cameras/{id}/ptz/home"],
  list_presets: ["GET", "/v1/cameras/{id}/presets"],
  save_preset: ["POST", "/v1/cameras/{id}/presets"],
  go_to_preset: ["POST", "/v1/cameras/{id}/ptz/preset"],
  remove_preset: ["DELETE", "/v1/cameras/{id}/presets/{preset}"],
  get_device: ["GET", "/v1/cameras/{id}/device"],
  get_card: ["GET", "/v1/cameras/{id}/card"],
  list_cameras: ["GET", "/v1/cameras"],
  add_camera: ["POST", "/v1/cameras"],
  get_status: ["GET", "/v1/status"],
  get_camera: ["GET", "/v1/cameras/{id}"],
  change_camera: ["PATCH", "/v1/cameras/{id}"],
  remove_camera: ["DELETE", "/v1/cameras/{id}"],
  get_pipeline: ["GET", "/v1/cameras/{id}/pipeline"],
  list_removed_cameras: ["GET", "/v1/removed-cameras"],
  restore_camera: ["POST", "/v1/cameras/{id}/restore"],
  list_layouts: ["GET", "/v1/layouts"],
  put_layout: ["PUT", "/v1/layouts/{id}"],
  remove_layout: ["DELETE", "/v1/layouts/{id}"],
  put_plan: ["PUT", "/v1/layouts/{id}/plan"],
  get_plan: ["GET", "/v1/layouts/{id}/plan"],
  get_streams: ["GET", "/v1/cameras/{id}/streams"],
  list_turned_away: ["GET", "/v1/cameras/{id}/turned-away"],
  confirm_masks: ["POST", "/v1/cameras/{id}/ptz/confirm-masks"],
  keep_footage: ["POST", "/v1/cases"],
  list_cases: ["GET", "/v1/cases"],
  remove_case: ["DELETE", "/v1/cases/{id}"],
  add_case_note: ["POST", "/v1/cases/{id}/notes"],
  get_kept_clip: ["GET", "/v1/cases/{id}/clips/{clip}"],
  get_kept_picture: ["GET", "/v1/cases/{id}/clips/{clip}/picture.jpg"],
  export_case: ["GET", "/v1/cases/{id}/export"],
  share_case: ["POST", "/v1/cases/{id}/links"],
  revoke_share_link: ["DELETE", "/v1/cases/{id}/links/{link}"],
  preview_event_erasure: ["GET", "/v1/events/{id}/erasure"],
  preview_footage_erasure: ["GET", "/v1/cameras/{id}/erasure"],
  erase_event: ["DELETE", "/v1/events/{id}"],
  get_event: ["GET", "/v1/events/{id}"],
  erase_footage: ["DELETE", "/v1/cameras/{id}/footage"],
  get_footage: ["GET", "/v1/cameras/{id}/footage"],
  shift_imported_footage: ["POST", "/v1/cameras/{id}/imports/shift"],
  add_event: ["POST", "/v1/events"],
  list_events: ["GET", "/v1/events"],
  analyse_windows: ["POST", "/v1/analysis/skipped"],
  evaluate_rule: ["POST", "/v1/cameras/{id}/rules/{name}/evaluate"],
  plan_operation: ["POST", "/v1/operations/plan"],
  begin_operation: ["POST", "/v1/operations"],
  list_operations: ["GET", "/v1/operations"],
  list_event_addresses: ["GET", "/v1/event-addresses"],
  create_event_address: ["POST", "/v1/event-addresses"],
  revoke_event_address: ["DELETE", "/v1/event-addresses/{id}"],
  list_event_classes: ["GET", "/v1/event-classes"],
  poll_events: ["GET", "/v1/events/poll"],
  list_plate_lists: ["GET", "/v1/plate-lists"],
  get_plate_list: ["GET", "/v1/plate-lists/{id}"],
  put_plate_list: ["PUT", "/v1/plate-lists/{id}"],
  remove_plate_list: ["DELETE", "/v1/plate-lists/{id}"],
  import_plates: ["POST", "/v1/plate-lists/{id}/import"],
  list_rules: ["GET", "/v1/cameras/{id}/rules"],
  get_rule: ["GET", "/v1/cameras/{id}/rules/{name}"],
  put_rule: ["PUT", "/v1/cameras/{id}/rules/{name}"],
  remove_rule: ["DELETE", "/v1/cameras/{id}/rules/{name}"],
  list_hits: ["GET", "/v1/cameras/{id}/hits"],
  count_hits: ["GET", "/v1/cameras/{id}/counts"],
  get_export: ["GET", "/v1/operations/{id}/file"],
  fetch_footage: ["POST", "/v1/cameras/{id}/fetch"],
  get_fetch: ["GET", "/v1/fetches/{id}"],
  get_playlist: ["GET", "/v1/cameras/{id}/hls/index.m3u8"],
  get_snapshot: ["GET", "/v1/cameras/{id}/snapshot.jpg"],
  get_clip: ["GET", "/v1/cameras/{id}/clip.mp4"],
  get_timelapse: ["GET", "/v1/cameras/{id}/timelapse.mp4"],
  import_footage: ["POST", "/v1/cameras/{id}/imports"],
  get_upload_limits: ["GET", "/v1/uploads/limits"],
  upload_video: ["POST", "/v1/uploads"],
  delete_upload: ["DELETE", "/v1/uploads/{id}"],
  get_health: ["GET", "/v1/health"],
  list_problem_kinds: ["GET", "/v1/problem-kinds"],
  get_still: ["GET", "/v1/cameras/{id}/still.jpg"],
  list_active_cameras: ["GET", "/v1/active-cameras"],
  list_outputs: ["GET", "/v1/outputs"],
  add_output: ["POST", "/v1/outputs"],
  change_output: ["PUT", "/v1/outputs/{name}"],
  remove_output: ["DELETE", "/v1/outputs/{name}"],
  list_streams: ["GET", "/v1/streams"],
  list_letters: ["GET", "/v1/streams/{name}/letters"],
  resend_dead_letters: ["POST", "/v1/streams/{name}/letters/resend"],
  get_face_settings: ["GET", "/v1/faces"],
  set_face_settings: ["PUT", "/v1/faces"],
  list_people: ["GET", "/v1/people"],
  enrol_from_photo: ["POST", "/v1/people/from-photo"],
  enrol_from_event: ["POST", "/v1/people/from-event"],
  remove_event_name: ["DELETE", "/v1/events/{id}/name"],
  rename_person: ["PATCH", "/v1/people/{id}"],
  remove_person: ["DELETE", "/v1/people/{id}"],
  get_person_photo: ["GET", "/v1/people/{id}/photos/{photo_id}"],
  remove_person_photo: ["DELETE", "/v1/people/{id}/photos/{photo_id}"],
  get_analysis_details: ["GET", "/v1/cameras/{id}/analysis"],
  get_timeline: ["GET", "/v1/timeline"],
  get_adjacent_event: ["GET", "/v1/timeline/adjacent"],
  search_area: ["GET", "/v1/cameras/{id}/passages"],
  count_by_hour: ["GET", "/v1/charts/hours"],
  export_counts: ["GET", "/v1/charts/hours.csv"],
  get_heat_map: ["GET", "/v1/cameras/{id}/heat-map"],
  show_digest: ["GET", "/v1/digest"],
  correct_event: ["PUT", "/v1/cameras/{id}/corrections/{event_id}"],
  undo_correction: ["DELETE", "/v1/cameras/{id}/corrections/{event_id}"],
  list_corrections: ["GET", "/v1/cameras/{id}/corrections"],
  get_correction_picture: ["GET", "/v1/cameras/{id}/corrections/{event_id}/picture.jpg"],
  preview_object_filters: ["GET", "/v1/cameras/{id}/filter-preview"],
  get_crop: ["GET", "/v1/cameras/{id}/crop.jpg"],
  list_ignored_areas: ["GET", "/v1/cameras/{id}/ignored-areas"],
  put_ignored_area: ["PUT", "/v1/cameras/{id}/ignored-areas/{name}"],
  remove_ignored_area: ["DELETE", "/v1/cameras/{id}/ignored-areas/{name}"],
  list_incidents: ["GET", "/v1/incidents"],
  count_incidents: ["GET", "/v1/incidents/count"],
  list_incident_days: ["GET", "/v1/incidents/days"],
  list_incident_events: ["GET", "/v1/incidents/events"],
  get_review_notes: ["GET", "/v1/incidents/notes"],
  list_event_incidents: ["GET", "/v1/incidents/of-events"],
  describe_incident: ["POST", "/v1/incidents/descriptions"],
  mark_seen: ["POST", "/v1/incidents/marks"],
  undo_mark: ["DELETE", "/v1/incidents/marks/{id}"],
  mark_events_seen: ["POST", "/v1/seen"],
  list_seen_events: ["GET", "/v1/seen"],
  search: ["POST", "/v1/search"],
  list_similar_events: ["GET", "/v1/events/{id}/similar"],
  get_route: ["GET", "/v1/events/{id}/route"],
  search_by_picture: ["POST", "/v1/search/picture"],
  list_state_boxes: ["GET", "/v1/state-boxes"],
  add_state_box: ["POST", "/v1/cameras/{id}/state-boxes"],
  remove_state_box: ["DELETE", "/v1/cameras/{id}/state-boxes/{box_id}"],
  get_state_history: ["GET", "/v1/cameras/{id}/state-boxes/{box_id}/history"],
  offer_state_pictures: ["GET", "/v1/cameras/{id}/state-boxes/{box_id}/pictures"],
  get_state_picture: ["GET", "/v1/cameras/{id}/state-boxes/{box_id}/picture.jpg"],
  get_state_examples: ["GET", "/v1/cameras/{id}/state-boxes/{box_id}/examples"],
  put_state_example: ["PUT", "/v1/cameras/{id}/state-boxes/{box_id}/examples"],
  remove_state_example: ["DELETE", "/v1/cameras/{id}/state-boxes/{box_id}/examples"],
  evaluate_state_box: ["POST", "/v1/cameras/{id}/state-boxes/{box_id}/evaluate"],
  get_default_retention: ["GET", "/v1/retention/default"],
  change_default_retention: ["PATCH", "/v1/retention/default"],
  forecast_default_retention: ["GET", "/v1/retention/default/forecast"],
  preview_default_retention: ["POST", "/v1/retention/default/preview"],
  accept_missing_footage: ["POST", "/v1/retention/missing-footage/accept"],
  get_retention: ["GET", "/v1/retention"],
  list_retention_rules: ["GET", "/v1/retention/rules"],
  change_retention_rule: ["PATCH", "/v1/retention/rules"],
  preview_retention: ["POST", "/v1/retention/preview"],
  show_analysis: ["GET", "/v1/analysis"],
  list_unanalysed: ["GET", "/v1/cameras/{id}/unanalysed"],
  list_api_servers: ["GET", "/v1/api-servers"],
  drain_api_server: ["PUT", "/v1/api-servers/{name}/drain"],
  resume_api_server: ["DELETE", "/v1/api-servers/{name}/drain"],
  list_machines: ["GET", "/v1/machines"],
  drain_machine: ["POST", "/v1/machines/{name}/drain"],
  resume_machine: ["POST", "/v1/machines/{name}/resume"],
  remove_machine: ["DELETE", "/v1/machines/{name}"],
  list_model_catalogue: ["GET", "/v1/model-catalogue"],
  add_model: ["PUT", "/v1/model-catalogue/{name}"],
  remove_model: ["DELETE", "/v1/model-catalogue/{name}"],
  add_detector: ["POST", "/v1/detectors"],
  list_models: ["GET", "/v1/models"],
  get_operation: ["GET", "/v1/operations/{id}"],
  cancel_operation: ["DELETE", "/v1/operations/{id}"],
  follow_operation: ["GET", "/v1/operations/{id}/stream"],
  get_privacy: ["GET", "/v1/privacy"],
  set_privacy: ["PUT", "/v1/privacy"],
  get_settings: ["GET", "/v1/installation/settings"],
  change_settings: ["PATCH", "/v1/installation/settings"],
  get_settings_forms: ["GET", "/v1/installation/settings/forms"],
  test_settings: ["POST", "/v1/installation/settings/test"],
  list_language_models: ["POST", "/v1/installation/settings/language-models"],
  get_log: ["GET", "/v1/installation/log"],
  get_timezone: ["GET", "/v1/timezone"],
  set_timezone: ["PUT", "/v1/timezone"],
  get_sign_in_options: ["GET", "/v1/session/options"],
  sign_in_by_password: ["POST", "/v1/session/password"],
  sign_in_by_passkey: ["POST", "/v1/session/passkey"],
  accept_invitation: ["PUT", "/v1/session/invitation"],
  check_invitation: ["POST", "/v1/session/invitation"],
  open_share_link: ["POST", "/v1/shared"],
  get_shared_clip: ["GET", "/v1/shared/{link}/clips/{clip}"],
  export_shared_case: ["GET", "/v1/shared/{link}/export"],
} as const;
export const REGION_PATHS = ["/v1/ask", "/v1/events", "/v1/events/poll", "/v1/active-cameras", "/v1/charts/hours", "/v1/charts/hours.csv", "/v1/incidents", "/v1/incidents/count", "/v1/incidents/days", "/v1/incidents/notes", "/v1/incidents/marks", "/v1/search", "/v1/search/picture"];
