"""Raises the limit for open files."""

import resource

from kilocam.core import ConfigError


def raise_file_limit(wanted: int = 0) -> None:
    """Raise the limit as far as the system allows; each camera needs a file, and 1024 is common.

    Raises:
        ConfigError: the hard limit is below `wanted`.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft != hard:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if hard != resource.RLIM_INFINITY and hard < wanted:
        raise ConfigError(
            f"{wanted} open files are needed, the system allows {hard}; "
            f"raise the hard limit (ulimit -Hn {wanted}, or LimitNOFILE= of the service)"
        )
