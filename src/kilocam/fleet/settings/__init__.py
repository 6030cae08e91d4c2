"""Settings that the administrator of the installation changes in the web UI."""
