"""`kilocam token …` and `kilocam link`: API tokens, and sign-in links for the page."""

import click

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.options import client_options, tenant_option

ROLES = ["admin", "operator", "viewer", "service", "site"]


@click.group()
def token() -> None:
    """Manage the API tokens of a running server."""


@token.command(epilog="\b\nExample:\n  kilocam token create --role viewer --name shop-display")
@click.option("--role", type=click.Choice(ROLES), required=True, help="Permissions of the token.")
@click.option("--name", default="", help="Name of the program, or of the site.")
@click.option("--expires-in", help="Lifetime, such as 30d; default: it never expires.")
@click.option("--same-site", is_flag=True, help="Continue a removed or reinstalled site.")
@tenant_option
@client_options
def create(
    *,
    role: str,
    name: str,
    expires_in: str | None,
    same_site: bool,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Create a token and print it. It cannot be shown again."""
    body = {"role": role, "name": name, "expires_in": expires_in, "same_site": same_site}
    made = client.call("POST", "/v1/tokens", query={"tenant": tenant}, body=body)
    click.echo(made["token"])


@token.command(name="list", epilog="\b\nExample:\n  kilocam token list")
@tenant_option
@client_options
def list_(*, tenant: str | None, client: ApiClient) -> None:
    """List the tokens of a tenant with their ids, not the tokens themselves."""
    for item in client.pages("/v1/tokens", tenant=tenant):
        state = "revoked" if item["revoked"] else f"until {item['expires'] or 'revoked'}"
        state = "paused" if item.get("paused") else state
        click.echo(f"{item['id']}  {item['role']:9} {state:34} {one_line(item['name'])}")


@token.command(epilog="\b\nExample:\n  kilocam token revoke ID")
@click.argument("id")
@tenant_option
@client_options
def revoke(
    id: str,  # noqa: A002
    *,
    tenant: str | None,
    client: ApiClient,
) -> None:
    """Revoke the token ID. All servers refuse it after half a minute at most."""
    client.call("DELETE", f"/v1/tokens/{id}", query={"tenant": tenant})
    click.echo(f"token {id} is revoked")


@click.command(epilog="\b\nExample:\n  kilocam link")
@client_options
def link(*, client: ApiClient) -> None:
    """Print a link that signs a browser in, once. It needs a token with the role admin."""
    made = client.call("POST", "/v1/session/links")
    click.echo(client.address(made["link"]))
    click.echo(f"it works once, until {made['expires']}", err=True)
