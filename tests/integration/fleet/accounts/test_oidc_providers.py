"""Sign-in at a provider that answers as Keycloak, Entra ID, Authentik and others do."""

import asyncio
import hashlib
import json
import logging
import threading
import time
from base64 import b64decode, urlsafe_b64encode
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from testlib.clock import FakeClock
from tests.fakes.whole_api import ok

from kilocam.core import DAY_US, HOUR_US, SystemClock, now_us
from kilocam.core.failures import current_failures
from kilocam.core.settings import OidcSettings
from kilocam.fleet import TokenStore, Unauthenticated
from kilocam.fleet.accounts.oidc_errors import ProviderFailed
from kilocam.fleet.accounts.oidc_provider import OidcProvider
from kilocam.run.supervisor.logging_setup import redact

pytestmark = pytest.mark.asyncio
SECRET = "the-secret-of-this-client-is-long-enough"
ROLES = {"realm_access": {"roles": ["it"]}}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.refreshed += [v for name, v in parse_qsl(form) if name == "refresh_token"]
        self.server.verifiers += [v for name, v in parse_qsl(form) if name == "code_verifier"]
        status, body = self.server.answers[self.path.rpartition("/")[2]]
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_POST(self):
        login = self.headers.get("Authorization", "").removeprefix("Basic ")
        self.server.logins.append(b64decode(login).decode())
        self.do_GET()


