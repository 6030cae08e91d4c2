"""Named users: their permissions, and the ways in which they sign in.

Owns: users, invitations, passwords, one-time codes, passkeys, OpenID Connect.
Never does: serve HTTP; need the database to check a sign-in.
Start reading at: `user.py`, then `directory.py`.
"""

from kilocam.accounts.credentials import Credentials
from kilocam.accounts.directory import UserDirectory
from kilocam.accounts.oidc import OidcClient
from kilocam.accounts.oidc_provider import ProviderFailed
from kilocam.accounts.passkeys import Passkeys
from kilocam.accounts.passwords import hash_password, verify_password
from kilocam.accounts.user import Grant, User, UserRole, user_id

__all__ = [
    "Credentials",
    "Grant",
    "OidcClient",
    "Passkeys",
    "ProviderFailed",
    "User",
    "UserDirectory",
    "UserRole",
    "hash_password",
    "user_id",
    "verify_password",
]
