"""Named users: their permissions, and the ways in which they sign in.

Owns: users, invitations, passwords, one-time codes, passkeys, OpenID Connect, users of an ingress.
Never does: serve HTTP; need the database to check a sign-in.
Start reading at: `user.py`, then `directory.py`.
"""

from kilocam.fleet.accounts.credentials import Credentials
from kilocam.fleet.accounts.directory import IngressVisitor, UserDirectory
from kilocam.fleet.accounts.oidc import OidcClient
from kilocam.fleet.accounts.oidc_errors import ProviderFailed
from kilocam.fleet.accounts.passkeys import Passkeys
from kilocam.fleet.accounts.passwords import hash_password, verify_password
from kilocam.fleet.accounts.user import Grant, RemovedUser, User, UserRole, user_id

__all__ = [
    "Credentials",
    "Grant",
    "IngressVisitor",
    "OidcClient",
    "Passkeys",
    "ProviderFailed",
    "RemovedUser",
    "User",
    "UserDirectory",
    "UserRole",
    "hash_password",
    "user_id",
    "verify_password",
]