class Provider(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.key = ec.generate_private_key(ec.SECP256R1())
        names = ("authorization", "token", "userinfo", "end_session")
        configuration = {f"{each}_endpoint": f"{self.url}/{each}" for each in names}
        configuration |= {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}
        public = jwt.algorithms.ECAlgorithm.to_jwk(self.key.public_key(), as_dict=True)
        self.logins, self.refreshed, self.verifiers = [], [], []
        self.answers = {
            "openid-configuration": (200, configuration),
            "keys": (200, {"keys": [public]}),
        }

    def sign(self, claims, key=None):
        usual = {"iss": self.url, "sub": "ann", "aud": "kilocam", "exp": int(time.time()) + 600}
        usual["iat"] = int(time.time())
        algorithm = "HS256" if key == SECRET else "ES256"
        return jwt.encode(usual | claims, jwt.Key.load(key or self.key, algorithm), algorithm)

    async def sign_in(
        self, client, claims, *, access="opaque", key=None, query=None, refresh=None, **answers
    ):
        """The problem that the page is given."""
        self.asked = asked = query_of(await client.get("/v1/session/oidc"))
        self.id_token = self.sign({"nonce": asked["nonce"]} | claims, key)
        tokens = {"id_token": self.id_token, "access_token": access, "refresh_token": refresh}
        self.answers |= {"token": (200, tokens), "userinfo": (200, {"sub": "ann"})} | answers
        back = (query or {"code": "c"}) | {"state": asked["state"]}
        answer = await client.get("/v1/session/oidc/callback", params=back)
        assert sum(len(name + value) + 4 for name, value in answer.headers.raw) < 4000
        return unquote(answer.cookies.get("kilocam_problem", ""))


def query_of(redirect):
    return dict(parse_qsl(urlsplit(redirect.headers["location"]).query))


@pytest.fixture
def provider():
    with Provider() as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.shutdown()


@pytest.fixture
def claim():
    return "groups"


@pytest.fixture
def api_settings(provider, claim):
    oidc = {"issuer": provider.url, "client_secret": SECRET, "roles": {"it": "admin"}}
    return {"oidc": oidc | {"groups_claim": claim}}


@pytest.mark.parametrize("claim", ["realm_access.roles"])
async def test_nested_roles_come_from_either_token_or_userinfo(api, provider):
    ann, own = api.client(), ROLES | {"aud": "account", "azp": "kilocam"}
    assert await provider.sign_in(ann, ROLES) == ""
    assert await provider.sign_in(ann, {}, userinfo=(200, ROLES | {"sub": "ann"})) == ""
    assert await provider.sign_in(ann, {}, access=provider.sign(own)) == ""
    assert ok(await ann.get("/v1/session"))["role"] == "admin"
    for foreign in (
        provider.sign(own | {"azp": "shop"}),
        provider.sign(own | {"sub": "ben"}),
        provider.sign(own, ec.generate_private_key(ec.SECP256R1())),
    ):
        assert "sent no groups" in await provider.sign_in(ann, {}, access=foreign)


async def test_mistakes_are_explained_on_the_page_and_in_the_log(api, provider, caplog):
    ann, it = api.client(), {"groups": ["it"]}
    scope = {"error": "invalid_scope", "error_description": "no\ngroups"}
    expired = {"error": "invalid_client", "error_description": f"{SECRET} has expired"}
    for claims, options, words in (
        (it, {"query": scope}, '"invalid_scope: no groups": ask an administrator to correct'),
        (it, {"token": (401, expired)}, "*** has expired"),
        (it, {"token": (401, None)}, "oidc.client_secret"),
        (it, {"token": (200, {"access_token": "a"})}, "add openid"),
        (it, {"key": SECRET}, "signing key"),
        (it | {"aud": ["kilocam", "shop"], "azp": "shop"}, {}, "another client"),
        (it | {"aud": ["kilocam", "shop"]}, {}, "another client"),
        (it | {"aud": "shop"}, {}, "another client"),
        (it | {"nonce": "of another"}, {}, "another sign-in"),
        (it | {"iss": "https://other.test"}, {}, "not valid"),
        (it | {"exp": 1000}, {}, "expired"),
        (it, {"key": ec.generate_private_key(ec.SECP256R1())}, "not valid"),
        (it, {"token": (200, {"padding": "x" * (1 << 20)})}, "too long"),
        ({"groups": ["/it", "警備" * 500]}, {}, "'/it'"),
        ({"roles": ["it"]}, {}, "'groups' is missing among"),
    ):
        caplog.clear()
        assert words in await provider.sign_in(ann, claims, **options)
        assert words in redact(caplog.text)
        assert (await ann.get("/v1/session")).status_code == 401
    assert await provider.sign_in(ann, it | {"aud": ["kilocam", "shop"], "azp": "kilocam"}) == ""
    assert await provider.sign_in(ann, it | {"amr": "pwd", "auth_time": "today"}) == ""
    many = [f"group-{number:030}" for number in range(1500)]
    assert await provider.sign_in(ann, {"groups": ["it", *many]}) == ""

    left_out = {"_claim_names": {"groups": "src1"}}
    assert "too many" in await provider.sign_in(api.client(), left_out, userinfo=(401, {}))
    assert ok(await ann.get("/v1/session"))["role"] == "admin"
    assert "sent no groups" in await provider.sign_in(api.client(), {})
    assert ok(await ann.get("/v1/cameras"))["items"] == []


@pytest.mark.parametrize(
    ("secret", "error", "sent"),
    [
        ("a+b", "unauthorized_client", ["a%2Bb", "a+b"]),
        ("a+b", "invalid_grant", ["a%2Bb"]),
        ("ab", "invalid_client", ["ab"]),
    ],
)
async def test_refused_secret_is_sent_again_without_encoding(provider, secret, error, sent):
    provider.answers["token"] = (403, {"error": error})
    found = await OidcProvider.discover(OidcSettings(issuer=provider.url, client_secret=secret))
    with pytest.raises(ProviderFailed, match=error):
        await found.redeem(code="c")
    assert provider.logins == [f"kilocam:{each}" for each in sent]


async def test_code_is_redeemed_with_the_verifier_of_its_challenge(api, provider, caplog):
    caplog.set_level(logging.DEBUG)
    await provider.sign_in(api.client(), {"groups": ["it"]})
    (verifier,) = provider.verifiers
    challenge = urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=")
    assert provider.asked["code_challenge"] == challenge.decode()
    assert provider.asked["code_challenge_method"] == "S256"
    assert verifier not in str(provider.asked) + caplog.text


async def test_sign_out_sends_the_id_token_or_asks_for_no_way_back(api, provider):
    ann = api.client()
    await provider.sign_in(ann, {"groups": ["it"], "padding": "x" * 1600})
    asked = query_of(await ann.get("/v1/session/oidc/end"))
    assert asked["id_token_hint"] == provider.id_token
    assert asked["post_logout_redirect_uri"] == "http://kilocam.test/"
    assert query_of(await ann.get("/v1/session/oidc/end")) == {"client_id": "kilocam"}
    await provider.sign_in(ann, {"groups": ["it"]})
    assert await provider.sign_in(ann, {"groups": ["it"], "padding": "x" * 5000}) == ""
    assert query_of(await ann.get("/v1/session/oidc/end")) == {"client_id": "kilocam"}


class Checks:
    """Checks of Ann, who has signed in; each is ten minutes after the last."""

    def __init__(self, api, provider):
        self.api, self.provider, self.clock = api, provider, FakeClock(now_us())
        self.checker = replace(api.application.provider, clock=self.clock)

    @property
    def ann(self):
        (user,) = self.api.stores.users.users("default").values()
        return user

    @property
    def gets_messages(self):
        return self.api.stores.users.principal("default", self.ann.id) is not None

    async def run(self, status, body):
        self.provider.answers["token"] = status, body
        self.clock.advance(600_000_000)
        await asyncio.gather(self.checker.check(), replace(self.checker).check())

    async def renew(self, token="next", groups=("it",)):
        id_token = self.provider.sign({"groups": groups})
        await self.run(200, {"id_token": id_token, "access_token": "a", "refresh_token": token})


def paused_alerts():
    return [each.detail for each in current_failures() if each.kind == "alerts_paused"]


@pytest.mark.parametrize(
    "refusal", [{"error": "invalid_grant"}, {"error": "invalid_request"}, None]
)
async def test_refused_user_gets_no_messages_until_the_next_sign_in(api, provider, refusal):
    await provider.sign_in(api.client(), {"groups": ["it"], "name": "Ann"}, refresh="first")
    checks = Checks(api, provider)
    await checks.renew("second")
    assert checks.gets_messages
    await checks.run(400, refusal)
    assert provider.refreshed == ["first", "second"]
    assert not checks.gets_messages
    assert not ok(await api.admin().get("/v1/users"))["items"][0]["confirmed"]
    assert "Ann" in paused_alerts()[0]

    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh="third")
    await checks.renew()
    assert (checks.gets_messages, paused_alerts()) == (True, [])


