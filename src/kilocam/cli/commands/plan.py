"""`kilocam plan`: estimates the hardware of an installation."""

import json
from collections.abc import Callable
from typing import Any, override

import click

from kilocam.cli.options import default_option, json_option
from kilocam.cli.planning import quantities
from kilocam.cli.planning.quantities import Quantity
from kilocam.cli.planning.report import plan_json, plan_text
from kilocam.cli.planning.sizing import Hardware, make_plan
from kilocam.cli.planning.workload import Demand
from kilocam.core import ConfigError


class _ParsedType[Value](click.ParamType[Value]):
    name = "value"

    def __init__(self, parse: Callable[[str], Value]) -> None:
        self._parse = parse

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> Value:
        try:
            return self._parse(str(value))
        except ConfigError as error:
            self.fail(str(error), param, ctx)


def _option[Command: Callable[..., Any]](
    name: str, quantity: Quantity, default: str, text: str
) -> Callable[[Command], Command]:
    return default_option(name, _ParsedType(quantity.parse), default, text)


class _PlanCommand(click.Command):
    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Join a unit to its number if the shell has split them: `--bitrate 2 Mbit/s`."""
        joined: list[str] = []
        for word in args:
            follows_number = bool(joined) and joined[-1][-1:].isdigit()
            follows_width = bool(joined) and joined[-1].lower().endswith(" x")
            if (follows_number or follows_width) and not word.startswith("-"):
                joined[-1] += f" {word}"
            else:
                joined.append(word)
        return super().parse_args(ctx, joined)


@click.command(
    cls=_PlanCommand,
    epilog="\b\nExample:\n  kilocam plan --cameras 200 --bitrate 2M --days 30 --viewers 20",
)
@click.option(
    "--cameras",
    type=_ParsedType(quantities.CAMERAS.parse),
    required=True,
    help="Number of cameras.",
)
@_option("--bitrate", quantities.BIT_RATE, "2M", "Of one camera, such as 256k or 2.5 Mbit/s.")
@default_option(
    "--codec", _ParsedType(quantities.parse_codec), "h264", "Of the cameras: h264 or h265."
)
@click.option(
    "--size",
    type=_ParsedType(quantities.parse_picture_size),
    help="Of the pictures, such as 1920x1080, 1080p or 4MP. Default: usual for the bit rate.",
)
@click.option("--sub-stream", is_flag=True, help="Each camera has a sub stream, which is analysed.")
@_option("--days", quantities.DAYS, "7", "How long all footage is stored; also 36h or 2w.")
@_option("--viewers", quantities.VIEWERS, "4", "Videos shown at once; a wall of 16 counts as 16.")
@_option("--busy", quantities.PERCENT, "10%", "Cameras that show people or vehicles at any time.")
@_option("--playback", quantities.PERCENT, "10%", "Viewers who play stored footage.")
@click.option(
    "--local-days",
    type=_ParsedType(quantities.DAYS.parse),
    help="Plan with an object store, and only so many days on the disks.",
)
@_option("--cores", quantities.CORES, "16", "CPU cores of a machine, at most.")
@_option("--network", quantities.LINK, "10G", "Network link of a machine, at most.")
@_option("--disk-slots", quantities.SLOTS, "12", "Disks of a machine, at most.")
@_option("--disk-size", quantities.TERABYTES, "16TB", "Size of one disk.")
@_option("--database-size", quantities.TERABYTES, "2TB", "Data of one Postgres server, at most.")
@_option("--disk-price", quantities.PRICE, "20", "Price of one TB of disk.")
@_option("--store-price", quantities.PRICE, "7", "Price of one TB in an object store, a month.")
@json_option
def plan(
    *,
    as_json: bool,
    codec: str,
    size: tuple[int, int] | None,
    sub_stream: bool,
    local_days: float | None,
    **values: float,
) -> None:
    """Estimate machines, disks, network and the price of storage.

    The estimate comes from measured costs of cameras and viewers. It says what is derived,
    extrapolated or assumed.
    """
    demand = Demand(
        cameras=int(values["cameras"]),
        bits_per_s=values["bitrate"],
        codec=codec,
        size=size,
        sub_stream=sub_stream,
        days=values["days"],
        viewers=int(values["viewers"]),
        busy_percent=values["busy"],
        playback_percent=values["playback"],
        local_days=local_days,
    )
    hardware = Hardware(
        cores=int(values["cores"]),
        network_bits_per_s=values["network"],
        disk_slots=int(values["disk_slots"]),
        disk_tb=values["disk_size"],
        disk_price_per_tb=values["disk_price"],
        store_price_per_tb_month=values["store_price"],
        database_tb=values["database_size"],
    )
    made = make_plan(demand, hardware)
    if as_json:
        click.echo(json.dumps(plan_json(demand, hardware, made), indent=1))
    else:
        click.echo(plan_text(demand, hardware, made))
