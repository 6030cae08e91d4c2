"""The `TenantHome` of an API's installation."""

from functools import partial

from kilocam.alerts.sending.tenant_home import TenantHome
from kilocam.fleet import Fleet
from kilocam.run.installation.archives import open_archive


def home_of(api, stream) -> TenantHome:
    installation, database = api.installation, api.stores.database
    return TenantHome(
        database,
        Fleet(database, installation.keyring),
        api.stores.audit_log,
        stream,
        language=installation.settings.site.language,
        open_archive=partial(open_archive, installation),
    )
