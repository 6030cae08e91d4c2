"""The option `--user` of commands that connect to a camera, and the question for its password."""

import sys
from collections.abc import Callable
from typing import Any

import click

from kilocam.cli.url_prompt import prompt_url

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
