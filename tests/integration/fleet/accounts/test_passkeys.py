"""Passkeys, with an authenticator that keeps one passkey for each user handle, as real ones do."""

import hashlib
import json
import os

import cbor2
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from tests.fakes.whole_api import PASSWORD, ok
from webauthn.helpers import bytes_to_base64url as encode

from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
SITE = hashlib.sha256(b"kilocam.test").digest()


async def client_data(client, kind):
    challenge = ok(await client.get("/v1/session/options"))["challenge"]
    data = {"type": kind, "challenge": encode(challenge.encode()), "origin": "https://kilocam.test"}
    return challenge, json.dumps(data).encode()


def credential(id_, **response):
    encoded = {name: encode(value) for name, value in response.items()}
    return {"id": encode(id_), "rawId": encode(id_), "type": "public-key", "response": encoded}


async def add_passkey(client):
    id_, key = os.urandom(16), Ed25519PrivateKey.generate()
    challenge, data = await client_data(client, "webauthn.create")
    public = cbor2.dumps({1: 1, 3: -8, -1: 6, -2: key.public_key().public_bytes_raw()})
    attested = SITE + b"\x45" + bytes(20) + b"\0\x10" + id_ + public
    attestation = cbor2.dumps({"fmt": "none", "attStmt": {}, "authData": attested})
    made = credential(id_, clientDataJSON=data, attestationObject=attestation)
    given = {"name": "Phone", "challenge": challenge, "credential": made}
    ok(await client.post("/v1/account/passkeys", json=given | {"current_password": PASSWORD}))
    return id_, key


async def tenant_after_sign_in(api, handle, passkey):
    (id_, key), client = passkey, api.client()
    challenge, data = await client_data(client, "webauthn.get")
    flags = SITE + b"\x05" + bytes(4)
    answer = credential(
        id_,
        clientDataJSON=data,
        authenticatorData=flags,
        userHandle=handle.encode(),
        signature=key.sign(flags + hashlib.sha256(data).digest()),
    )
    await client.post("/v1/session/passkey", json={"challenge": challenge, "credential": answer})
    return (await client.get("/v1/session")).json().get("tenant")


async def user_handle(client):
    return ok(await client.post("/v1/account/passkey-handle"))["user_handle"]


async def test_one_name_in_two_tenants_has_two_handles_and_older_passkeys_work(api):
    first = await api.user("boss", role="viewer")
    second = await api.user("boss", "other", role="viewer")
    older = await add_passkey(first)
    assert await tenant_after_sign_in(api, "", older) is None
    kept = {await user_handle(each): await add_passkey(each) for each in (first, second)}
    assert [await tenant_after_sign_in(api, *each) for each in kept.items()] == ["default", "other"]
    assert list(kept) == [await user_handle(first), await user_handle(second)]
    assert await tenant_after_sign_in(api, user_id("boss"), older) == "default"
    assert await tenant_after_sign_in(api, await user_handle(second), older) is None
