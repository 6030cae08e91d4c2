"""Stores the events of lasting changes in the scene: states of state boxes, and parcels."""

from collections.abc import Sequence

from kilocam.core import CameraKey, Window
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.types.geometry import covered_share
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import ContributionKind, add_contributions
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.rules.hits import LoadRules, apply_rules
from kilocam.events.transactions import locked_storage_transaction, storage_transaction

_SQL = load_event_queries()
_OWN_SQL = load_event_queries("kilocam.events.store", "lasting_events.sql")
_SHIFT_US = 950
"""These contributions are stored this much later than their time, so that nothing replaces them. A
window replaces the detections at its own start, and the second detector uses the next 900 µs."""
_SAME_PLACE = 0.5


async def put_lasting_contributions(
    transaction: Transaction,
    key: CameraKey,
    contributions: Sequence[Contribution],
    kind: ContributionKind = ContributionKind.STATE,
) -> None:
    """Add contributions under the camera's lock, replacing their events' ones of the same time."""
    await transaction.execute(_SQL["hold"], key.tenant, [key.partition])
    added = [(_window_of(key, each), each) for each in contributions]
    rows = [(*key, window.start_us, each.event_id) for window, each in added]
    await transaction.execute_many(_OWN_SQL["drop_contribution"], rows)
    await add_contributions(transaction, key.tenant, kind, added)


def _window_of(key: CameraKey, contribution: Contribution) -> Window:
    start_us, end_us = contribution.first_us + _SHIFT_US, contribution.last_us + _SHIFT_US + 1
    return Window(tenant=key.tenant, camera=key.camera, start_us=start_us, end_us=end_us)


class ParcelStore:
    """Parcels are stored as detections, so they get zones and can be dismissed."""

    def __init__(self, database: TenantDatabase, rules_of: LoadRules) -> None:
        self._database = database
        self._rules_of = rules_of

    async def add(self, key: CameraKey, parcel: Contribution, before_us: int) -> bool:
        """Store a delivered or taken parcel; False if an event since `before_us` has it already.

        Another analyst sees the same change in other pictures, so place and time are compared.
        Changes are judged in order, so any later event of that state and place counts.

        Raises:
            ResultRejected: it can never be stored.
            DatabaseError: the call can be repeated.
        """
        async with locked_storage_transaction(self._database, key) as transaction:
            at = (*key, parcel.state, before_us)
            rows = await transaction.fetch(_OWN_SQL["parcel_boxes"], *at)
            if any(covered_share(row["box"], parcel.best.box) >= _SAME_PLACE for row in rows):
                return False
            await put_lasting_contributions(transaction, key, [parcel], ContributionKind.DETECTION)
            window = _window_of(key, parcel)
            await apply_rules(transaction, self._rules_of, window, [parcel.event_id])
        return True

    async def replace(self, key: CameraKey, parcel: Contribution) -> None:
        """Store a parcel's event again, with another `person_event`. Raises the same as `add`."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            await put_lasting_contributions(transaction, key, [parcel], ContributionKind.DETECTION)

    async def find_reported_person(self, key: CameraKey, from_us: int, to_us: int) -> str:
        """The id of the camera's own detection of a person in a range, if any; raises as `add`."""
        async with storage_transaction(self._database, key.tenant) as transaction:
            found = await transaction.fetchval(_OWN_SQL["reported_person"], *key, from_us, to_us)
        return str(found or "")