async def test_outage_of_the_provider_changes_nobody_and_hides_the_token(api, provider):
    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh="the-token")
    checks = Checks(api, provider)
    before = checks.ann
    for answer in (
        (503, None),
        (403, None),
        (401, {"error": "invalid_client"}),
        (400, {"error": "temporarily_unavailable", "error_description": "with the-token"}),
    ):
        provider.answers["token"] = answer
        checks.clock.advance(600_000_000)
        with pytest.raises(ProviderFailed) as failure:
            await checks.checker.check()
        assert "the-token" not in str(failure.value)
    assert checks.ann == before
    checks.clock.advance(8 * DAY_US)
    assert not checks.ann.is_confirmed(checks.clock.wall_us())
    await checks.renew()
    assert checks.ann.is_confirmed(checks.clock.wall_us())


@pytest.mark.parametrize("token", [None, "not for this client"])
async def test_sign_in_counts_for_one_session_if_the_provider_cannot_be_asked(api, provider, token):
    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh=token)
    checks = Checks(api, provider)
    await checks.run(400, {"error": "unauthorized_client"})
    assert checks.gets_messages
    assert not checks.ann.is_confirmed(now_us() + 12 * HOUR_US + 1)


async def test_groups_of_the_id_token_stay_if_a_refresh_has_none(api, provider):
    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh="first")
    checks = Checks(api, provider)
    before = checks.ann
    checks.clock.advance(DAY_US)
    await checks.run(200, {"access_token": "a"})
    assert checks.ann == before
    await checks.renew(groups=["cooks"])
    assert (checks.gets_messages, provider.refreshed) == (False, ["first", "first"])


