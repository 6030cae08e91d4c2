"""Operations for tests that put a part of the API together themselves."""

from kilocam.api.app import PROBLEMS
from kilocam.api.long_calls import LongCalls
from kilocam.api.problems import ProblemTranslator
from kilocam.core.operations import OperationStore, OperationWorker
from kilocam.fleet.accounts import UserDirectory


def long_calls(database, fleet, folder) -> LongCalls:
    """No worker runs in the background: `worker.finish` runs an operation."""
    store, errors = OperationStore(database), ProblemTranslator(PROBLEMS)
    worker = OperationWorker(store, describe=lambda error: errors.problem(error).body())
    return LongCalls(store, worker, UserDirectory(fleet, folder / "users.json"), fleet.tokens)
