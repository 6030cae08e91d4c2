"""`kilocam doctor`: checks this machine."""

from pathlib import Path

import click

from kilocam.cli.doctor import run_checks
from kilocam.cli.options import config_option, data_option
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import Installation


@click.command(epilog="\b\nExample:\n  kilocam doctor --config kilocam.toml")
@config_option()
@data_option()
@click.option(
    "--http", help="HOST:PORT to check; default: that of the running server, or http.listen."
)
@click.pass_context
def doctor(context: click.Context, *, config: Path | None, data: Path, http: str | None) -> None:
    """Check this machine, the models and the language model.

    The command says how to fix each problem. It ends with status 1 if there is one.
    """
    wrong = 0
    for finding in run_checks(Installation.load(data, load_settings(config)), http):
        click.echo(f"{'ok ' if finding.ok else 'BAD'} {finding.name}: {finding.text}")
        if not finding.ok:
            wrong += 1
            click.echo(f"    {finding.remedy}")
    if wrong:
        context.exit(1)
