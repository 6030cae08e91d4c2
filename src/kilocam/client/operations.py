"""The operations of the API. `python -m tools.clients` writes this file."""

# mypy: disable-error-code="empty-body, assignment"
from typing import Any, Literal

from kilocam.client import schemas
from kilocam.client.transport import operation


class ClientOperations:
    @operation("GET", "/v1/account")
    def get_account(self) -> schemas.UserOut:
        """Get your own user."""

    @operation("PUT", "/v1/account/password")
    def change_password(self, *, current_password: str, password: str) -> None:
        """Change your password; all your sessions end."""

    @operation("PUT", "/v1/account/codes")
    def set_code_key(self, *, current_password: str, key: str, code: str = ...) -> schemas.UserOut:
        """Turn one-time codes on or off."""

    @operation("POST", "/v1/account/codes")
    def propose_code_key(self) -> schemas.CodeKeyOut:
        """Get a new key for one-time codes."""

    @operation("POST", "/v1/account/passkey-handle")
    def prepare_passkey(self) -> schemas.PasskeyHandleOut:
        """Get the user handle for your passkeys."""

    @operation("POST", "/v1/account/passkeys")
    def add_passkey(
        self, *, challenge: str, credential: dict[str, Any], current_password: str, name: str
    ) -> schemas.UserOut:
        """Add a passkey."""

    @operation("DELETE", "/v1/account/passkeys/{id}")
    def remove_passkey(self, *, id: str) -> schemas.UserOut:
        """Remove a passkey."""

    @operation("GET", "/v1/https")
    def get_https(self) -> schemas.HttpsOut:
        """Get the address at which phones reach the web UI."""

    @operation("PUT", "/v1/https")
    def set_https(self, *, listen: str) -> schemas.HttpsOut:
        """Open or close the HTTPS port; it applies at once."""

    @operation("GET", "/v1/https/kilocam.crt")
    def get_certificate(self) -> bytes:
        """Get the self-signed certificate for a device."""

    @operation("POST", "/v1/session/links")
    def create_link(self) -> schemas.LinkOut:
        """Create a link that signs a browser in, once."""

    @operation("GET", "/v1/sites")
    def list_sites(self) -> schemas.SiteList:
        """List the sites and regions whose cameras you see."""

    @operation("POST", "/v1/tokens")
    def create_token(
        self,
        *,
        role: Literal["admin", "operator", "viewer", "service", "site"],
        name: str = ...,
        expires_in: str | None = ...,
        same_site: bool = ...,
    ) -> schemas.NewTokenOut:
        """Create an API token; the answer alone shows it."""

    @operation("GET", "/v1/tokens")
    def list_tokens(self, *, cursor: str | None = ..., limit: int = ...) -> schemas.TokenList:
        """List the API tokens of a tenant, also revoked ones."""

    @operation("DELETE", "/v1/tokens/{id}")
    def revoke_token(self, *, id: str) -> None:
        """Revoke an API token."""

    @operation("GET", "/v1/users")
    def list_users(self) -> schemas.UserList:
        """List the users."""

    @operation("POST", "/v1/users")
    def invite_user(
        self,
        *,
        role: Literal["admin", "operator", "viewer"] | None = ...,
        grants: list[schemas.Grant] = ...,
        name: str,
        kind: Literal["person", "screen"] = ...,
    ) -> schemas.InvitationOut:
        """Add a user or a wall screen, and get the invitation."""

    @operation("POST", "/v1/users/{id}/invitation")
    def renew_invitation(self, *, id: str) -> schemas.InvitationOut:
        """Invite a user again, also to reset a password."""

    @operation("PATCH", "/v1/users/{id}")
    def change_user(
        self,
        *,
        id: str,
        role: Literal["admin", "operator", "viewer"] | None = ...,
        grants: list[schemas.Grant] = ...,
        enabled: bool = ...,
    ) -> schemas.UserOut:
        """Change the permissions of a user, or disable the user."""

    @operation("DELETE", "/v1/users/{id}")
    def remove_user(self, *, id: str) -> None:
        """Remove a user with private layouts, rules, links, tokens and invitations."""

    @operation("GET", "/v1/users/{id}/tokens")
    def list_user_tokens(self, *, id: str) -> schemas.UserTokenList:
        """List the tokens that end when a user is demoted, disabled or removed."""

    @operation("GET", "/v1/removed-users")
    def list_removed_users(self) -> schemas.RemovedUserList:
        """List the removed users of the provider and of Home Assistant, who are kept out."""

    @operation("DELETE", "/v1/removed-users/{id}")
    def readmit_user(self, *, id: str) -> None:
        """Let a removed user sign in again, as a new user."""

    @operation("GET", "/v1/conditions/choices")
    def list_condition_choices(self) -> schemas.ConditionChoicesOut:
        """List the sounds and names that an alert can have."""

    @operation("GET", "/v1/notifications")
    def list_notifications(
        self,
        *,
        cursor: str | None = ...,
        limit: int = ...,
        about: Literal["visitors", "system"] | None = ...,
    ) -> schemas.NotificationList:
        """List your notifications."""

    @operation("POST", "/v1/notifications/acknowledge")
    def acknowledge_notifications(self, *, ids: list[int]) -> None:
        """Mark notifications as seen."""

    @operation("GET", "/v1/push")
    def get_push_key(self) -> schemas.PushKeyOut:
        """Get the key for web push."""

    @operation("POST", "/v1/push")
    def add_push_device(self, *, endpoint: str, p256dh: str, auth: str) -> None:
        """Get your notifications on a device by web push."""

    @operation("GET", "/v1/muted-cameras")
    def list_muted_cameras(self) -> schemas.MutedCameraList:
        """List the cameras whose notifications are off."""

    @operation("PUT", "/v1/muted-cameras/{id}")
    def mute_camera(self, *, id: str, until: str | None = ...) -> None:
        """Switch a camera's notifications off, for all users."""

    @operation("DELETE", "/v1/muted-cameras/{id}")
    def unmute_camera(self, *, id: str) -> None:
        """Switch a camera's notifications on again."""

    @operation("GET", "/v1/notification-rules")
    def list_notification_rules(self) -> schemas.NotificationRuleList:
        """List notification rules, and get the mode."""

    @operation("PUT", "/v1/notification-rules/{id}")
    def put_notification_rule(
        self,
        *,
        id: str,
        cameras: list[str] = ...,
        groups: list[str] = ...,
        zones: list[str] = ...,
        classes: list[str] = ...,
        any_event: bool = ...,
        excluded_classes: list[str] = ...,
        with_classes: list[str] = ...,
        min_count: int = ...,
        colours: list[str] = ...,
        words: list[str] = ...,
        phrases: list[str] = ...,
        plate: str = ...,
        plates: Literal["", "listed", "unlisted"] = ...,
        plate_lists: list[str] = ...,
        sounds: list[str] = ...,
        state_box: str = ...,
        states: list[str] = ...,
        faces: list[str] = ...,
        names: list[str] = ...,
        hours: schemas.ActiveHours = ...,
        schedule: schemas.WeeklySchedule | None = ...,
        timezone: str = ...,
        min_seconds: int = ...,
        description: str = ...,
        rules: list[str] = ...,
        direction: Literal["", "left_to_right", "right_to_left"] = ...,
        important: bool = ...,
        absence: schemas.Absence | None = ...,
        problems: list[str] = ...,
        name: str,
        trigger: Literal["event", "search", "health"] = ...,
        search: str = ...,
        faults: list[Literal["offline", "disk", "no_analysis"]] = ...,
        mode: Literal["always", "home", "away"] = ...,
        quiet_s: int = ...,
        per_camera: bool = ...,
        webhook: str | None = ...,
        turn: schemas.PresetTurn | None = ...,
        user: str = ...,
        paused_until: str | None = ...,
        services: list[str] | None = ...,
        language: str = ...,
        other_language: str = ...,
    ) -> schemas.NotificationRuleOut:
        """Save or pause a notification rule."""

    @operation("DELETE", "/v1/notification-rules/{id}")
    def remove_notification_rule(self, *, id: str) -> None:
        """Remove a notification rule."""

    @operation("POST", "/v1/notification-rules/{id}/test")
    def send_test_notification(self, *, id: str) -> schemas.DeliveryOut:
        """Test the receivers and actions of a rule."""

    @operation("POST", "/v1/notification-previews")
    def preview_notification_rule(
        self, *, rule: schemas.RuleConditions, language: str = ...
    ) -> schemas.RulePreviewOut:
        """Count a rule's messages for the last week."""

    @operation("GET", "/v1/zones")
    def list_zones(self) -> schemas.ZoneList:
        """List the zones that notification rules can name."""

    @operation("PUT", "/v1/mode")
    def set_mode(self, *, mode: Literal["home", "away"]) -> schemas.PresenceMode:
        """Switch between home and away."""

    @operation("GET", "/v1/searches")
    def list_searches(self) -> schemas.SavedList:
        """List saved searches."""

    @operation("POST", "/v1/searches")
    def save_search(
        self,
        *,
        timezone: str = ...,
        name: str,
        query: str = ...,
        condition: schemas.Condition | None = ...,
    ) -> schemas.SavedOut:
        """Save a search; each new event that matches is an alert."""

    @operation("DELETE", "/v1/searches/{name}")
    def remove_search(self, *, name: str) -> None:
        """Remove a saved search and its alerts."""

    @operation("GET", "/v1/alerts")
    def list_alerts(self, *, after: int | None = ..., limit: int = ...) -> schemas.AlertList:
        """List the alerts of saved searches."""

    @operation("POST", "/v1/alerts")
    def create_alert(
        self, *, timezone: str = ..., name: str, plan: schemas.Plan, user: str = ...
    ) -> schemas.CreatedAlert:
        """Confirm an alert that ask has proposed, and be notified."""

    @operation("POST", "/v1/ask")
    def ask(
        self,
        *,
        region: str = ...,
        timezone: str = ...,
        question: str = ...,
        plan: schemas.Plan | None = ...,
        previous: schemas.Plan | None = ...,
        history: list[schemas.Turn] = ...,
        language: str = ...,
        last_visit: str | None = ...,
    ) -> schemas.AskOut:
        """Answer a question, summarise a time or propose an alert, with its footage."""

    @operation("POST", "/v1/conditions/read")
    def read_condition(
        self, *, timezone: str = ..., text: str, language: str = ...
    ) -> schemas.ConditionOut:
        """Read an alert in plain words; nothing is saved."""

    @operation("GET", "/v1/audit")
    def list_audit_entries(
        self,
        *,
        text: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        language: str = ...,
        merged: bool = ...,
        cursor: str | None = ...,
        limit: int = ...,
    ) -> schemas.AuditList:
        """List views, exports and changes, with authors."""

    @operation("GET", "/v1/audit.csv")
    def export_audit_entries(
        self, *, text: str = ..., from_: str | None = ..., to: str | None = ..., language: str = ...
    ) -> bytes:
        """Get the audit log as a CSV file."""

    @operation("GET", "/v1/cameras.csv")
    def export_cameras(self) -> bytes:
        """Get all cameras as CSV, without passwords."""

    @operation("POST", "/v1/cameras.csv", {"idempotency_key": "Idempotency-Key"})
    def import_cameras(
        self,
        *,
        dry_run: bool = ...,
        site: str = ...,
        idempotency_key: str | None = ...,
        body: bytes,
    ) -> schemas.ImportOut:
        """Add and change cameras from a CSV file."""

    @operation("POST", "/v1/cameras.csv", {"idempotency_key": "Idempotency-Key"}, is_async=True)
    def start_import_cameras(
        self,
        *,
        dry_run: bool = ...,
        site: str = ...,
        idempotency_key: str | None = ...,
        body: bytes,
    ) -> schemas.OperationStatus:
        """Begin `import_cameras` as an operation."""

    @operation("POST", "/v1/cameras/discover")
    def discover_cameras(self, *, network: str = ..., site: str = ...) -> schemas.DiscoveryOut:
        """Find the ONVIF cameras of a network; not for further tenants."""

    @operation("GET", "/v1/brands")
    def list_brands(self) -> schemas.BrandList:
        """List the brands of cameras with known addresses."""

    @operation("POST", "/v1/probe")
    def probe_camera(
        self,
        *,
        url: str,
        brand: str = ...,
        sub_stream: bool = ...,
        user: str = ...,
        password: str = ...,
        site: str = ...,
    ) -> schemas.ProbeOut:
        """Test an address: get a picture, codecs and advice."""

    @operation("POST", "/v1/cameras/probe")
    def find_streams(
        self,
        *,
        url: str,
        onvif: bool = ...,
        brand: str = ...,
        user: str = ...,
        password: str = ...,
        site: str = ...,
    ) -> schemas.FoundStreamsOut:
        """Find and test the streams of a camera, by its host or its ONVIF address."""

    @operation("POST", "/v1/cameras/{id}/sub-stream")
    def find_sub_stream(
        self, *, id: str, use: Literal["never", "without_advice", "always"] = ...
    ) -> schemas.SubStreamOut:
        """Find a camera's sub stream, check that it shows the same scene, and use it."""

    @operation("GET", "/v1/storage")
    def get_storage(self) -> schemas.StorageOut:
        """Get the default retention and the space for footage."""

    @operation("POST", "/v1/frigate-imports")
    def import_frigate(
        self, *, file: str, variables: str = ..., dry_run: bool = ..., same_camera: bool = ...
    ) -> schemas.FrigateImportOut:
        """Add the cameras of Frigate's settings file, with zones and retention."""

    @operation("GET", "/v1/cameras/{id}/controls")
    def get_controls(self, *, id: str) -> schemas.ControlsOut:
        """Find out whether a camera can turn, zoom and talk."""

    @operation("POST", "/v1/cameras/{id}/ptz/move")
    def move_camera(
        self,
        *,
        id: str,
        pan: float = ...,
        tilt: float = ...,
        zoom: float = ...,
        seconds: float = ...,
    ) -> None:
        """Pan, tilt or zoom a camera for some seconds."""

    @operation("POST", "/v1/cameras/{id}/ptz/stop")
    def stop_camera(self, *, id: str) -> None:
        """Stop the movement of a camera."""

    @operation("POST", "/v1/cameras/{id}/ptz/home")
    def go_home(self, *, id: str) -> None:
        """Turn a camera to its home position."""

    @operation("GET", "/v1/cameras/{id}/presets")
    def list_presets(self, *, id: str) -> schemas.PresetList:
        """List the positions that a camera has stored."""

    @operation("POST", "/v1/cameras/{id}/presets")
    def save_preset(self, *, id: str, name: str) -> schemas.PresetOut:
        """Store the present position of a camera in it."""

    @operation("POST", "/v1/cameras/{id}/ptz/preset")
    def go_to_preset(
        self, *, id: str, preset: str, return_after_s: float | None = ...
    ) -> schemas.PresetOut:
        """Turn a camera to a stored position."""

    @operation("DELETE", "/v1/cameras/{id}/presets/{preset}")
    def remove_preset(self, *, id: str, preset: str) -> schemas.PresetOut:
        """Remove a stored position from a camera."""

    @operation("GET", "/v1/cameras/{id}/device")
    def get_device(self, *, id: str) -> schemas.DeviceOut:
        """Get a camera's ONVIF device: model, clock and detections."""

    @operation("GET", "/v1/cameras/{id}/card")
    def get_card(self, *, id: str) -> schemas.CardOut:
        """Get the gaps that were filled from a camera's SD card."""

    @operation("GET", "/v1/cameras")
    def list_cameras(self, *, cursor: str | None = ..., limit: int = ...) -> schemas.CameraList:
        """List the cameras with their state."""

    @operation("POST", "/v1/cameras")
    def add_camera(
        self,
        *,
        url: str,
        brand: str = ...,
        sub_stream: bool = ...,
        user: str = ...,
        password: str = ...,
        name: str = ...,
        groups: list[str] = ...,
        labels: list[str] = ...,
        classes: list[str] = ...,
        record: Literal["main", "sub", "both"] = ...,
        onvif_url: str = ...,
        camera_events: Literal["off", "add", "trigger", "replace"] = ...,
        fill_gaps: bool = ...,
        health: bool = ...,
        ocr: bool = ...,
        speech: bool = ...,
        min_score: dict[str, float] = ...,
        min_area: dict[str, float] = ...,
        rotation: Literal[0, 90, 180, 270] = ...,
        id: str = ...,
        detect_url: str = ...,
        transport: Literal["auto", "tcp", "udp", "http", "websocket"] = ...,
        keep: str | None = ...,
        enabled: bool = ...,
        weight: float = ...,
        site: str = ...,
        same_camera: bool | None = ...,
    ) -> schemas.CameraOut:
        """Add a camera and record it."""

    @operation("GET", "/v1/status")
    def get_status(self, *, cursor: str | None = ..., limit: int = ...) -> schemas.FleetStatusOut:
        """Get the state of all recorded cameras; works without the database."""

    @operation("GET", "/v1/cameras/{id}")
    def get_camera(self, *, id: str) -> schemas.CameraOut:
        """Get the settings and the state of a camera."""

    @operation("PATCH", "/v1/cameras/{id}")
    def change_camera(
        self,
        *,
        id: str,
        url: str = ...,
        brand: str = ...,
        sub_stream: bool = ...,
        user: str = ...,
        password: str = ...,
        name: str = ...,
        groups: list[str] = ...,
        labels: list[str] = ...,
        classes: list[str] = ...,
        record: Literal["main", "sub", "both"] = ...,
        onvif_url: str = ...,
        camera_events: Literal["off", "add", "trigger", "replace"] = ...,
        fill_gaps: bool = ...,
        health: bool = ...,
        ocr: bool = ...,
        speech: bool = ...,
        min_score: dict[str, float] = ...,
        min_area: dict[str, float] = ...,
        rotation: Literal[0, 90, 180, 270] = ...,
        detect_url: str = ...,
        transport: Literal["auto", "tcp", "udp", "http", "websocket"] = ...,
        keep: str | None = ...,
        enabled: bool = ...,
        weight: float = ...,
        version: int | None = ...,
    ) -> schemas.CameraOut:
        """Change a camera."""

    @operation("DELETE", "/v1/cameras/{id}")
    def remove_camera(self, *, id: str) -> None:
        """Remove a camera; its footage stays until its retention ends."""

    @operation("GET", "/v1/cameras/{id}/pipeline")
    def get_pipeline(self, *, id: str) -> schemas.PipelineOut:
        """Get the GStreamer pipeline of a camera as a graph."""

    @operation("GET", "/v1/removed-cameras")
    def list_removed_cameras(self) -> schemas.RemovedCameraList:
        """List the removed cameras, whose ids no new camera gets."""

    @operation("POST", "/v1/cameras/{id}/restore")
    def restore_camera(self, *, id: str, version: int, site: str = ...) -> schemas.CameraOut:
        """Undo a change or the removal of a camera; name, groups and classes stay."""

    @operation("GET", "/v1/layouts")
    def list_layouts(self) -> schemas.LayoutList:
        """List shared layouts and your own."""

    @operation("PUT", "/v1/layouts/{id}")
    def put_layout(
        self,
        *,
        id: str,
        name: str,
        cameras: list[str],
        shared: bool = ...,
        positions: dict[str, list[float]] = ...,
    ) -> schemas.LayoutOut:
        """Save a layout."""

    @operation("DELETE", "/v1/layouts/{id}")
    def remove_layout(self, *, id: str) -> None:
        """Remove a layout and its site plan."""

    @operation("PUT", "/v1/layouts/{id}/plan")
    def put_plan(self, *, id: str, body: bytes) -> None:
        """Set the site plan of a layout (PNG or JPEG, up to 2 MiB and 25 million pixels)."""

    @operation("GET", "/v1/layouts/{id}/plan")
    def get_plan(self, *, id: str) -> bytes:
        """Get the site plan of a layout."""

    @operation("GET", "/v1/cameras/{id}/streams")
    def get_streams(self, *, id: str) -> schemas.CameraStreamsOut:
        """List the main and the sub stream of a camera with their size and cost."""

    @operation("GET", "/v1/cameras/{id}/turned-away")
    def list_turned_away(self, *, id: str) -> schemas.TurnedAwayList:
        """List the times at which a camera was turned away from its masks."""

    @operation("POST", "/v1/cameras/{id}/ptz/confirm-masks")
    def confirm_masks(self, *, id: str) -> None:
        """Confirm that the masks of a camera fit its present view."""

    @operation("POST", "/v1/cases", {"idempotency_key": "Idempotency-Key"})
    def keep_footage(
        self,
        *,
        idempotency_key: str | None = ...,
        cameras: list[str],
        from_: str,
        to: str,
        name: str = ...,
        id: str = ...,
        note: str = ...,
        event: str | None = ...,
        masked: bool = ...,
    ) -> schemas.CaseOut:
        """Keep footage in a case, safe from retention."""

    @operation("POST", "/v1/cases", {"idempotency_key": "Idempotency-Key"}, is_async=True)
    def start_keep_footage(
        self,
        *,
        idempotency_key: str | None = ...,
        cameras: list[str],
        from_: str,
        to: str,
        name: str = ...,
        id: str = ...,
        note: str = ...,
        event: str | None = ...,
        masked: bool = ...,
    ) -> schemas.OperationStatus:
        """Begin `keep_footage` as an operation."""

    @operation("GET", "/v1/cases")
    def list_cases(self) -> schemas.CaseList:
        """List cases with their kept clips, events and notes."""

    @operation("DELETE", "/v1/cases/{id}")
    def remove_case(self, *, id: str) -> None:
        """Delete a case with its clips and links, for good."""

    @operation("POST", "/v1/cases/{id}/notes")
    def add_case_note(self, *, id: str, text: str) -> schemas.CaseOut:
        """Add a note to a case."""

    @operation("GET", "/v1/cases/{id}/clips/{clip}")
    def get_kept_clip(self, *, id: str, clip: str) -> bytes:
        """Get a kept clip as an MP4 file."""

    @operation("GET", "/v1/cases/{id}/clips/{clip}/picture.jpg")
    def get_kept_picture(self, *, id: str, clip: str) -> bytes:
        """Get a picture of a kept clip."""

    @operation("GET", "/v1/cases/{id}/export", {"idempotency_key": "Idempotency-Key"})
    def export_case(
        self, *, id: str, language: str = ..., idempotency_key: str | None = ...
    ) -> bytes:
        """Get a case as a signed ZIP with a report and a verifier."""

    @operation(
        "GET", "/v1/cases/{id}/export", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_export_case(
        self, *, id: str, language: str = ..., idempotency_key: str | None = ...
    ) -> schemas.OperationStatus:
        """Begin `export_case` as an operation."""

    @operation("POST", "/v1/cases/{id}/links")
    def share_case(
        self, *, id: str, name: str, expires_in: str = ..., password: str = ...
    ) -> schemas.NewShareLinkOut:
        """Create a link that shows outsiders the clips of a case."""

    @operation("DELETE", "/v1/cases/{id}/links/{link}")
    def revoke_share_link(self, *, id: str, link: str) -> schemas.CaseOut:
        """End a link to a case now."""

    @operation("GET", "/v1/events/{id}/erasure")
    def preview_event_erasure(self, *, id: str) -> schemas.ErasurePreview:
        """Show what the erasure of an event would delete."""

    @operation("GET", "/v1/cameras/{id}/erasure")
    def preview_footage_erasure(self, *, id: str, from_: str, to: str) -> schemas.ErasurePreview:
        """Show what the erasure of a time would delete."""

    @operation("DELETE", "/v1/events/{id}", {"idempotency_key": "Idempotency-Key"})
    def erase_event(
        self, *, id: str, reason: str, idempotency_key: str | None = ...
    ) -> schemas.ErasureResult:
        """Erase the time of an event for good, with all else in it."""

    @operation("DELETE", "/v1/events/{id}", {"idempotency_key": "Idempotency-Key"}, is_async=True)
    def start_erase_event(
        self, *, id: str, reason: str, idempotency_key: str | None = ...
    ) -> schemas.OperationStatus:
        """Begin `erase_event` as an operation."""

    @operation("GET", "/v1/events/{id}")
    def get_event(self, *, id: str) -> schemas.OneEventOut:
        """Get an event with the track of its object."""

    @operation("DELETE", "/v1/cameras/{id}/footage", {"idempotency_key": "Idempotency-Key"})
    def erase_footage(
        self, *, id: str, from_: str, to: str, reason: str, idempotency_key: str | None = ...
    ) -> schemas.ErasureResult:
        """Erase a time of a camera for good, with its events."""

    @operation(
        "DELETE", "/v1/cameras/{id}/footage", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_erase_footage(
        self, *, id: str, from_: str, to: str, reason: str, idempotency_key: str | None = ...
    ) -> schemas.OperationStatus:
        """Begin `erase_footage` as an operation."""

    @operation("GET", "/v1/cameras/{id}/footage")
    def get_footage(self, *, id: str, from_: str, to: str) -> schemas.FootageOut:
        """List the recorded ranges of a camera, and its gaps with their causes."""

    @operation("POST", "/v1/cameras/{id}/imports/shift", {"idempotency_key": "Idempotency-Key"})
    def shift_imported_footage(
        self,
        *,
        id: str,
        idempotency_key: str | None = ...,
        by_s: float | None = ...,
        start: str | None = ...,
        from_: str | None = ...,
        to: str | None = ...,
    ) -> schemas.FootageImport:
        """Move imported footage with its events to another time, and erase the old time."""

    @operation(
        "POST",
        "/v1/cameras/{id}/imports/shift",
        {"idempotency_key": "Idempotency-Key"},
        is_async=True,
    )
    def start_shift_imported_footage(
        self,
        *,
        id: str,
        idempotency_key: str | None = ...,
        by_s: float | None = ...,
        start: str | None = ...,
        from_: str | None = ...,
        to: str | None = ...,
    ) -> schemas.OperationStatus:
        """Begin `shift_imported_footage` as an operation."""

    @operation("POST", "/v1/events")
    def add_event(
        self,
        *,
        camera: str,
        class_: str,
        start: str | None = ...,
        end: str | None = ...,
        text: str | None = ...,
    ) -> schemas.EventOut:
        """Add an event of another system, such as a doorbell or a till."""

    @operation("GET", "/v1/events")
    def list_events(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        zone: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        text: str = ...,
        plate: str = ...,
        plate_list: str = ...,
        sound: str = ...,
        state_box: str = ...,
        state: str = ...,
        face: str = ...,
        name: str = ...,
        limit: int = ...,
        cursor: str | None = ...,
        region: str = ...,
    ) -> schemas.EventList:
        """List events, newest first."""

    @operation("POST", "/v1/analysis/skipped", {"idempotency_key": "Idempotency-Key"})
    def analyse_windows(
        self, *, idempotency_key: str | None = ..., cameras: list[str] = ..., from_: str, to: str
    ) -> schemas.OperationStatus:
        """Analyse stored footage that was skipped under overload or in an outage."""

    @operation(
        "POST", "/v1/cameras/{id}/rules/{name}/evaluate", {"idempotency_key": "Idempotency-Key"}
    )
    def evaluate_rule(
        self, *, id: str, name: str, idempotency_key: str | None = ..., from_: str, to: str
    ) -> schemas.EvaluatedOut:
        """Apply a rule to earlier events."""

    @operation(
        "POST",
        "/v1/cameras/{id}/rules/{name}/evaluate",
        {"idempotency_key": "Idempotency-Key"},
        is_async=True,
    )
    def start_evaluate_rule(
        self, *, id: str, name: str, idempotency_key: str | None = ..., from_: str, to: str
    ) -> schemas.OperationStatus:
        """Begin `evaluate_rule` as an operation."""

    @operation("POST", "/v1/operations/plan")
    def plan_operation(
        self,
        *,
        kind: Literal["look_again"] = ...,
        classes: list[str],
        cameras: list[str] = ...,
        from_: str,
        to: str,
    ) -> schemas.PlanOut:
        """Estimate a back-fill, which analyses stored footage for other classes."""

    @operation("POST", "/v1/operations", {"idempotency_key": "Idempotency-Key"})
    def begin_operation(
        self,
        *,
        idempotency_key: str | None = ...,
        kind: Literal["look_again"] = ...,
        classes: list[str],
        cameras: list[str] = ...,
        from_: str,
        to: str,
    ) -> schemas.OperationOut:
        """Start a back-fill; Location names its state."""

    @operation("GET", "/v1/operations")
    def list_operations(
        self, *, kind: str = ...
    ) -> schemas.OperationList | schemas.OperationStatusList:
        """List long operations with their state."""

    @operation("GET", "/v1/event-addresses")
    def list_event_addresses(self) -> schemas.EventAddressList:
        """List the event addresses, without their secrets."""

    @operation("POST", "/v1/event-addresses")
    def create_event_address(
        self, *, camera: str, class_: str, name: str | None = ...
    ) -> schemas.NewEventAddressOut:
        """Create a secret address that adds one class of event to one camera."""

    @operation("DELETE", "/v1/event-addresses/{id}")
    def revoke_event_address(self, *, id: str) -> None:
        """Revoke an event address."""

    @operation("GET", "/v1/event-classes")
    def list_event_classes(self) -> schemas.EventClassList:
        """List the classes of events from outside."""

    @operation("GET", "/v1/events/poll")
    def poll_events(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        after: str = ...,
        wait: float = ...,
        region: str = ...,
    ) -> schemas.Changes:
        """Get events that changed since a cursor; waits for new ones (long polling)."""

    @operation("GET", "/v1/plate-lists")
    def list_plate_lists(self) -> schemas.PlateLists:
        """List the lists of known number plates."""

    @operation("GET", "/v1/plate-lists/{id}")
    def get_plate_list(self, *, id: str) -> schemas.PlateListDetails:
        """Get the plates and names of a list."""

    @operation("PUT", "/v1/plate-lists/{id}")
    def put_plate_list(
        self, *, id: str, name: str, entries: list[schemas.ListedPlate] | None = ...
    ) -> schemas.PlateListDetails:
        """Save a list of known number plates."""

    @operation("DELETE", "/v1/plate-lists/{id}")
    def remove_plate_list(self, *, id: str) -> None:
        """Remove a list of known number plates."""

    @operation("POST", "/v1/plate-lists/{id}/import")
    def import_plates(
        self,
        *,
        id: str,
        name: str = ...,
        replace: bool = ...,
        dry_run: bool = ...,
        columns: str = ...,
        take: Literal["allowed", "blocked"] = ...,
        date_order: Literal["dmy", "mdy", "ymd"] | None = ...,
        body: bytes,
    ) -> schemas.PlateImport:
        """Add the plates of a CSV file or a text to a list."""

    @operation("GET", "/v1/cameras/{id}/rules")
    def list_rules(self, *, id: str) -> schemas.RuleList:
        """List the lines, zones, masks and other rules of a camera."""

    @operation("GET", "/v1/cameras/{id}/rules/{name}")
    def get_rule(self, *, id: str, name: str) -> schemas.RuleOut:
        """Get a rule of a camera."""

    @operation("PUT", "/v1/cameras/{id}/rules/{name}")
    def put_rule(
        self,
        *,
        id: str,
        name: str,
        kind: Literal["zone", "line", "loitering", "left_object", "crowd", "speed", "mask", "blur"],
        polygon: list[list[float]] | None = ...,
        hides: list[Literal["heads", "people", "plates", "vehicles"]] | None = ...,
        line: list[list[float]] | None = ...,
        zone: str | None = ...,
        seconds: float | None = ...,
        reach: float | None = ...,
        count: int | None = ...,
        image: list[list[float]] | None = ...,
        ground: list[list[float]] | None = ...,
        above_kmh: float | None = ...,
        classes: list[str] = ...,
        schedule: schemas.Schedule | None = ...,
        title: str = ...,
    ) -> schemas.RuleOut:
        """Create or change a rule; it applies to new footage."""

    @operation("DELETE", "/v1/cameras/{id}/rules/{name}")
    def remove_rule(self, *, id: str, name: str) -> None:
        """Remove a rule; its earlier results stay."""

    @operation("GET", "/v1/cameras/{id}/hits")
    def list_hits(
        self,
        *,
        id: str,
        rule: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        limit: int = ...,
        cursor: str | None = ...,
    ) -> schemas.HitList:
        """List the results of a camera's rules, newest first."""

    @operation("GET", "/v1/cameras/{id}/counts")
    def count_hits(self, *, id: str, from_: str, to: str, rule: str = ...) -> schemas.CountList:
        """Count the results of a camera's rules by direction and class."""

    @operation("GET", "/v1/operations/{id}/file")
    def get_export(self, *, id: str) -> bytes:
        """Get the file that an export has made."""

    @operation("POST", "/v1/cameras/{id}/fetch", {"idempotency_key": "Idempotency-Key"})
    def fetch_footage(
        self, *, id: str, idempotency_key: str | None = ..., from_: str, to: str
    ) -> schemas.FetchOut:
        """Fetch footage of a camera from its site."""

    @operation(
        "POST", "/v1/cameras/{id}/fetch", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_fetch_footage(
        self, *, id: str, idempotency_key: str | None = ..., from_: str, to: str
    ) -> schemas.OperationStatus:
        """Begin `fetch_footage` as an operation."""

    @operation("GET", "/v1/fetches/{id}")
    def get_fetch(self, *, id: str) -> schemas.FetchOut:
        """Get the progress of a fetch of footage from a site."""

    @operation("GET", "/v1/cameras/{id}/hls/index.m3u8")
    def get_playlist(
        self,
        *,
        id: str,
        flat: str = ...,
        stream: Literal["main", "sub", "auto"] = ...,
        quality: Literal["full", "low"] = ...,
        h265: Literal["no", "yes"] = ...,
        from_: str,
        to: str | None = ...,
    ) -> bytes:
        """Get an HLS playlist of a range."""

    @operation("GET", "/v1/cameras/{id}/snapshot.jpg")
    def get_snapshot(
        self,
        *,
        id: str,
        flat: str = ...,
        stream: Literal["main", "sub", "auto"] = ...,
        at: str | None = ...,
        width: int | None = ...,
        part: str = ...,
        key_frame: bool = ...,
        masked: bool = ...,
    ) -> bytes:
        """Get the picture of a camera at a moment (JPEG)."""

    @operation("GET", "/v1/cameras/{id}/clip.mp4", {"idempotency_key": "Idempotency-Key"})
    def get_clip(
        self,
        *,
        id: str,
        from_: str,
        to: str,
        flat: str = ...,
        stream: Literal["main", "sub", "auto"] = ...,
        quality: Literal["full", "low"] = ...,
        h265: Literal["no", "yes"] = ...,
        idempotency_key: str | None = ...,
    ) -> bytes:
        """Get a range as an MP4 file."""

    @operation(
        "GET", "/v1/cameras/{id}/clip.mp4", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_get_clip(
        self,
        *,
        id: str,
        from_: str,
        to: str,
        flat: str = ...,
        stream: Literal["main", "sub", "auto"] = ...,
        quality: Literal["full", "low"] = ...,
        h265: Literal["no", "yes"] = ...,
        idempotency_key: str | None = ...,
    ) -> schemas.OperationStatus:
        """Begin `get_clip` as an operation."""

    @operation("GET", "/v1/cameras/{id}/timelapse.mp4", {"idempotency_key": "Idempotency-Key"})
    def get_timelapse(
        self,
        *,
        id: str,
        from_: str,
        to: str,
        flat: str = ...,
        seconds: float = ...,
        idempotency_key: str | None = ...,
    ) -> bytes:
        """Get a time-lapse of up to 31 days as an MP4 file without sound."""

    @operation(
        "GET",
        "/v1/cameras/{id}/timelapse.mp4",
        {"idempotency_key": "Idempotency-Key"},
        is_async=True,
    )
    def start_get_timelapse(
        self,
        *,
        id: str,
        from_: str,
        to: str,
        flat: str = ...,
        seconds: float = ...,
        idempotency_key: str | None = ...,
    ) -> schemas.OperationStatus:
        """Begin `get_timelapse` as an operation."""

    @operation("POST", "/v1/cameras/{id}/imports", {"idempotency_key": "Idempotency-Key"})
    def import_footage(
        self,
        *,
        id: str,
        idempotency_key: str | None = ...,
        files: list[schemas.FileToImport],
        name: str = ...,
        same_camera: bool | None = ...,
    ) -> schemas.FootageImport:
        """Store and analyse uploaded video files as a camera's past."""

    @operation(
        "POST", "/v1/cameras/{id}/imports", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_import_footage(
        self,
        *,
        id: str,
        idempotency_key: str | None = ...,
        files: list[schemas.FileToImport],
        name: str = ...,
        same_camera: bool | None = ...,
    ) -> schemas.OperationStatus:
        """Begin `import_footage` as an operation."""

    @operation("GET", "/v1/uploads/limits")
    def get_upload_limits(self) -> schemas.UploadLimits:
        """Get the largest size of a video file to import."""

    @operation("POST", "/v1/uploads")
    def upload_video(
        self, *, name: str = ..., fps: float | None = ..., body: bytes
    ) -> schemas.VideoUpload:
        """Upload a video file of up to 64 GB for an import, and get its length and start."""

    @operation("DELETE", "/v1/uploads/{id}")
    def delete_upload(self, *, id: str) -> None:
        """Delete an uploaded file that you do not want to import."""

    @operation("GET", "/v1/health")
    def get_health(self, *, brief: bool = ...) -> schemas.HealthOut:
        """Get what is wrong and since when; works without the database."""

    @operation("GET", "/v1/problem-kinds")
    def list_problem_kinds(self, *, language: str = ...) -> schemas.ProblemKindList:
        """List the kinds of problems that alerts can name."""

    @operation("GET", "/v1/cameras/{id}/still.jpg")
    def get_still(self, *, id: str, width: int = ...) -> bytes:
        """Get the last key frame of a camera, also of an offline one."""

    @operation("GET", "/v1/active-cameras")
    def list_active_cameras(self, *, region: str = ...) -> schemas.ActiveCameraList:
        """List the cameras in which an object moves now."""

    @operation("GET", "/v1/outputs")
    def list_outputs(self) -> schemas.OutputList:
        """List outputs with their settings and their state."""

    @operation("POST", "/v1/outputs")
    def add_output(
        self,
        *,
        name: str,
        kind: Literal["webhook", "mqtt", "kafka", "parquet"],
        url: str = ...,
        user: str = ...,
        secret: str = ...,
        sasl_mechanism: Literal["", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] = ...,
        classes: list[str] = ...,
        alerts: bool = ...,
        unmasked: bool = ...,
        pictures: bool = ...,
        live: bool = ...,
        switches: bool = ...,
        discovery_prefix: str = ...,
        since: Literal["", "all", "now"] = ...,
        every: str | None = ...,
    ) -> None:
        """Add an output; it begins within seconds."""

    @operation("PUT", "/v1/outputs/{name}")
    def change_output(
        self,
        *,
        name: str,
        kind: Literal["webhook", "mqtt", "kafka", "parquet"],
        url: str = ...,
        user: str = ...,
        secret: str = ...,
        sasl_mechanism: Literal["", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] = ...,
        classes: list[str] = ...,
        alerts: bool = ...,
        unmasked: bool = ...,
        pictures: bool = ...,
        live: bool = ...,
        switches: bool = ...,
        discovery_prefix: str = ...,
        since: Literal["", "all", "now"] = ...,
        every: str | None = ...,
    ) -> None:
        """Change an output; it continues where it was."""

    @operation("DELETE", "/v1/outputs/{name}")
    def remove_output(self, *, name: str) -> None:
        """Remove an output with its dead letters."""

    @operation("GET", "/v1/streams")
    def list_streams(self) -> schemas.StreamList:
        """List outputs with their state."""

    @operation("GET", "/v1/streams/{name}/letters")
    def list_letters(self, *, name: str, limit: int = ...) -> schemas.LetterList:
        """List events that the receiver of an output refused, newest first."""

    @operation("POST", "/v1/streams/{name}/letters/resend", {"idempotency_key": "Idempotency-Key"})
    def resend_dead_letters(
        self, *, name: str, idempotency_key: str | None = ...
    ) -> schemas.OperationStatus:
        """Send the refused events of an output again."""

    @operation("GET", "/v1/faces")
    def get_face_settings(self, *, language: str = ...) -> schemas.FaceSettingsOut:
        """Get the cameras that recognise faces, and the notice."""

    @operation("PUT", "/v1/faces")
    def set_face_settings(
        self,
        *,
        cameras: list[str] | None = ...,
        viewers_see_names: bool | None = ...,
        outputs_get_names: bool | None = ...,
        accept_notice: bool = ...,
    ) -> schemas.FaceSettingsOut:
        """Choose the cameras that recognise faces."""

    @operation("GET", "/v1/people")
    def list_people(self) -> schemas.PersonList:
        """List the people who are known by their faces."""

    @operation("POST", "/v1/people/from-photo")
    def enrol_from_photo(
        self, *, language: str = ..., name: str, body: bytes
    ) -> schemas.ChangedPerson:
        """Add a known person, or a further face, from a photo."""

    @operation("POST", "/v1/people/from-event")
    def enrol_from_event(
        self, *, language: str = ..., name: str, event_id: str
    ) -> schemas.ChangedPerson:
        """Add a known person, or a further face, from an event."""

    @operation("DELETE", "/v1/events/{id}/name")
    def remove_event_name(self, *, id: str) -> None:
        """Take a wrong name from an event."""

    @operation("PATCH", "/v1/people/{id}")
    def rename_person(self, *, id: str, name: str) -> schemas.ChangedPerson:
        """Rename a known person."""

    @operation("DELETE", "/v1/people/{id}")
    def remove_person(self, *, id: str) -> schemas.RemovedPerson:
        """Remove a known person, also from all events."""

    @operation("GET", "/v1/people/{id}/photos/{photo_id}")
    def get_person_photo(self, *, id: str, photo_id: str) -> bytes:
        """Get a photo of a known person."""

    @operation("DELETE", "/v1/people/{id}/photos/{photo_id}")
    def remove_person_photo(self, *, id: str, photo_id: str) -> schemas.ChangedPerson:
        """Remove a photo of a known person, with its vector."""

    @operation("GET", "/v1/cameras/{id}/analysis")
    def get_analysis_details(
        self, *, id: str, from_: str, to: str, windows: bool = ...
    ) -> schemas.AnalysisDetailsOut:
        """Get the tracks, motion and boxes of a moment, and why no event opened."""

    @operation("GET", "/v1/timeline")
    def get_timeline(
        self, *, camera: str, class_: str = ..., from_: str, to: str, steps: int = ...
    ) -> schemas.TimelineOut:
        """Get the events of some cameras as marks for a timeline."""

    @operation("GET", "/v1/timeline/adjacent")
    def get_adjacent_event(
        self,
        *,
        camera: str,
        class_: str = ...,
        from_: str,
        direction: Literal["next", "previous"] = ...,
    ) -> schemas.AdjacentEventOut:
        """Get the next or previous event of some cameras."""

    @operation("GET", "/v1/cameras/{id}/passages")
    def search_area(
        self, *, id: str, from_: str, to: str, part: str, limit: int = ...
    ) -> schemas.AreaSearchOut:
        """List the objects that passed a part of the picture."""

    @operation("GET", "/v1/charts/hours")
    def count_by_hour(
        self,
        *,
        timezone: str = ...,
        day: str | None = ...,
        class_: str = ...,
        zone: str = ...,
        line: str = ...,
        camera: str = ...,
        group: str = ...,
        usual: bool = ...,
        region: str = ...,
    ) -> schemas.HourlyCountsOut:
        """Count a day's events by hour, beside a usual day."""

    @operation("GET", "/v1/charts/hours.csv")
    def export_counts(
        self,
        *,
        timezone: str = ...,
        day: str | None = ...,
        class_: str = ...,
        zone: str = ...,
        line: str = ...,
        camera: str = ...,
        group: str = ...,
        usual: bool = ...,
        region: str = ...,
    ) -> bytes:
        """Get a day's counts by hour as CSV."""

    @operation("GET", "/v1/cameras/{id}/heat-map")
    def get_heat_map(
        self,
        *,
        id: str,
        timezone: str = ...,
        day: str | None = ...,
        class_: str = ...,
        zone: str = ...,
        line: str = ...,
    ) -> schemas.HeatMapOut:
        """Count a day's tracks in each part of a camera's picture."""

    @operation("GET", "/v1/digest")
    def show_digest(self, *, day: str | None = ..., language: str = ...) -> schemas.DigestOut:
        """Get the digest of a day: what matters most, what was unusual, totals, gaps."""

    @operation("PUT", "/v1/cameras/{id}/corrections/{event_id}")
    def correct_event(
        self, *, id: str, event_id: str, class_: str | None = ..., dismissed: bool = ...
    ) -> schemas.CorrectionOut:
        """Give an event another class, or dismiss it."""

    @operation("DELETE", "/v1/cameras/{id}/corrections/{event_id}")
    def undo_correction(self, *, id: str, event_id: str) -> None:
        """Make an event again what analysis found."""

    @operation("GET", "/v1/cameras/{id}/corrections")
    def list_corrections(
        self, *, id: str, limit: int = ..., cursor: str | None = ...
    ) -> schemas.CorrectionList:
        """List the corrections of a camera, newest first."""

    @operation("GET", "/v1/cameras/{id}/corrections/{event_id}/picture.jpg")
    def get_correction_picture(self, *, id: str, event_id: str) -> bytes:
        """Get the picture of a corrected object."""

    @operation("GET", "/v1/cameras/{id}/filter-preview")
    def preview_object_filters(
        self, *, id: str, min_score: str = ..., min_area: str = ...
    ) -> schemas.FilterPreview:
        """List the past events that least scores and sizes would have left out."""

    @operation("GET", "/v1/cameras/{id}/crop.jpg")
    def get_crop(self, *, id: str, at: str, part: str = ...) -> bytes:
        """Get a part of a past picture, up to 640 pixels wide; cached."""

    @operation("GET", "/v1/cameras/{id}/ignored-areas")
    def list_ignored_areas(self, *, id: str) -> schemas.IgnoredAreaList:
        """List the areas of a camera that detection ignores."""

    @operation("PUT", "/v1/cameras/{id}/ignored-areas/{name}")
    def put_ignored_area(
        self,
        *,
        id: str,
        name: str,
        polygon: list[list[float]],
        classes: list[str] = ...,
        schedule: schemas.Schedule | None = ...,
        title: str = ...,
    ) -> schemas.IgnoredAreaOut:
        """Create or change an area that detection ignores."""

    @operation("DELETE", "/v1/cameras/{id}/ignored-areas/{name}")
    def remove_ignored_area(self, *, id: str, name: str) -> None:
        """Detect objects in an ignored area again."""

    @operation("GET", "/v1/incidents")
    def list_incidents(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        unseen: bool = ...,
        language: str = ...,
        limit: int = ...,
        cursor: str | None = ...,
        region: str = ...,
    ) -> schemas.IncidentList:
        """List incidents: events that belong together."""

    @operation("GET", "/v1/incidents/count")
    def count_incidents(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        unseen: bool = ...,
        since: str = ...,
        region: str = ...,
    ) -> schemas.IncidentCount:
        """Count incidents, up to 99."""

    @operation("GET", "/v1/incidents/days")
    def list_incident_days(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        unseen: bool = ...,
        region: str = ...,
    ) -> schemas.IncidentDays:
        """List the days that have incidents."""

    @operation("GET", "/v1/incidents/events")
    def list_incident_events(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        incident: str,
        seen: bool = ...,
        limit: int = ...,
        cursor: str | None = ...,
    ) -> schemas.EventList:
        """List the events of an incident."""

    @operation("GET", "/v1/incidents/notes")
    def get_review_notes(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        unseen: bool = ...,
        language: str = ...,
        region: str = ...,
    ) -> schemas.ReviewNotes:
        """Get what stands out in one or two days, and what was not analysed."""

    @operation("GET", "/v1/incidents/of-events")
    def list_event_incidents(
        self, *, events: str, language: str = ...
    ) -> schemas.EventIncidentsOut:
        """Get the incidents of some events, with their importance and descriptions."""

    @operation("POST", "/v1/incidents/descriptions")
    def describe_incident(self, *, event: str, language: str = ...) -> schemas.EventIncidentsOut:
        """Get the incident of an event, and wait until a vision model has described it."""

    @operation("POST", "/v1/incidents/marks")
    def mark_seen(
        self,
        *,
        region: str = ...,
        camera: str = ...,
        class_: str = ...,
        group: str = ...,
        zone: str = ...,
        day: str | None = ...,
        days: int = ...,
        timezone: str = ...,
        as_of: str = ...,
        incidents: list[str] | None = ...,
        seen: bool = ...,
    ) -> schemas.SeenMark:
        """Mark incidents as seen or unseen, for the whole team."""

    @operation("DELETE", "/v1/incidents/marks/{id}")
    def undo_mark(self, *, id: str) -> None:
        """Take back one of your marks of incidents."""

    @operation("POST", "/v1/seen")
    def mark_events_seen(self, *, events: list[str], seen: bool = ...) -> schemas.SeenMark:
        """Mark events as seen or unseen, for the whole team."""

    @operation("GET", "/v1/seen")
    def list_seen_events(self, *, events: str) -> schemas.SeenEvents:
        """Find out which of some events the team has seen."""

    @operation("POST", "/v1/search")
    def search(
        self,
        *,
        region: str = ...,
        timezone: str = ...,
        query: str,
        from_: str | None = ...,
        to: str | None = ...,
        cameras: list[str] = ...,
        classes: list[str] = ...,
        limit: int = ...,
        facets: bool = ...,
        order: Literal["", "best", "time"] = ...,
        cursor: str | None = ...,
        wait: float = ...,
    ) -> schemas.ResultList:
        """Search events with a question in plain English."""

    @operation("GET", "/v1/events/{id}/similar")
    def list_similar_events(
        self,
        *,
        id: str,
        camera: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        limit: int = ...,
        wait: float = ...,
    ) -> schemas.SimilarList:
        """List events whose objects look similar to the object of an event."""

    @operation("GET", "/v1/events/{id}/route")
    def get_route(
        self,
        *,
        id: str,
        camera: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        wait: float = ...,
    ) -> schemas.RouteOut:
        """List the likely sightings of an event's person or vehicle, in order of time."""

    @operation("POST", "/v1/search/picture")
    def search_by_picture(
        self,
        *,
        camera: str = ...,
        class_: str = ...,
        from_: str | None = ...,
        to: str | None = ...,
        box: str = ...,
        limit: int = ...,
        region: str = ...,
        body: bytes,
    ) -> schemas.SimilarList:
        """List events whose objects look similar to a picture."""

    @operation("GET", "/v1/state-boxes")
    def list_state_boxes(self, *, camera: str = ...) -> schemas.StateBoxList:
        """List taught gates, doors and bays with their present state, such as open or free."""

    @operation("POST", "/v1/cameras/{id}/state-boxes")
    def add_state_box(
        self, *, id: str, name: str, box: list[float], states: list[schemas.BoxStateIn]
    ) -> schemas.StateBoxOut:
        """Add a box whose states you then teach with examples."""

    @operation("DELETE", "/v1/cameras/{id}/state-boxes/{box_id}")
    def remove_state_box(self, *, id: str, box_id: str) -> schemas.StateBoxOut:
        """Remove a state box with its examples; its events stay."""

    @operation("GET", "/v1/cameras/{id}/state-boxes/{box_id}/history")
    def get_state_history(
        self, *, id: str, box_id: str, from_: str | None = ..., to: str | None = ...
    ) -> schemas.StateHistoryOut:
        """Get when and how long a box had each state: of the last day, or of up to 31 days."""

    @operation("GET", "/v1/cameras/{id}/state-boxes/{box_id}/pictures")
    def offer_state_pictures(
        self,
        *,
        id: str,
        box_id: str,
        from_: str | None = ...,
        to: str | None = ...,
        limit: int = ...,
        round: int = ...,
    ) -> schemas.StatePictureList:
        """Find varied pictures of a state box to sort."""

    @operation("GET", "/v1/cameras/{id}/state-boxes/{box_id}/picture.jpg")
    def get_state_picture(self, *, id: str, box_id: str, at: str) -> bytes:
        """Get the picture of a state box at a moment."""

    @operation("GET", "/v1/cameras/{id}/state-boxes/{box_id}/examples")
    def get_state_examples(self, *, id: str, box_id: str) -> schemas.StateExamplesOut:
        """Get the examples, score and doubts of a state box."""

    @operation("PUT", "/v1/cameras/{id}/state-boxes/{box_id}/examples")
    def put_state_example(
        self, *, id: str, box_id: str, state: str, at: str | None = ...
    ) -> schemas.StatePictureOut:
        """Say which state a box has in a picture."""

    @operation("DELETE", "/v1/cameras/{id}/state-boxes/{box_id}/examples")
    def remove_state_example(self, *, id: str, box_id: str, at: str) -> None:
        """Remove an example or a doubt of a state box."""

    @operation("POST", "/v1/cameras/{id}/state-boxes/{box_id}/evaluate")
    def evaluate_state_box(
        self, *, id: str, box_id: str, from_: str | None = ..., to: str | None = ...
    ) -> schemas.StatePastOut:
        """Begin to work out the past states of a box: of the last 2 days, or of up to 31."""

    @operation("GET", "/v1/retention/default")
    def get_default_retention(self) -> schemas.DefaultRetentionOut:
        """Get the default retention and the size limit."""

    @operation("PATCH", "/v1/retention/default")
    def change_default_retention(
        self,
        *,
        keep: str | None = ...,
        keep_events: str | None = ...,
        keep_key_frames: str | None = ...,
        before_event: str | None = ...,
        after_event: str | None = ...,
        max_bytes: int | None = ...,
        for_all_cameras: bool = ...,
    ) -> schemas.DefaultRetentionOut:
        """Change the default retention or the size limit, also for stored footage."""

    @operation("GET", "/v1/retention/default/forecast")
    def forecast_default_retention(
        self,
        *,
        keep: str | None = ...,
        keep_events: str | None = ...,
        keep_key_frames: str | None = ...,
        before_event: str | None = ...,
        after_event: str | None = ...,
        max_bytes: int | None = ...,
        for_all_cameras: bool = ...,
    ) -> schemas.RetentionOut:
        """Get how many days would fit with another default or size limit."""

    @operation("POST", "/v1/retention/default/preview")
    def preview_default_retention(
        self,
        *,
        keep: str | None = ...,
        keep_events: str | None = ...,
        keep_key_frames: str | None = ...,
        before_event: str | None = ...,
        after_event: str | None = ...,
        max_bytes: int | None = ...,
        for_all_cameras: bool = ...,
    ) -> schemas.DefaultLossOut:
        """Get how much stored footage another default or size limit would delete."""

    @operation("POST", "/v1/retention/missing-footage/accept")
    def accept_missing_footage(self) -> schemas.Nothing:
        """Stop reporting the footage that is missing from the disks now."""

    @operation("GET", "/v1/retention")
    def get_retention(self) -> schemas.RetentionOut:
        """Get how many days of footage fit, and warnings; works without the database."""

    @operation("GET", "/v1/retention/rules")
    def list_retention_rules(self) -> schemas.RetentionRuleList:
        """List the retention rules of groups and cameras."""

    @operation("PATCH", "/v1/retention/rules")
    def change_retention_rule(
        self,
        *,
        keep: str | None = ...,
        keep_events: str | None = ...,
        keep_key_frames: str | None = ...,
        before_event: str | None = ...,
        after_event: str | None = ...,
        camera: str = ...,
        group: str = ...,
    ) -> schemas.RetentionRuleOut:
        """Change the retention of a camera or a group, also for stored footage."""

    @operation("POST", "/v1/retention/preview")
    def preview_retention(self, *, changes: list[schemas.PlannedChange]) -> schemas.FootageLossOut:
        """Get how much stored footage changes of retention would delete."""

    @operation("GET", "/v1/analysis")
    def show_analysis(self, *, camera: str = ..., from_: str | None = ...) -> schemas.AnalysisOut:
        """Show how much was analysed, skipped or missed."""

    @operation("GET", "/v1/cameras/{id}/unanalysed")
    def list_unanalysed(self, *, id: str, from_: str, to: str) -> schemas.UnanalysedOut:
        """List the times of a camera that were not analysed, within up to 7 days."""

    @operation("GET", "/v1/api-servers")
    def list_api_servers(self) -> schemas.ApiServerList:
        """List the running API servers."""

    @operation("PUT", "/v1/api-servers/{name}/drain")
    def drain_api_server(self, *, name: str) -> None:
        """Take an API server out of the load balancer."""

    @operation("DELETE", "/v1/api-servers/{name}/drain")
    def resume_api_server(self, *, name: str) -> None:
        """Put an API server back into the load balancer."""

    @operation("GET", "/v1/machines")
    def list_machines(self) -> schemas.MachineList:
        """List the machines with their load and their problems."""

    @operation("POST", "/v1/machines/{name}/drain")
    def drain_machine(self, *, name: str) -> None:
        """Move the cameras of a machine to the others."""

    @operation("POST", "/v1/machines/{name}/resume")
    def resume_machine(self, *, name: str) -> None:
        """Give a drained machine cameras again."""

    @operation("DELETE", "/v1/machines/{name}")
    def remove_machine(self, *, name: str, force: bool = ...) -> None:
        """Forget a stopped machine, and the footage on it."""

    @operation("GET", "/v1/model-catalogue")
    def list_model_catalogue(self) -> schemas.CatalogueModelList:
        """List the models that can be added, with state."""

    @operation("PUT", "/v1/model-catalogue/{name}", {"idempotency_key": "Idempotency-Key"})
    def add_model(
        self, *, name: str, idempotency_key: str | None = ...
    ) -> schemas.CatalogueModelOut:
        """Begin to download and install a model on all machines."""

    @operation(
        "PUT", "/v1/model-catalogue/{name}", {"idempotency_key": "Idempotency-Key"}, is_async=True
    )
    def start_add_model(
        self, *, name: str, idempotency_key: str | None = ...
    ) -> schemas.OperationStatus:
        """Begin `add_model` as an operation."""

    @operation("DELETE", "/v1/model-catalogue/{name}")
    def remove_model(self, *, name: str) -> None:
        """Remove a model from all machines, or stop adding it."""

    @operation("POST", "/v1/detectors")
    def add_detector(
        self,
        *,
        file_name: str = ...,
        name: str = ...,
        family: Literal["yolox", "yolo", "detr", "rt-detr", "d-fine", "rf-detr"] | None = ...,
        classes: str = ...,
        body: bytes,
    ) -> schemas.CatalogueModelOut:
        """Upload an ONNX file of a detector, of up to 500 MB; it is tried and installed."""

    @operation("GET", "/v1/models")
    def list_models(self) -> schemas.ModelList:
        """List the models, and the canary with its results."""

    @operation("GET", "/v1/operations/{id}")
    def get_operation(self, *, id: str) -> schemas.OperationOut | schemas.OperationStatus:
        """Get the state of an operation."""

    @operation("DELETE", "/v1/operations/{id}")
    def cancel_operation(self, *, id: str) -> schemas.OperationOut | schemas.OperationStatus:
        """Cancel an operation; its files are deleted, and events that it found stay."""

    @operation("GET", "/v1/operations/{id}/stream")
    def follow_operation(self, *, id: str) -> schemas.OperationOut | schemas.OperationStatus:
        """Follow the state of an operation until it ends (server-sent events)."""

    @operation("GET", "/v1/privacy")
    def get_privacy(self) -> schemas.PrivacyOut:
        """Get whether plates are read and people can be followed."""

    @operation("PUT", "/v1/privacy")
    def set_privacy(
        self, *, plates: bool | None = ..., routes: bool | None = ...
    ) -> schemas.PrivacyOut:
        """Switch number plates or routes on or off."""

    @operation("GET", "/v1/installation/settings")
    def get_settings(self) -> schemas.InstallationSettings:
        """Get the settings that the web UI can change, without secrets."""

    @operation("PATCH", "/v1/installation/settings")
    def change_settings(
        self,
        *,
        llm: dict[str, Any] = ...,
        mail: dict[str, Any] = ...,
        rtsp: dict[str, Any] = ...,
        storage: dict[str, Any] = ...,
        analysis: dict[str, Any] = ...,
        site: dict[str, Any] = ...,
        http: dict[str, Any] = ...,
        oidc: dict[str, Any] = ...,
        backup: dict[str, Any] = ...,
    ) -> schemas.InstallationSettings:
        """Change settings; the processes that read them restart."""

    @operation("GET", "/v1/installation/settings/forms")
    def get_settings_forms(self) -> schemas.SettingsForms:
        """Get the settings as fields of forms, and the state of the last change."""

    @operation("POST", "/v1/installation/settings/test")
    def test_settings(
        self,
        *,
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
        ],
        changes: schemas.InstallationSettings = ...,
    ) -> schemas.SettingsChecks:
        """Run the checks of `kilocam doctor` for a form; that for mail sends a message."""

    @operation("POST", "/v1/installation/settings/language-models")
    def list_language_models(
        self,
        *,
        llm: dict[str, Any] = ...,
        mail: dict[str, Any] = ...,
        rtsp: dict[str, Any] = ...,
        storage: dict[str, Any] = ...,
        analysis: dict[str, Any] = ...,
        site: dict[str, Any] = ...,
        http: dict[str, Any] = ...,
        oidc: dict[str, Any] = ...,
        backup: dict[str, Any] = ...,
    ) -> schemas.LanguageModels:
        """List the models of a language model server, with unsaved settings."""

    @operation("GET", "/v1/installation/log")
    def get_log(
        self, *, level: Literal["INFO", "WARNING", "ERROR"] = ..., text: str = ..., limit: int = ...
    ) -> schemas.LogLines:
        """Get the newest lines of this machine's log, without secrets."""

    @operation("GET", "/v1/timezone")
    def get_timezone(self) -> schemas.TimeZoneOut:
        """Get the time zone of the cameras."""

    @operation("PUT", "/v1/timezone")
    def set_timezone(self, *, timezone: str) -> schemas.TimeZoneOut:
        """Choose the time zone of the cameras; it applies at once."""
