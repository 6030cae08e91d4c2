"""What a data directory holds, as its API tells it: the same before and after an upgrade."""

import hashlib
import io
from dataclasses import replace
from urllib.error import HTTPError
from urllib.parse import quote

import av

TENANTS = ("default", "second")
PASSWORD = "a password of the first day"
FILM_MINUTE = "2021-06-01T12:00"
SETTINGS_PATH = "/v1/installation/settings"


def describe(server, start, end):
    """All that was stored between two times, by tenant; only what no later release may change."""
    return {tenant: _tenant(server, f"tenant={tenant}", start, end) for tenant in TENANTS}


def describe_access(server, secrets):
    """Users and cases by tenant, and what the holders of passwords, tokens and links get."""
    return {tenant: _access(server, tenant, secrets[tenant]) for tenant in TENANTS}


def describe_additions(server):
    """The formats of 0.4.0: a partly erased import, plates with periods, and a condition."""
    plates = server.get("/v1/plate-lists/guests")
    (search,) = (each for each in server.items("/v1/searches") if each["name"] == "guests")
    span = f"from={FILM_MINUTE}:00Z&to={FILM_MINUTE}:59Z"
    return {
        "film": _camera(server, "film", "tenant=default", span),
        "plates": {
            kind: [[e["plate"], e["valid_from"], e["valid_until"]] for e in plates[kind]]
            for kind in ("entries", "inactive_entries")
        },
        "condition": {
            name: search["condition"][name] for name in ("classes", "with_classes", "min_seconds")
        },
    }


def describe_settings(server):
    """What the web UI has set, since 0.5.0. A secret shows only as being there."""
    values = {each["key"]: each["value"] for each in server.items(f"{SETTINGS_PATH}/forms")}
    return {key: values[key] for key in ("mail.user", "mail.secret", "mail.at")}


def _access(server, tenant, secrets):
    visitor, viewer = server.visitor(), replace(server, token=secrets["token"])
    sign_in = {"tenant": tenant, "name": "anna", "password": PASSWORD}
    shared = visitor.send("/v1/shared", {"link": secrets["link"]})
    closed = {"link": secrets["link_with_password"]}
    return {
        "users": [
            {name: user[name] for name in ("id", "name", "kind", "role", "enabled")}
            | {"grants": [[each["role"], each["cameras"]] for each in user["grants"]]}
            for user in server.items(f"/v1/users?tenant={tenant}")
        ],
        "signs in": server.visitor().send("/v1/session/password", sign_in)["signed_in"],
        "token sees": [each["id"] for each in viewer.items("/v1/cameras")],
        "cases": [
            _case(server, tenant, each) for each in server.items(f"/v1/cases?tenant={tenant}")
        ],
        "link shows": [
            _clip(visitor, f"/v1/shared/{shared['id']}/clips/{clip['id']}", clip)
            for clip in shared["clips"]
        ],
        "link with password shows": visitor.send("/v1/shared", closed | {"password": PASSWORD})[
            "name"
        ],
        "link without its password": _status(server.visitor(), "/v1/shared", closed),
    }


def _status(server, path, body):
    try:
        server.send(path, body)
    except HTTPError as error:
        return error.code
    return 200


def _case(server, tenant, case):
    return {
        "name": case["name"],
        "notes": [each["text"] for each in case["notes"]],
        "links": [each["name"] for each in case["links"]],
        "clips": [
            _clip(server, f"/v1/cases/{case['id']}/clips/{clip['id']}?tenant={tenant}", clip)
            for clip in case["clips"]
        ],
    }


def _clip(server, path, clip):
    assert hashlib.sha256(server.request(path)).hexdigest() == clip["sha256"]
    return [clip["camera"], clip["sha256"], _pictures(server, path)]


def _tenant(server, tenant, start, end):
    span = f"from={quote(start)}&to={quote(end)}"
    cameras = [each["id"] for each in server.items(f"/v1/cameras?{tenant}")]
    return {
        "cameras": {id_: _camera(server, id_, tenant, span) for id_ in sorted(cameras)},
        "events": [
            {name: event[name] for name in ("id", "camera", "class", "start", "end", "text")}
            for event in server.items(f"/v1/events?{tenant}&{span}&limit=100")
        ],
        "searches": [
            {name: each[name] for name in ("name", "query")}
            for each in server.items(f"/v1/searches?{tenant}")
        ],
        "alerts": [
            {"id": each["id"], "search": each["search"], "event": each["event"]["id"]}
            for each in server.get(f"/v1/alerts?{tenant}&after=0")["items"]
        ],
        "tokens": [
            {name: each[name] for name in ("id", "role", "name")}
            for each in server.items(f"/v1/tokens?{tenant}")
        ],
    }


def _camera(server, camera, tenant, span):
    where = f"/v1/cameras/{camera}"
    camera_settings = server.get(f"{where}?{tenant}")
    footage = server.get(f"{where}/footage?{tenant}&{span}")
    return {
        "settings": {name: camera_settings[name] for name in ("url", "keep", "weight", "declared")},
        "footage": [[each["start"], each["end"]] for each in footage["ranges"]],
        "pictures": _pictures(server, f"{where}/clip.mp4?{tenant}&{span}"),
        "rules": [_stored_rule(each) for each in server.items(f"{where}/rules?{tenant}")],
        "counts": server.get(f"{where}/counts?{tenant}&{span}")["items"],
    }


def _stored_rule(rule):
    """A rule without a title of its own shows its name as one."""
    return dict(each for each in rule.items() if each != ("title", rule["name"]))


def _pictures(server, path):
    """Number of a clip's pictures, and the size of those decoded: all key frames."""
    try:
        clip = server.request(path)
    except HTTPError as error:
        if error.code == 404:
            return None
        raise
    with av.open(io.BytesIO(clip)) as container:
        count = sum(bool(packet.size) for packet in container.demux(video=0))
    with av.open(io.BytesIO(clip)) as container:
        container.streams.video[0].codec_context.skip_frame = "NONKEY"
        sizes = {(each.width, each.height) for each in container.decode(video=0)}
    return [count, *sorted(sizes)[0], len(sizes)]
