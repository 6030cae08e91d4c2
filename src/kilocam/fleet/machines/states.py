"""The state and the problems of each machine, as people read them."""

from collections import Counter
from collections.abc import Iterator
from typing import Literal

from pydantic import BaseModel, ConfigDict

from kilocam.core.failures import FailureReport
from kilocam.core.versions import is_too_old, version_key
from kilocam.fleet.machines.clock_offsets import clock_offsets
from kilocam.fleet.machines.records import PROTOCOL, MachineReport, PlacementPlan
from kilocam.fleet.machines.uncopied import UncopiedFootage, describe_loss
from kilocam.fleet.machines.view import MAX_OFFSET_US, MachinesView

StateName = Literal["running", "draining", "drained", "refused", "away"]


class MachineState(BaseModel):
    """One machine; `problems` has one line for each kind of problem."""

    model_config = ConfigDict(frozen=True)

    name: str
    state: StateName
    is_drained: bool = False
    roles: tuple[str, ...] = ()
    labels: tuple[str, ...] = ()
    address: str = ""
    version: str = ""
    recorders: int = 0
    cameras: int = 0
    recording: int = 0
    clock_offset_us: int = 0
    away_since_us: int | None = None
    uncopied: UncopiedFootage | None = None
    """The footage that only it has; None if that is unknown."""
    problems: dict[str, str] = {}
    failures: tuple[FailureReport, ...] = ()
    not_ready: tuple[str, ...] = ()
    cpu_share: float = 0.0


class MachineStates(BaseModel):
    """All machines, and the problems that concern all of them."""

    model_config = ConfigDict(frozen=True)

    machines: tuple[MachineState, ...] = ()
    problems: dict[str, str] = {}
    unplaced: int = 0
    moves: int = 0


def describe_machines(view: MachinesView, own_keys: str) -> MachineStates:
    """The states in `view`; `own_keys` count as the installation's until there is a plan."""
    plan = view.plan or PlacementPlan(keys=own_keys)
    owned, offsets = Counter(plan.owners.values()), clock_offsets(view)
    standing_in = Counter(name for names in plan.stand_ins.values() for name in names)
    newest = max((each.version for each in view.running().values()), key=version_key, default="")
    machines = []
    for name, report in sorted(view.reports.items()):
        is_away, is_drained = view.is_away(name), view.order(name) == "drain"
        cameras = owned[name] + standing_in[name]
        state: StateName = "running"
        if is_away or not view.fits(name, plan.keys):
            state = "away" if is_away else "refused"
        elif is_drained or report.is_stopping:
            left = report.uncopied
            is_copying = left is not None and left.is_being_copied and left.size > 0
            state = "draining" if cameras or is_copying else "drained"
        problems = (
            _away_problems(name, report)
            if is_away
            else dict(
                [
                    *_setup_problems(view, name, plan.keys, newest, offsets.get(name, 0)),
                    *_recording_problems(view, name, owned[name]),
                ]
            )
        )
        machines.append(
            MachineState(
                name=name,
                state=state,
                is_drained=is_drained,
                roles=report.roles,
                labels=report.labels,
                address=report.address,
                version=report.version,
                recorders=report.recorders,
                cameras=cameras,
                recording=min(
                    cameras, len(view.recorded_by(name))
                ),  # it follows a plan a moment later
                clock_offset_us=offsets.get(name, 0),
                problems=problems,
                away_since_us=view.stamps[name].at_us if is_away else None,
                uncopied=report.uncopied if report.recorders else UncopiedFootage(),
                failures=() if is_away else report.failures,
                not_ready=() if is_away or report.is_stopping else report.not_ready,
                cpu_share=0.0 if is_away else report.cpu_share,
            )
        )
    return MachineStates(
        machines=tuple(machines),
        problems=dict(_common_problems(view, plan)),
        unplaced=len(plan.unplaced),
        moves=plan.moves,
    )


def _away_problems(name: str, report: MachineReport) -> dict[str, str]:
    what = "was stopped" if report.has_stopped else "does not answer"
    loss = describe_loss(name, report.uncopied) if report.recorders else ""
    footage = f", so footage that only it has is away ({loss})" if loss else ""
    return {
        "away": f"machine {name} {what}{footage}: start or reconnect it, or run "
        f"`kilocam machine remove {name}` if it is gone for good"
    }


