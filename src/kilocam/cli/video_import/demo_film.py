"""`kilocam demo FILE`: imports the film into the Kilocam that has just started, and shows it."""

import html
import os
import sys
import webbrowser
from pathlib import Path

import click

from kilocam.cli.api_client import ApiClient
from kilocam.cli.sign_in_line import admin_link, may_print_link
from kilocam.cli.video_import.plan import ImportPlan
from kilocam.cli.video_import.transfer import ImportTransfer
from kilocam.core import KilocamError, find_timezone
from kilocam.core.files import write_atomic
from kilocam.run.installation.installation import Installation

_BROWSER_VARIABLES = ("DISPLAY", "WAYLAND_DISPLAY", "BROWSER")
"""Without any of them, Python would start a text browser in Kilocam's terminal."""


class DemoFilm:
    """Reads the film at once, so that a wrong file or an unclear time show before the start."""

    def __init__(self, installation: Installation, path: Path, start: str | None) -> None:
        self._installation = installation
        self._plan = ImportPlan(find_timezone(installation.settings.site.timezone))
        self._plan.read(path, start=start)
        self._plan.use_file_dates()
        self._plan.ask_for_starts()
        click.echo("\n".join(self._plan.lines()))

    def show(self, url: str) -> None:
        """Import the film, and open its page; blocks."""
        pages = []
        try:
            client = ApiClient.from_options(url, None, self._installation.data.root)
            for result in ImportTransfer(client, self._plan).run():
                click.echo("\n".join(result.lines()))
                pages.append(result.page)
        except KilocamError as error:
            self._plan.problems.append(str(error))
        for problem in self._plan.problems:
            click.echo(f"kilocam: {problem}", err=True)
        if pages:
            self._open(url, pages[0])

    def _open(self, url: str, page: str) -> None:
        address = admin_link(self._installation, url) if may_print_link(sys.stdout) else f"{url}/"
        click.echo(f"your film and its summary: {address}{page}")
        if any(map(os.environ.get, _BROWSER_VARIABLES)):
            # As an argument of the browser, the link would be in the list of processes.
            link = html.escape(admin_link(self._installation, url) + page)
            file = self._installation.data.run.absolute() / "open-film.html"
            write_atomic(
                file, f'<meta http-equiv="refresh" content="0; url={link}">', durable=False
            )
            webbrowser.open(file.as_uri())