async def test_token_is_not_sent_to_another_provider(api, provider):
    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh="first")
    checks = Checks(api, provider)
    tokens = replace(checks.checker.tokens, issuer="https://other.test")
    await replace(checks.checker, tokens=tokens).check()
    assert (provider.refreshed, await tokens.list()) == ([], [])
    assert not checks.ann.is_confirmed(now_us() + DAY_US)


async def test_user_from_before_the_checks_gets_a_week(api, provider):
    await provider.sign_in(api.client(), {"groups": ["it"]})
    checks = Checks(api, provider)
    await api.stores.users.change(
        "default", checks.ann.id, lambda user: user.replace(confirmed_until_us=None)
    )
    await checks.checker.check()
    assert [checks.ann.is_confirmed(now_us() + days * DAY_US) for days in (6, 8)] == [True, False]


async def test_offline_access_is_asked_for_unless_the_provider_refuses_it(api, provider):
    ann = api.client()
    provider.answers["openid-configuration"][1]["scopes_supported"] = ["openid", "offline_access"]
    asked = query_of(await ann.get("/v1/session/oidc"))
    assert asked["scope"].endswith(" offline_access")
    for is_first in (True, False):
        back = {"error": "invalid_scope", "state": asked["state"]}
        answer = await ann.get("/v1/session/oidc/callback", params=back)
        asked = query_of(answer)
        assert asked.get("scope") == ("openid profile email" if is_first else None)


async def make_token(api, maker):
    """A client with a new token of an administrator."""
    made = ok(await maker.post("/v1/tokens", json={"role": "admin"}))
    client = api.client()
    client.headers["Authorization"] = f"Bearer {made['token']}"
    return client, made


@pytest.mark.parametrize("change", ["refused", "without role", "demoted", "unconfirmed"])
async def test_tokens_and_invitations_pause_with_their_maker(api, provider, change):
    ann, browser, users = api.client(), api.client(), api.stores.users
    await provider.sign_in(ann, {"groups": ["it"], "name": "Ann"}, refresh="first")
    checks = Checks(api, provider)
    ann_id = checks.ann.id
    own, made = await make_token(api, ann)
    second, _ = await make_token(api, own)
    foreign, _ = await make_token(api, api.admin())
    ok(await browser.post("/v1/session", json={"token": made["token"]}))
    invitation = ok(await own.post("/v1/users", json={"name": "Eve", "role": "admin"}))
    invited = {"invitation": invitation["link"].rpartition("/")[2]}
    other_process = TokenStore(api.stores.database, SystemClock())

    async def statuses():
        return [(await e.get("/v1/cameras")).status_code for e in (own, second, browser, foreign)]

    assert await statuses() == [200] * 4
    if change == "refused":
        await checks.run(400, {"error": "invalid_grant"})
        assert "Ann" in paused_alerts()[0]
    elif change == "without role":
        await checks.renew(groups=["guests"])
    else:
        fields = {"role": "viewer"} if change == "demoted" else {"confirmed_until_us": now_us()}
        await users.change("default", ann_id, lambda user: user.replace(**fields))
    assert await statuses() == [401, 401, 401, 200]
    assert (await api.client().post("/v1/session", json={"token": made["token"]})).is_error
    assert (await api.client().post("/v1/session/invitation", json=invited)).status_code == 401
    with pytest.raises(Unauthenticated, match="sign in again"):
        await other_process.find_token(made["token"])
    assert await other_process.find_working("default", made["id"]) is None
    listed = ok(await foreign.get("/v1/tokens"))["items"]
    assert sorted(each["paused"] for each in listed) == [False, True, True]

    await provider.sign_in(api.client(), {"groups": ["it"]}, refresh="again")
    assert await statuses() == [200] * 4
    assert await other_process.find_token(made["token"])
    ok(await api.client().post("/v1/session/invitation", json=invited))
