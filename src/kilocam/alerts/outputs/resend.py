"""The operation that sends the dead letters of an output again, oldest first."""

from collections.abc import Awaitable, Callable

from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.interfaces import BEGINNING, OutgoingEvent, Output
from kilocam.core.database import Row
from kilocam.core.database.named_queries import load_queries
from kilocam.core.operations import Finished, NextStep, OperationRun, OperationStore
from kilocam.events.plates.disclosure import LoadPlates

RESEND_KIND = "resend_dead_letters"
REFUSING_KINDS = ("webhook", "kafka", "mqtt")
"""The kinds of output whose receivers can refuse a message, and so make dead letters. They also
allow a second sender beside the running one."""
_SQL = load_queries("kilocam.alerts.outputs")
_STEP_LETTERS = 50
_TURN_S = 2.0


async def resend_dead_letters(
    store: OperationStore,
    open_output: Callable[[str, str], Awaitable[Output]],
    plates: LoadPlates,
    apply_masks: Callable[[str, str, OutgoingEvent], Awaitable[OutgoingEvent | None]],
    run: OperationRun,
) -> NextStep | Finished:
    """Send the next batch of an output's dead letters, as one step of the operation.

    `open_output` and `apply_masks` take a tenant and the name of a cursor.

    A letter that a mask hides by now is deleted without being sent, and counts as `hidden`.
    """
    if not run.checkpoint and any(
        each.is_open and each.title == run.record.title and each.created_us < run.record.created_us
        for each in await store.newest(run.tenant, kind=RESEND_KIND)
    ):
        return NextStep({}, delay_s=_TURN_S)  # both would send the same messages
    key = run.tenant, run.input["cursor"]
    counts = {name: run.checkpoint.get(name, 0) for name in ("delivered", "refused")}
    if hidden_count := run.checkpoint.get("hidden"):
        counts["hidden"] = hidden_count
    after = run.checkpoint.get("after", (0, ""))
    async with store.transaction(run.tenant) as transaction:
        letters = await transaction.fetch(
            _SQL["letters_after"], *key, *after, run.record.created_us, _STEP_LETTERS
        )
    if not letters:
        return Finished(counts)
    total = sum(counts.values()) + letters[0]["remaining"]
    has_plates = await plates(run.tenant) is not None
    async with await open_output(*key) as output:
        for letter in letters:
            message = await apply_masks(*key, _message(letter, has_plates=has_plates))
            try:
                if message:
                    await output.deliver([message], BEGINNING)
                result = "delivered" if message else "hidden"
            except OutputRefused:
                result = "refused"
            counts[result] = counts.get(result, 0) + 1
            checkpoint = {**counts, "after": [letter["at"], letter["place"]]}
            outcome = NextStep(checkpoint, sum(counts.values()) / total)
            async with run.transaction(outcome) as transaction:
                if result != "refused":
                    query = _SQL["letter_delivered"] if message else _SQL["letter_hidden"]
                    await transaction.execute(query, *key, letter["place"])
    return outcome


def _message(letter: Row, *, has_plates: bool) -> OutgoingEvent:
    """Rebuild the message of a dead letter, without its plate if plates are now switched off.

    Times and label stay empty, because these outputs read only tenant, camera and body.
    """
    body = letter["body"]
    if body.get("plate") and not has_plates:
        body = {**body, "plate": "", "known_plates": [], "plate_match": ""}
    return OutgoingEvent(
        tenant=letter["tenant"],
        id=letter["event"],
        camera=letter["camera"],
        body=body,
        cursor=letter["place"],
        label="",
        start_us=0,
        end_us=0,
        best_us=0,
        changed=0,
        withdrawn=False,
    )
