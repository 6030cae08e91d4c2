"""Runs `oidc-provider-mock`. Its version 0.4.8 needs these additions to work with Authlib 1.10."""

import runpy

from authlib.oauth2.rfc6749 import OAuth2Request, RefreshTokenGrant
from authlib.oidc.core import OpenIDCode

_extend_code_grant = OpenIDCode.__call__


def _extend_grant(extension, grant):
    """The mock also gives its refreshes an ID token with the extension for codes."""
    if isinstance(grant, RefreshTokenGrant):
        extension.server = grant.server
        grant.register_hook(extension.process_token, after=grant.create_token_response)
    else:
        _extend_code_grant(extension, grant)


if __name__ == "__main__":
    OpenIDCode.__call__ = _extend_grant
    OAuth2Request.data = property(lambda request: request.payload.data)
    OAuth2Request.redirect_uri = property(lambda request: request.payload.redirect_uri)
    runpy.run_module("oidc_provider_mock", run_name="__main__")
