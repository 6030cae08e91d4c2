"""Operations for tests that put a part of the API together themselves."""

from kilocam.api.app import PROBLEMS
from kilocam.api.problems import ProblemTranslator
from kilocam.core.operations import OperationStore, OperationWorker
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.fleet.accounts import UserDirectory


def long_calls(database, fleet, folder) -> LongCalls:
    """No worker runs in the background: `worker.finish` runs an operation."""
    store, errors = OperationStore(database), ProblemTranslator(PROBLEMS)
    worker = OperationWorker(store, describe=lambda error: errors.problem(error).body())
    users = UserDirectory(fleet, folder / "users.json")
    return LongCalls(store, worker, users.load_principal, fleet.tokens)
