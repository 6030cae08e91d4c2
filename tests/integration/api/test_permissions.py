"""Every operation of the catalogue, for each role, with an own, another and a foreign camera.

The expected permissions are written down here, apart from the code. A new operation needs a line.
"""

import itertools
import re
import uuid
from functools import cache

import pytest
from tests.fakes.whole_api import GATE, SPAN, VAULT, YARD, ok

from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio

FRONT = [{"groups": ["Front"]}]
USERS = {
    "admin": {"role": "admin"},
    "operator": {"role": "operator"},
    "viewer": {"role": "viewer"},
    "gate operator": {"grants": [{"groups": ["Front"], "role": "operator"}]},
    "mixed": {"role": "viewer", "grants": [{"cameras": ["gate"], "role": "operator"}]},
    "gate viewer": {"grants": FRONT},
    "screen": {"grants": FRONT, "kind": "screen"},
}
OPERATORS = {"admin", "operator", "service"}
VIEWERS = OPERATORS | {"viewer", "mixed"}
GATE_OPERATORS = OPERATORS | {"gate operator", "mixed"}
PEOPLE = VIEWERS | {"gate operator", "gate viewer"}
TABLE = [
    # Who may call it for `gate`; who for `yard`, if the request names a camera; the operations.
    ({"site"}, None, "tell_imports tell_read_events tell_states"),
    ({"site"}, None, "report_site tell_events tell_tagged_events tell_hours bring_footage"),
    ({"site"}, None, "tell_views tell_camera_ids"),
    (set(), None, "list_api_servers drain_api_server resume_api_server"),
    (set(), None, "list_machines drain_machine resume_machine remove_machine"),
    (set(), None, "add_model add_detector remove_model"),
    (set(), None, "get_settings change_settings get_settings_forms test_settings get_log"),
    (set(), None, "list_language_models"),
    (OPERATORS, None, "import_frigate list_removed_cameras"),
    ({"admin"}, None, "list_model_catalogue"),
    ({"admin"}, None, "set_https"),
    ({"admin"}, None, "preview_event_erasure preview_footage_erasure erase_event erase_footage"),
    ({"site"}, None, "tell_erasure"),
    ({"admin"}, None, "get_upload_limits upload_video delete_upload"),
    ({"admin"}, {"admin"}, "import_footage shift_imported_footage"),
    ({"admin"}, None, "create_event_address list_event_addresses revoke_event_address"),
    (PEOPLE, None, "get_https get_certificate"),
    ({"admin"}, None, """create_token list_tokens revoke_token create_link list_streams
        list_letters list_users invite_user renew_invitation change_user remove_user
        list_user_tokens list_removed_users readmit_user
        set_timezone set_privacy list_audit_entries"""),
    (OPERATORS, None, """add_camera list_brands probe_camera get_storage export_cameras set_mode
        create_alert
        import_cameras save_search remove_search begin_operation put_plan"""),
    (OPERATORS, None, "analyse_windows discover_cameras find_streams preview_retention"),
    (OPERATORS, None, "get_retention list_retention_rules change_retention_rule"),
    (OPERATORS, None, "get_default_retention forecast_default_retention"),
    ({"admin"}, None, "accept_missing_footage"),
    ({"admin"}, None, """preview_default_retention change_default_retention list_outputs add_output
        change_output remove_output resend_dead_letters"""),
    (OPERATORS, None, """list_plate_lists get_plate_list put_plate_list import_plates
        remove_plate_list"""),
    ({"admin"}, None, "set_face_settings"),
    (OPERATORS, None, """get_face_settings list_people enrol_from_photo enrol_from_event
        rename_person remove_person get_person_photo remove_person_photo remove_event_name"""),
    (OPERATORS, OPERATORS, "change_camera remove_camera restore_camera find_sub_stream"),
    (GATE_OPERATORS, OPERATORS, """get_pipeline put_rule remove_rule evaluate_rule keep_footage
        remove_case add_case_note get_kept_clip export_case share_case revoke_share_link"""),
    (GATE_OPERATORS, OPERATORS, "get_card get_device add_event"),
    (GATE_OPERATORS, OPERATORS, """correct_event undo_correction list_corrections
        get_correction_picture put_ignored_area remove_ignored_area preview_object_filters"""),
    (PEOPLE, VIEWERS, "list_ignored_areas"),
    (PEOPLE, VIEWERS, "list_state_boxes get_state_history"),
    (GATE_OPERATORS, OPERATORS, """add_state_box remove_state_box offer_state_pictures
        get_state_picture get_state_examples put_state_example remove_state_example
        evaluate_state_box"""),
    (PEOPLE, None, "list_event_classes"),
    (GATE_OPERATORS, OPERATORS, """get_controls move_camera stop_camera go_home list_presets
        save_preset go_to_preset remove_preset confirm_masks"""),
    (PEOPLE | {"screen"}, VIEWERS, "list_turned_away"),
    (GATE_OPERATORS, None, "list_cases"),
    (PEOPLE, None, "get_export"),
    (PEOPLE, VIEWERS, """list_incidents count_incidents list_incident_events list_incident_days
        get_review_notes mark_seen get_crop"""),
    (PEOPLE, None, "undo_mark mark_events_seen list_seen_events"),
    (PEOPLE, None, "list_event_incidents describe_incident"),  # see test_descriptions.py
    (GATE_OPERATORS, OPERATORS, "get_kept_picture"),
    ({"admin"}, None, "export_audit_entries"),
    (OPERATORS, None, "mute_camera unmute_camera"),
    (PEOPLE, None, "list_muted_cameras"),
    (PEOPLE, None, "preview_notification_rule"),
    (PEOPLE, None, "get_timezone get_privacy list_zones list_condition_choices"),
    (VIEWERS, None, "show_digest list_models plan_operation list_operations"),
    (PEOPLE, None, "get_operation follow_operation cancel_operation"),  # see test_long_calls.py
    (PEOPLE, VIEWERS, """get_camera get_footage get_playlist get_clip get_timelapse fetch_footage
        list_rules get_rule list_hits count_hits list_events poll_events get_event search
        list_similar_events get_route search_by_picture show_analysis put_layout
        put_notification_rule"""),
    (PEOPLE, VIEWERS, "count_by_hour export_counts get_heat_map"),
    (PEOPLE, None, """ask read_condition get_fetch list_searches list_alerts remove_layout
        get_account change_password propose_code_key set_code_key prepare_passkey add_passkey
        remove_passkey
        list_notification_rules remove_notification_rule send_test_notification list_notifications
        acknowledge_notifications get_push_key add_push_device"""),
    (PEOPLE | {"screen"}, VIEWERS, "get_snapshot get_streams get_still"),
    (PEOPLE, VIEWERS, "get_timeline get_adjacent_event search_area get_analysis_details"),
    (PEOPLE, VIEWERS, "list_unanalysed"),
    (PEOPLE | {"screen"}, None, "list_cameras get_status list_layouts get_plan"),
    (PEOPLE | {"screen"}, None, "list_active_cameras"),
    (PEOPLE, None, "get_health list_problem_kinds list_sites"),
]  # fmt: skip
EXPECTED = {name: (gate, yard) for gate, yard, names in TABLE for name in names.split()}
VALUES = {
    "incident": "gate.1.1", "class": "till", "event": str(uuid.UUID(int=3)),
    "event_id": str(uuid.UUID(int=3)),
    **SPAN, "name": str(uuid.UUID(int=2)), "role": "viewer", "url": "rtsp://127.0.0.1:9/",
    "rule": {"name": "people"}, "files": [{"upload": "1"}],
    "erasure": {"id": str(uuid.UUID(int=4)), "camera": "door", "start_us": 0, "end_us": 1},
    "query": "person", "plan": {"intent": "alert", "classes": ["person"]},
    "question": "was anybody here?", "classes": ["person"], "kind": "zone", "mode": "home",
    "form": "mail", "file": "",
    "version": 1, "listen": "", "key": "", "timezone": "UTC", "machine": str(uuid.UUID(int=1)),
}  # fmt: skip
BY_TYPE = {"string": "1", "array": [], "object": {}, "integer": 1, "number": 1, "boolean": False}


