"""Wires sign-in, users, their accounts and the audit log."""

from collections.abc import Sequence

from kilocam.alerts.notifications import NotificationService
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.accounts.account import AccountEndpoints
from kilocam.api.endpoints.accounts.users import UserEndpoints
from kilocam.api.endpoints.audit import AuditEndpoints
from kilocam.api.routes.user_sign_in import UserSignInRoutes
from kilocam.events.cases.store import CaseStore
from kilocam.fleet import AddressCipher
from kilocam.fleet.access.rate_limit import GuessLimit
from kilocam.fleet.accounts import Credentials, OidcClient, Passkeys
from kilocam.fleet.accounts.access_revoker import AccessRevoker
from kilocam.fleet.accounts.oidc_checks import ProviderChecker
from kilocam.fleet.accounts.refresh_tokens import RefreshTokens
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.roles.api.wiring import ApiWiring


def account_endpoints(
    stores: ApiStores,
    sign_in: UserSignInRoutes,
    notifications: NotificationService,
    cases: CaseStore,
) -> Sequence[EndpointSet]:
    """The endpoints on all users, on the audit log, and on the caller's own account."""
    users, credentials = stores.users, sign_in.credentials
    revoker = AccessRevoker(users, stores.fleet.tokens, stores.sessions)
    return (
        UserEndpoints(users, credentials, notifications.inbox, cases, notifications.rules, revoker),
        AuditEndpoints(stores.audit_log, users, stores.fleet.documents),
        AccountEndpoints(users, credentials, sign_in.passkeys, sign_in.guesses),
    )


def user_sign_in(wiring: ApiWiring) -> UserSignInRoutes:
    """Its credentials and its limit of guesses also serve the endpoints on accounts."""
    installation = wiring.installation
    users, sessions, oidc = wiring.stores.users, wiring.stores.sessions, installation.settings.oidc
    return UserSignInRoutes(
        users=users,
        credentials=Credentials(users, sessions, AddressCipher(installation.keyring)),
        passkeys=Passkeys(users, sessions),
        oidc=OidcClient(oidc, users, sessions, _refresh_tokens(wiring)) if oidc.issuer else None,
        sessions=sessions,
        identity=wiring.services.identity,
        guesses=GuessLimit(peers=wiring.server.peers),
        public_url=installation.settings.http.public_url,
    )


def provider_checker(wiring: ApiWiring, rules: StoredRules) -> ProviderChecker:
    """It also runs without a provider, whose former users must not stay confirmed."""

    async def list_receivers(tenant: str) -> set[str]:
        return {each.condition.user for each in (await rules.load(tenant)).all}

    return ProviderChecker(
        settings=wiring.installation.settings.oidc,
        directory=wiring.stores.users,
        tokens=_refresh_tokens(wiring),
        list_receivers=list_receivers,
    )


def _refresh_tokens(wiring: ApiWiring) -> RefreshTokens:
    oidc, cipher = wiring.installation.settings.oidc, AddressCipher(wiring.installation.keyring)
    return RefreshTokens(oidc.tenant, oidc.issuer, wiring.stores.fleet.documents, cipher)
