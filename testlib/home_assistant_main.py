"""Starts Home Assistant; its own Python runs this file with the folder of its settings.

Unlike `hass`, it loads only the configured integrations: no web UI, discovery, analytics or cloud.
It writes an administrator's token into the file `token`.
"""

import asyncio
import sys
from datetime import timedelta
from pathlib import Path

from homeassistant import bootstrap, runner
from homeassistant.components.http import config
from homeassistant.components.network import util


async def main(folder: Path) -> int:
    bootstrap.DEFAULT_INTEGRATIONS.clear()
    bootstrap.DEFAULT_INTEGRATIONS_RECOVERY_MODE.clear()
    bootstrap.CRITICAL_INTEGRATIONS.clear()
    util.async_get_source_ip = lambda _: "127.0.0.1"  # it would look for a route to the internet
    config.AUTO_REVERT_DELAY = timedelta(days=1)  # nobody confirms our port in the web UI
    hass = await bootstrap.async_setup_hass(runner.RuntimeConfig(str(folder), skip_pip=True))
    assert not hass.config.recovery_mode
    user = await hass.auth.async_create_system_user("test", group_ids=["system-admin"])
    token = hass.auth.async_create_access_token(await hass.auth.async_create_refresh_token(user))
    await asyncio.to_thread((folder / "token").write_text, token)
    return await hass.async_run()


if __name__ == "__main__":
    sys.exit(asyncio.run(main(Path(sys.argv[1]))))
