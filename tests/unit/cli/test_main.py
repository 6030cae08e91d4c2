"""Checks that apply to all commands."""

import pytest
from click.testing import CliRunner

from kilocam import __version__
from kilocam.cli.main import cli


def test_version_is_printed() -> None:
    assert CliRunner().invoke(cli, ["--version"]).output == f"kilocam, version {__version__}\n"


@pytest.mark.parametrize(
    "arguments",
    [
        ["token", "create", "--role", "admin", "--expires-in", ""],
        ["token", "create", "--role", "admin", "--expires-in="],
        ["camera", "remove", "gate", "--server", ""],
        ["token", "list", "--token", ""],
        ["up", "--data", ""],
    ],
)
def test_empty_option_is_refused(arguments: list[str]) -> None:
    done = CliRunner().invoke(cli, arguments)
    assert done.exit_code == 2
    assert "empty" in done.output


def test_a_name_may_be_empty() -> None:
    done = CliRunner().invoke(
        cli, ["token", "create", "--role", "viewer", "--name", "", "--server", "ftp://h"]
    )
    assert "empty" not in done.output