@cache
def properties_of(model):
    return model.model_json_schema()["properties"]


def build_request(operation, camera, event, case):
    """A request with valid input about `camera`; other objects in it need not exist."""
    path = operation.path.replace(":text", "")
    ids = {"cameras": camera, "events": event, "cases": case["id"]}
    known = VALUES | {"id": ids.get(path.split("/")[2], str(uuid.uuid4()))}
    if operation.name.endswith("_output"):
        known["kind"] = "webhook"
    if operation.name == "list_event_incidents":
        known["events"] = known["event"]
    if operation.name in {"get_crop", "get_state_picture", "remove_state_example"}:
        known["at"] = SPAN["from"]
    fields = {field.alias or name: field for name, field in operation.takes.model_fields.items()}
    schema = {} if operation.accepts else properties_of(operation.takes)
    values = {
        name: known.get(name, BY_TYPE[schema.get(name, {}).get("type", "string")])
        for name, field in fields.items()
        if (field.is_required() and name != "body") or name == "question"
    }
    if EXPECTED[operation.name][1]:
        extra = {"camera": camera, "cameras": [camera], "wait": 0, "seconds": 1, "name": "door"}
        values |= {name: value for name, value in extra.items() if name in fields}
    url = path.format(**{name: values.pop(name) for name in re.findall(r"\{(\w+)", path)})
    if operation.method in ("GET", "DELETE") or operation.accepts:
        return {"url": url, "params": values}
    return {"url": url, "params": {}, "json": values}


