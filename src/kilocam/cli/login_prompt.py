"""Asks for a camera's address and password; other users can read the arguments of commands."""

import sys
from collections.abc import Callable
from typing import Any

import click

from kilocam.core import ConfigError
from kilocam.core.files import NotUtf8, decode_text

user_option: Callable[[Any], Any] = click.option(
    "--user",
    default="",
    help="User of the camera. The command asks for the password, or reads it from standard input.",
)
brand_option: Callable[[Any], Any] = click.option(
    "--brand", default="", help="Brand of the camera at a host; only its ports and paths are tried."
)


def prompt_password(user: str) -> str:
    """The password of `user`, which may be empty at a terminal; empty without a user."""
    if user and sys.stdin.isatty():
        text = f"Password of {user}"
        return str(click.prompt(text, default="", show_default=False, hide_input=True, err=True))
    return prompt_url("-", "password") if user else ""


def prompt_url(given: str, what: str) -> str:
    """`given` itself; for `-` a hidden prompt, or the next line of standard input.

    Raises:
        ConfigError: standard input is empty or not UTF-8.
    """
    if given != "-":
        return given
    if sys.stdin.isatty():
        return str(click.prompt(f"{what} (is not shown)", hide_input=True, err=True)).strip()
    try:
        line = decode_text(sys.stdin.buffer.readline()).strip()
    except NotUtf8 as error:
        raise ConfigError(f"the {what} on standard input: {error}") from None
    if not line:
        raise ConfigError(f"standard input is empty; write the {what} there, on its own line")
    if not line.isprintable():  # the text itself may be secret
        raise ConfigError(f"the {what} on standard input has a control character: remove it")
    return line
