"""The administrator's token in `DATA/admin-token`, which commands on this machine use.

Machines of a shared installation derive one token from the key file. So each has the same, and a
machine that starts with an empty disk does not add a new one each time.
"""

import asyncio
import hmac
import logging
from contextlib import suppress

from kilocam.core.database import SYSTEM
from kilocam.core.files import write_atomic
from kilocam.fleet import FleetConflict, FleetError, KeyUse, Role, TokenStore
from kilocam.fleet.tokens import token_text
from kilocam.run.installation.installation import Installation

_RETRY_S = 2.0

_log = logging.getLogger(__name__)


async def create_first_token(installation: Installation, tokens: TokenStore) -> None:
    """Make sure that the token and its file exist; a revoked token is not made again."""

    async def create(given: tuple[str, str] | None = None) -> str:
        name = "administrator of the first start"
        made = await tokens.create(SYSTEM, Role.ADMIN, actor="control", name=name, given=given)
        return made.secret

    file, text = installation.data.admin_token, ""
    if installation.is_shared:
        derived = _derive(installation)
        if await tokens.describe(SYSTEM, derived[0]) is None:
            with suppress(FleetConflict):  # another machine was first
                await create(derived)
        text = await _shared_token(installation, tokens) or ""
    if not await asyncio.to_thread(file.exists):
        await asyncio.to_thread(write_atomic, file, (text or await create()) + "\n")


async def copy_first_token(installation: Installation, tokens: TokenStore) -> None:
    """Write the file on a machine without the role `control`, as soon as the token exists."""
    file = installation.data.admin_token
    while not await asyncio.to_thread(file.exists):
        try:
            if (text := await _shared_token(installation, tokens)) is not None:
                if text:
                    await asyncio.to_thread(write_atomic, file, text + "\n")
                return
        except FleetError:
            pass  # the database is away, or not prepared yet
        except OSError as error:
            _log.warning("%s: %s; commands on this machine need --token", file, error.strerror)
            return
        await asyncio.sleep(_RETRY_S)


async def _shared_token(installation: Installation, tokens: TokenStore) -> str | None:
    """The derived token; None if it does not exist yet, empty if it was revoked."""
    id_, secret = _derive(installation)
    if (token := await tokens.describe(SYSTEM, id_)) is None:
        return None
    return token_text(SYSTEM, id_, secret) if token.revoked_us is None else ""


def _derive(installation: Installation) -> tuple[str, str]:
    """Id and secret. Whoever has this key can sign in as the administrator anyway."""
    key = installation.keyring.newest(KeyUse.SESSION).secret
    id_, secret = (hmac.digest(key, part, "sha256").hex() for part in (b"token id", b"token"))
    return id_[:10], secret