def is_denied(answer, *hidden):
    """Forbidden, or the camera, event or case is said not to exist."""
    gone = answer.status_code == 404 and answer.json()["detail"]
    pattern = rf"(camera|event|case) '({'|'.join(hidden)})' does not exist"
    return answer.status_code in (401, 403) or bool(gone and re.match(pattern, gone))


async def keep(api, key):
    given = {"name": "case", "cameras": [key.camera], **SPAN}
    return ok(await api.admin(key.tenant).post("/v1/cases", json=given))


async def test_every_operation_allows_exactly_the_expected_roles(api):
    operations = list(api.application.catalogue)
    assert {each.name for each in operations} == EXPECTED.keys()
    clients = {name: await api.user(name, **permissions) for name, permissions in USERS.items()}
    for role in (Role.SERVICE, Role.SITE):
        made = await api.stores.fleet.tokens.create("default", role, actor="test", name="north")
        clients[role.value] = api.client()
        clients[role.value].headers["Authorization"] = f"Bearer {made.secret}"
    clients["nobody"] = api.client()
    events = {key: await api.see(key) for key in (GATE, YARD, VAULT)}
    cases = {key: await keep(api, key) for key in events}
    wrong, tried = [], 0
    for operation, who, key in itertools.product(operations, clients, events):
        gate, yard = EXPECTED[operation.name]
        if yard is None and key == YARD:
            continue
        request = build_request(operation, key.camera, events[key], cases[key])
        if key == VAULT:
            request["params"]["tenant"] = "other"
        answer = await clients[who].request(operation.method, **request)
        allowed = who in {GATE: gate, YARD: yard, VAULT: ()}[key]
        tried += 1
        if answer.status_code in (429, 500) or allowed == is_denied(
            answer, key.camera, events[key], cases[key]["id"]
        ):
            wrong.append((operation.name, who, key.camera, answer.status_code, answer.text[:200]))
        if answer.is_success and operation.name == "remove_case":
            cases[key] = await keep(api, key)
        if answer.is_success and operation.name == "remove_camera":
            await api.stores.fleet.restore_camera(*key, 1, actor="test")
    print(f"{len(operations)} operations, {len(clients)} callers, {tried} requests")
    assert not wrong, "\n".join(map(str, wrong))


