import asyncio

import pytest

from kilocam.analysis.retry import FAILED, Retry
from kilocam.events.kinds.analysis_results import ResultDeferred, ResultRejected

pytestmark = pytest.mark.asyncio


async def _return(value: str) -> str:
    return value


async def _raise(error: Exception) -> None:
    raise error


async def test_temporary_failures_are_counted_by_operation_and_logged_rarely(
    caplog: pytest.LogCaptureFixture,
) -> None:
    retry = Retry(1.0, longest_s=0.0)
    for _ in range(11):
        assert await retry.attempt("write", _raise(ConnectionError("away"))) is FAILED
    assert await retry.attempt("read", _return("it")) == "it"
    assert retry.retries == {"write": 11}
    assert len(caplog.records) == 2


async def test_success_resets_the_failure_count(
    caplog: pytest.LogCaptureFixture,
) -> None:
    retry = Retry(1.0, longest_s=0.0)
    for _ in range(2):
        await retry.attempt("write", _raise(ConnectionError("away")))
        await retry.attempt("write", _return("it"))
    assert len(caplog.records) == 2


async def test_timeout_is_logged_as_timeout(
    caplog: pytest.LogCaptureFixture,
) -> None:
    retry = Retry(0.001, longest_s=0.0)
    never = asyncio.Event().wait()
    assert await retry.attempt("write", never) is FAILED
    [message] = caplog.messages
    assert "write" in message
    assert "TimeoutError" in message


@pytest.mark.parametrize(
    "error", [ResultDeferred("later"), ResultRejected("never"), ValueError("a bug")]
)
async def test_permanent_errors_are_raised(error: Exception) -> None:
    retry = Retry(1.0, longest_s=0.0)
    with pytest.raises(type(error)):
        await retry.attempt("write", _raise(error))
    assert retry.retries == {}
