"""Shows the problems that Health has in the running Kilocam."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict

from kilocam.cli.api_client import ApiClient, one_line
from kilocam.cli.check_result import CheckResult
from kilocam.core import KilocamError, format_time
from kilocam.core.data_dir import DataDir
from kilocam.core.problem_kinds import describe_problem
from kilocam.run.supervisor.status import read_failures, running_supervisor


def examine_health(data: DataDir) -> Iterator[CheckResult]:
    """Nothing if no Kilocam runs. Without its API, only the failures of this machine."""
    if running_supervisor(data.run) is None:
        return
    try:
        health = ApiClient.from_options(None, None, data.root).call("GET", "/v1/health")
    except KilocamError as error:
        for each in read_failures(data.run):
            yield _result({**asdict(each), "cause": "", "since": format_time(each.since_us)})
        text = f"only the failures of this machine are known: {error}"
        yield CheckResult(name="health", ok=True, text=text)
        return
    yield from map(_result, health["problems"])
    if unchecked := [each["name"] for each in health["areas"] if each["state"] == "unchecked"]:
        yield CheckResult(name="health", ok=True, text=f"not checked: {', '.join(unchecked)}")
    elif not health["problems"]:
        yield CheckResult(name="health", ok=True, text="all is well")


def _result(problem: Mapping[str, str]) -> CheckResult:
    words = describe_problem(problem["kind"], problem["cause"])
    parts = words.title, problem["camera"] or problem["subject"], problem["detail"]
    return CheckResult(
        name=problem["kind"].replace("_", " "),
        ok=False,
        text=one_line(": ".join(filter(None, parts))),
        remedy=f"{words.advice} It has lasted since {problem['since']}.".strip(),
    )
