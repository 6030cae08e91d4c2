"""Says which regions did not answer, so that missing events are not read as "nothing happened"."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.plan import Intent
from kilocam.ask.text_format import join_parts
from kilocam.ask.types import Reply, SummarySection
from kilocam.core.languages import translate
from kilocam.events.search.silent_regions import describe_silent_regions

_WITHOUT_EVENTS = frozenset({Intent.ALERT, Intent.CAMERAS, Intent.COVERAGE})


def add_silent_regions(
    reply: Reply, regions: Sequence[str], without_plates: Collection[str] = ()
) -> Reply:
    """Name some regions in a reply. One that has found nothing becomes "I can't tell"."""
    note = mark_doubt(Doubt.REGION, describe_silent_regions(regions, without_plates))
    reply = replace(reply, coverage=join_parts(note, reply.coverage), missing_model="")
    needs_events = reply.plan is not None and reply.plan.intent not in _WITHOUT_EVENTS
    has_matches = len(reply.citations) > len(reply.unknown_things)
    if needs_events and not (has_matches or reply.pictures):
        may_answer = any(each not in without_plates for each in regions)
        advice = translate("Ask again later, or name other cameras.") if may_answer else ""
        text = join_parts(translate("I can't tell."), note, advice)
        return replace(
            reply,
            answer=text,
            refused=True,
            sections=(),
            citations=(),
            unknown_things=(),
            headline="",
            doubt="",
            verdict="",
        )
    if not reply.sections:
        return replace(reply, answer=join_parts(reply.answer, note))
    gaps = join_parts(note, *(each.text for each in reply.sections if each.kind == "gaps"))
    others = (each for each in reply.sections if each.kind != "gaps")
    sections = (SummarySection(kind="gaps", text=gaps), *others)
    old, new = ("\n".join(each.text for each in parts) for parts in (reply.sections, sections))
    return replace(reply, answer=reply.answer.replace(old, new), sections=sections)