def _setup_problems(
    view: MachinesView, name: str, keys: str, newest: str, offset_us: int
) -> Iterator[tuple[str, str]]:
    report = view.reports[name]
    if report.keys != keys:
        yield (
            "keys",
            (
                f"machine {name} has another key file than the other machines, so it gets no "
                "cameras: copy keys.json from one of them, and restart it"
            ),
        )
    if is_too_old(report.version):
        yield (
            "version",
            (
                f"machine {name} runs Kilocam {report.version}, which is too old for this "
                f"installation, so it gets no cameras: upgrade it to {newest}"
            ),
        )
    elif report.protocol != PROTOCOL:
        yield (
            "version",
            (
                f"machine {name} runs Kilocam {report.version}, which cannot work with this "
                "version, so it gets no cameras: run the same version on all machines"
            ),
        )
    elif version_key(report.version) < version_key(newest):
        yield (
            "version",
            (f"machine {name} runs Kilocam {report.version}, others run {newest}: upgrade it"),
        )
    encrypting = sorted(other for other, each in view.reports.items() if each.encrypts)
    if encrypting and not report.encrypts and (report.recorders or "api" in report.roles):
        yield (
            "encryption",
            (
                f"machine {name} stores footage and clips without encryption, but {encrypting[0]} "
                "encrypts them: set storage.encrypt on all machines"
            ),
        )
    if rival := view.rival(name):
        yield (
            "name",
            (
                f"two machines have the name {name}, on {report.host} and on {rival.host}; the "
                "second one gets no cameras: start it with another --name"
            ),
        )
    if abs(offset_us) > MAX_OFFSET_US:
        side = "ahead of" if offset_us > 0 else "behind"
        corrected = "; the times of its footage are corrected" if report.recorders else ""
        yield (
            "clock",
            (
                f"the clock of machine {name} is {abs(offset_us) / 1e6:.0f} s {side} the others"
                f"{corrected}: set it with NTP"
            ),
        )


def _recording_problems(view: MachinesView, name: str, owned: int) -> Iterator[tuple[str, str]]:
    report = view.reports[name]
    if report.failure:
        yield (
            "failure",
            (
                f"machine {name} cannot record ({report.failure}), so others take its cameras: see "
                "its log"
            ),
        )
    elif report.gets_no_packets:
        yield (
            "packets",
            (
                f"machine {name} gets no packets from any camera, so others try them too: check "
                "its network and the cameras"
            ),
        )
    if unreachable := [other for other in report.unreachable if not view.is_away(other)]:
        servers = ", ".join(f"{other} at {view.reports[other].address}" for other in unreachable)
        yield (
            "network",
            (
                f"machine {name} cannot read the footage of {servers}: check the network and the "
                "firewall between them, and machine.listen"
            ),
        )
    if owned and view.plan is not None and name in view.plan.drained:
        yield (
            "drain",
            (
                f"machine {name} keeps {owned} cameras, because no other machine may record them: "
                "start one, with the same labels"
            ),
        )


def _common_problems(view: MachinesView, plan: PlacementPlan) -> Iterator[tuple[str, str]]:
    if not any("control" in report.roles for report in view.running().values()):
        yield (
            "control",
            (
                "no machine with the role control runs, so no camera can move: start one; "
                "recording continues"
            ),
        )
    if unsent := _unsent_outputs(view):
        yield (
            "outputs",
            (
                f"no machine sends these outputs: {', '.join(unsent)}; start one with the role "
                "streams and their [[stream]] in its settings"
            ),
        )
    if plan.unplaced:
        yield (
            "unplaced",
            (
                f"{len(plan.unplaced)} cameras, such as {plan.unplaced[0]}, have no machine that "
                "may record them: start a machine with the role recorder and their labels"
            ),
        )


def _unsent_outputs(view: MachinesView) -> list[str]:
    reports = view.running().values()
    sent = [each.outputs for each in reports if "streams" in each.roles]
    wanted = {name for each in reports for name in each.outputs}
    return sorted(wanted.difference(*sent))
