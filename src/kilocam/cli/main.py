"""The `kilocam` command: runs the subcommand, and prints errors as one line."""

import importlib
import keyword
import logging
import os
import sys
from itertools import pairwise
from pathlib import Path
from typing import override

import click

from kilocam import __version__
from kilocam.core import ConfigError, KilocamError
from kilocam.core.imports import import_program

COMMANDS = {
    "api": "kilocam.cli.commands.api",
    "ask": "kilocam.cli.commands.ask",
    "backup": "kilocam.cli.commands.backup",
    "bench": "kilocam.cli.commands.bench",
    "camera": "kilocam.cli.commands.camera",
    "demo": "kilocam.cli.commands.demo",
    "doctor": "kilocam.cli.commands.doctor",
    "export": "kilocam.cli.commands.footage",
    "import": "kilocam.cli.commands.import_footage",
    "keys": "kilocam.cli.commands.keys",
    "link": "kilocam.cli.commands.token",
    "machine": "kilocam.cli.commands.machine",
    "models": "kilocam.cli.commands.models",
    "move-database": "kilocam.cli.commands.move_database",
    "ping": "kilocam.cli.commands.ping",
    "plan": "kilocam.cli.commands.plan",
    "probe": "kilocam.cli.commands.probe",
    "reader": "kilocam.cli.commands.footage",
    "rekey": "kilocam.cli.commands.rekey",
    "restore": "kilocam.cli.commands.restore",
    "retention": "kilocam.cli.commands.retention",
    "search": "kilocam.cli.commands.search",
    "setup": "kilocam.cli.commands.setup",
    "shift": "kilocam.cli.commands.shift",
    "simulate": "kilocam.cli.commands.simulate",
    "tenant": "kilocam.cli.commands.tenant",
    "token": "kilocam.cli.commands.token",
    "up": "kilocam.cli.commands.up",
    "verify": "kilocam.cli.commands.footage",
}


_MAY_BE_EMPTY = frozenset({"--name", "--detect-url"})


def refuse_empty_options(arguments: list[str]) -> None:
    """Refuse `--data ""`: the shell variable for it is unset, and the default would be wrong.

    Raises:
        click.UsageError: names the option.
    """
    for option, value in pairwise([*arguments, "-"]):
        name, _, inline = option.partition("=")
        empty = not value or (name != option and not inline)
        if option.startswith("-") and empty and name not in _MAY_BE_EMPTY:
            raise click.UsageError(f"{name} is empty: is a shell variable unset?")


class _Commands(click.Group):
    """Imports the module of a command only when it runs, so that `kilocam --help` is fast."""

    @override
    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        refuse_empty_options(args)
        return super().resolve_command(ctx, args)

    @override
    def list_commands(self, ctx: click.Context) -> list[str]:
        return sorted(COMMANDS)

    @override
    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        module = COMMANDS.get(cmd_name)
        if module is None:
            return None
        function = f"{cmd_name}_" if keyword.iskeyword(cmd_name) else cmd_name.replace("-", "_")
        command = getattr(importlib.import_module(module), function)
        if not isinstance(command, click.Command):
            raise TypeError(f"{module}.{cmd_name} is not a command")
        return command


@click.group(cls=_Commands, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(__version__, prog_name="kilocam")
@click.option("--debug", is_flag=True, expose_value=False, help="Show tracebacks.")
def cli() -> None:
    """Kilocam records and analyses camera fleets."""


def main() -> None:
    """Run the command line; exit status 0 done, 1 failed, 2 wrong use."""
    try:
        if module := COMMANDS.get(next(iter(sys.argv[1:]), "")):
            import_program(module)
        if built_in := os.environ.get("KILOCAM_BUILT_IN_CACHE"):
            from kilocam.analysis.model_catalogue.built_in import use_built_in_cache

            use_built_in_cache(Path(built_in))
        cli(prog_name="kilocam")
    except KilocamError as error:
        if "--debug" in sys.argv:
            raise
        from kilocam.run.supervisor.logging_setup import output_line

        text = f"kilocam: {error}"
        click.echo(output_line(text, logging.ERROR) if sys.argv[1:2] == ["up"] else text, err=True)
        sys.exit(2 if isinstance(error, ConfigError) else 1)
    except KeyboardInterrupt:
        sys.exit(130)