async def test_lists_searches_and_answers_leave_other_cameras_out(api):
    admin = api.admin()
    for name in ("dog", "person at gate"):
        ok(await admin.post("/v1/searches", json={"name": name, "query": name}))
    after = await api.stores.events.latest_cursor("default")
    await api.see(GATE)
    await api.see(YARD, label="dog")
    await api.see(YARD, 1)
    await keep(api, YARD)
    ok(
        await admin.put(
            "/v1/layouts/all", json={"name": "All", "cameras": ["gate", "yard"], "shared": True}
        )
    )
    limited = await api.user("Ben", **USERS["gate operator"])
    without = await api.user("Cy", grants=[{"groups": ["Empty"]}])
    tool = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_events"}}
    lists = [
        "cameras",
        "events",
        f"events/poll?wait=0&after={after}",
        "alerts",
        "analysis",
        "layouts",
    ]
    for method, url, body in [
        *(("GET", f"/v1/{each}", None) for each in lists),
        ("POST", "/v1/search", {"query": "person", "facets": True}),
        ("POST", "/v1/ask", {"question": "was there a dog?"}),
        ("POST", "/v1/ask", {"question": "which cameras are offline?"}),
        ("POST", "/mcp", tool),
    ]:
        seen = [
            str(ok(await each.request(method, url, json=body)))
            for each in (admin, limited, without)
        ]
        assert ["yard" in text for text in seen] == [True, False, False], url
    for client in (limited, without):  # the answer repeats the word, as for any unknown one
        hidden, unknown = [
            str(ok(await client.post("/v1/search", json={"query": f"dog at {at}", "facets": True})))
            for at in ("yard", "nosuch")
        ]
        assert hidden == unknown.replace("nosuch", "yard")
        assert "yard" not in unknown
    assert [each["camera"] for each in ok(await limited.get("/v1/events"))["items"]] == ["gate"]
    assert ok(await limited.get("/v1/cases"))["items"] == []
    assert len(ok(await limited.get("/v1/alerts?limit=1"))["items"]) == 1
    assert (await limited.get("/metrics")).status_code == 403
    assert (await limited.post("/v1/cameras/yard/whep")).status_code == 404


async def test_masks_apply_to_the_cameras_that_a_user_only_watches(api):
    mixed, viewer = [await api.user(name, **USERS[name]) for name in ("mixed", "viewer")]
    for camera, sees_all in (("gate", True), ("yard", False)):
        mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
        ok(await api.admin().put(f"/v1/cameras/{camera}/rules/window", json=mask))
        url = f"/v1/cameras/{camera}/snapshot.jpg?at={SPAN['from']}"
        whole, masked, got = [
            (await each.get(url)).content for each in (api.admin(), viewer, mixed)
        ]
        assert whole != masked
        assert got == (whole if sees_all else masked)


async def test_wall_screen_gets_no_picture_of_the_past(api):
    screen = await api.user("Hall", **USERS["screen"])
    assert (await screen.get(f"/v1/cameras/gate/snapshot.jpg?at={SPAN['from']}")).status_code == 403


async def test_layouts_are_private_unless_an_operator_shares_them(api):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="viewer")
    layout = {"name": "Doors", "cameras": ["yard", "gate"]}
    ok(await ann.put("/v1/layouts/doors", json=layout))
    plan = b"\x89PNG\r\n\x1a\n" + bytes(1_500_000)
    ok(await ann.put("/v1/layouts/doors/plan", content=plan))
    assert (await ann.put("/v1/layouts/doors/plan", content=b"<svg/>")).status_code == 422
    assert ok(await ben.get("/v1/layouts"))["items"] == []
    assert (await ben.get("/v1/layouts/doors/plan")).status_code == 404
    assert (await ben.put("/v1/layouts/doors", json=layout)).status_code == 404
    assert (await ben.put("/v1/layouts/mine", json=layout | {"shared": True})).status_code == 403
    ok(await ann.put("/v1/layouts/doors", json=layout | {"shared": True}))
    assert ok(await ben.get("/v1/layouts"))["items"][0]["cameras"] == ["yard", "gate"]
    assert (await ben.get("/v1/layouts/doors/plan")).content == plan
    assert (await ben.delete("/v1/layouts/doors")).status_code == 403
