"""Metrics of the filling of gaps from SD cards."""

from kilocam.cameras.onvif.service.card_filling import CardFilling
from kilocam.cameras.types.card_fills import CardReport, FillState
from kilocam.run.supervisor.role_process import RoleProcess


def show_card_metrics(child: RoleProcess, cards: CardFilling) -> None:
    """Register them."""
    finished = FillState.FILLED, FillState.PARTLY, FillState.FAILED
    metrics = child.metrics("card")
    metrics.watch_counters(
        "gaps",
        "Gaps for which a camera's card was asked, by result.",
        ("result",),
        lambda: [((state.value,), cards.count(state)) for state in finished],
    )
    metrics.watch_counter(
        "filled_seconds",
        "Footage that was filled from cameras' cards.",
        lambda: cards.count("filled_us") / 1e6,
    )
    metrics.watch_gauge(
        "gaps_waiting",
        "Gaps that wait to be filled from a camera's card.",
        lambda: sum(CardReport.of(each).waiting for each in list(cards.ledgers.values())),
    )
