"""The owner of a background task logs its failure, shows it in Health, and starts it again."""

import asyncio
from unittest.mock import Mock

import pytest

from kilocam.core import ConfigError
from kilocam.core.background import cancel_tasks, run_together
from kilocam.core.failures import LastingFailure, current_failures
from kilocam.core.tasks import (
    TASK_RESTARTED,
    TaskFailed,
    run_vital,
    supervise,
    supervise_all,
    supervised_thread,
)


@pytest.fixture(autouse=True)
def _forget_failures():
    yield
    for each in current_failures():
        if each.kind == TASK_RESTARTED:
            LastingFailure(each.kind, "machines", each.subject, tenant=each.tenant).clear()


def shown():
    return {each.subject: each.detail for each in current_failures() if each.kind == TASK_RESTARTED}


async def raise_key_error():
    raise KeyError("a secret")


async def fail_in_a_group():
    await run_together(raise_key_error(), asyncio.Event().wait())


async def await_cancelled_future():
    future = asyncio.get_running_loop().create_future()
    future.cancel()
    await future


async def finish():
    pass


def in_turn(*runs):
    return Mock(side_effect=(run() for run in runs))


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("fail", "cause"),
    [
        (raise_key_error, "KeyError"),
        (fail_in_a_group, "KeyError"),
        (await_cancelled_future, "RuntimeError"),
    ],
)
async def test_failed_task_is_logged_shown_and_started_again(fail, cause, caplog):
    on_restart = Mock()
    await supervise("sorting", in_turn(fail, finish), on_restart=on_restart)
    assert on_restart.call_count == 1
    assert shown() == {"sorting": f"{cause}; the log has the traceback"}
    [record] = caplog.records
    assert "sorting" in record.message
    assert record.exc_info


@pytest.mark.asyncio
async def test_endless_task_that_returns_has_failed_until_it_is_not_wanted():
    started_again = asyncio.Event()

    async def stay():
        started_again.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(supervise("sorting", in_turn(finish, stay), is_endless=True))
    await started_again.wait()
    assert "ended by itself" in shown()["sorting"]
    await cancel_tasks([task])
    assert task.cancelled()
    assert not shown()


@pytest.mark.asyncio
async def test_failure_of_a_clean_up_does_not_undo_a_cancel():
    started = asyncio.Event()

    async def work():
        started.set()
        try:
            await asyncio.Event().wait()
        finally:
            await raise_key_error()

    task = asyncio.create_task(supervise("sorting", work))
    await started.wait()
    await cancel_tasks([task])
    assert isinstance(task.exception(), KeyError)


@pytest.mark.asyncio
async def test_failure_of_one_task_disturbs_no_other():
    has_recovered, runs = asyncio.Event(), []

    async def recover():
        has_recovered.set()

    async def wait():
        runs.append("waiting")
        await has_recovered.wait()

    await supervise_all({"waiting": wait, "sorting": in_turn(raise_key_error, recover)})
    assert runs == ["waiting"]
    assert set(shown()) == {"sorting"}


@pytest.mark.asyncio
async def test_vital_task_is_named_once_and_ends_its_process():
    with pytest.raises(TaskFailed, match="sorting"):
        await run_vital("the process", lambda: run_vital("sorting", fail_in_a_group))
    assert set(shown()) == {"sorting"}


@pytest.mark.asyncio
async def test_vital_task_keeps_an_error_in_the_settings():
    async def refuse():
        raise ConfigError("the port is taken")

    with pytest.raises(ConfigError, match="port"):
        await run_vital("sorting", lambda: run_together(refuse()))
    assert shown() == {"sorting": "the port is taken"}


def test_failed_thread_is_shown_and_started_again():
    work = Mock(side_effect=[OSError("the disk is gone"), None])
    thread = supervised_thread("sorting", work, "sort")
    thread.start()
    thread.join()
    assert work.call_count == 2
    assert shown() == {"sorting": "the disk is gone"}
