"""The checks of `kilocam doctor` for shards and read replicas."""

from contextlib import suppress

from kilocam.cli.check_result import CheckResult
from kilocam.core.database import HOME, ControlDatabase, DatabaseError
from kilocam.core.database.shard_health import check_replica, shard_problem
from kilocam.core.units import format_size
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import running_supervisor


async def examine_shards(installation: Installation) -> list[CheckResult]:
    """One result for each shard, each replica and each tenant without a valid copy."""
    settings = installation.settings.database
    if not (settings.shard or settings.read_url or settings.max_bytes):
        return []
    if not installation.key_file.exists():  # asking for a secret would create it
        return [_result("shards", "", "not checked before the first start")]
    secrets, found = installation.database_secrets, []
    is_home_off = not settings.url and running_supervisor(installation.data.run) is None
    async with ControlDatabase(installation.shards, secrets, ()) as control:
        for state in await control.survey():
            problem, text = shard_problem(state), format_size(state.size_bytes)
            text += f", {'open' if state.is_open else 'closed'} for new tenants"
            if state.name == HOME and is_home_off:
                problem, text = "", "not checked: the embedded database runs only with Kilocam"
            problem = problem.removeprefix("database ").removeprefix(f"shard {state.name!r}")
            found.append(_result(f"shard {state.name}", problem.lstrip(": "), text))
        with suppress(DatabaseError):  # home has its line
            found += [_result("directory", e) for e in (await control.misplaced_tenants()).values()]
    for shard in (each for each in installation.shards if each.read_url):
        try:
            await check_replica(shard, secrets)
            problem = ""
        except DatabaseError as error:
            problem = str(error)
        found.append(_result(f"replica of {shard.name}", problem, "follows its primary"))
    return found


def _result(name: str, problem: str, text: str = "") -> CheckResult:
    cause, _, remedy = problem.rpartition(": ")
    return CheckResult(name=name, ok=not problem, text=cause or text, remedy=remedy)
