"""Says which regions did not answer, so that missing events are not read as "nothing happened"."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.core.languages import translate, translate_count
from kilocam.events.ask.plan import Intent
from kilocam.events.ask.text_format import join_parts, join_words
from kilocam.events.ask.types import Reply, SummarySection

_WITHOUT_EVENTS = frozenset({Intent.ALERT, Intent.CAMERAS, Intent.COVERAGE})


def describe_silent_regions(regions: Sequence[str]) -> str:
    """A sentence that names them; empty if there is none."""
    if not regions:
        return ""
    return translate_count(
        len(regions),
        "Region {names} did not answer, so what happened there is unknown.",
        "Regions {names} did not answer, so what happened there is unknown.",
        names=join_words(regions),
    )


def add_silent_regions(reply: Reply, regions: Sequence[str]) -> Reply:
    """Name the regions in a reply. One that has found nothing becomes "I can't tell"."""
    if not (note := describe_silent_regions(regions)):
        return reply
    reply = replace(reply, coverage=join_parts(note, reply.coverage), missing_model="")
    needs_events = reply.plan is not None and reply.plan.intent not in _WITHOUT_EVENTS
    if needs_events and not (reply.citations or reply.pictures):
        advice = translate("Ask again later, or name other cameras.")
        text = join_parts(translate("I can't tell."), note, advice)
        return replace(reply, answer=text, refused=True, sections=())
    if not reply.sections:
        return replace(reply, answer=join_parts(reply.answer, note))
    gaps = join_parts(note, *(each.text for each in reply.sections if each.kind == "gaps"))
    others = (each for each in reply.sections if each.kind != "gaps")
    sections = (SummarySection(kind="gaps", text=gaps), *others)
    return replace(reply, answer="\n".join(each.text for each in sections), sections=sections)
