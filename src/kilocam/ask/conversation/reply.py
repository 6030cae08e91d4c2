"""Makes the reply of a conversation: checked statements, or else the results as a table."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.ask.conversation.check import CheckedAnswer
from kilocam.ask.headline import split_sentences
from kilocam.ask.plan import Intent
from kilocam.ask.plan_result import MAX_CITATIONS
from kilocam.ask.public_plan import to_public
from kilocam.ask.public_results import ToolResult
from kilocam.ask.text_format import join_parts
from kilocam.ask.tools import Toolbox
from kilocam.ask.tools.evidence import Outcome
from kilocam.ask.types import Citation, Reply
from kilocam.core.languages import current_language, translate

_MAX_CITATIONS = 3 * MAX_CITATIONS


def make_reply(toolbox: Toolbox, checked: CheckedAnswer | None, model: str) -> Reply:
    """Return the reply; without a checked answer, there must be a result."""
    evidence, finder = toolbox.evidence, toolbox.finder
    statements = checked.statements if checked else ()
    handles = [handle for each in statements for handle in each.handles]
    handles += checked.denials if checked else toolbox.results
    used = dict.fromkeys(e for handle in handles for e in (handle, *evidence.facts[handle].results))
    outcomes = [each for handle, each in toolbox.outcomes.items() if handle in used]
    rows = [evidence.rows[each] for each in handles if each in evidence.rows]
    rows += (row for e in handles if e in toolbox.results for row in toolbox.results[e].footage)
    citations = tuple(
        Citation(**each.model_dump(exclude={"handle", "text"}))
        for each in [*dict.fromkeys(rows)][:_MAX_CITATIONS]
    )
    doubt = _find_doubt(outcomes)
    if statements:
        headline, details = statements[0].text, [each.text for each in statements[1:]]
    elif checked:
        is_blind = any(each.found and each.found.blind_text == doubt for each in outcomes)
        headline, doubt = (doubt, "") if doubt and is_blind else (translate("I can't tell."), doubt)
        details = []
    else:
        headline = translate("The model gave no answer that I could check. It has found this:")
        details = [each.text for each in outcomes]
    if reader := next((each.read_by for each in statements if each.read_by), ""):
        details.append(translate("What {model} saw in pictures may be wrong.", model=reader))
    reply = Reply(answer="", coverage=translate("Only stored events were looked up."))
    if found := next((each.found for each in outcomes if each.found), None):
        reply = finder.make_reply(found, "", ())
    proposals = [each for each in toolbox.outcomes.values() if each.proposal]
    ranked = [*sorted(outcomes, key=lambda each: each.found is not None), *proposals]
    plan = next((each.plan for each in ranked[::-1] if each.plan), None)
    if plan and plan.intent is not Intent.ALERT and citations:
        plan = replace(plan, cited=citations[0].event_id)
    return replace(
        reply,
        answer=join_parts(headline, *details, "" if doubt in details else doubt),
        headline=headline,
        doubt=doubt,
        citations=citations,
        refused=checked is None,
        by=model,
        plan=to_public(plan).model_copy(update={"language": current_language()}) if plan else None,
        condition=proposals[-1].proposal.condition
        if proposals and proposals[-1].proposal
        else None,
        language=current_language(),
        statements=tuple(statements),
        results=_with_earlier_events(toolbox, handles),
    )


def _find_doubt(outcomes: Sequence[Outcome]) -> str:
    """The weightiest limit of some results, in one sentence; that of an empty one comes first."""
    found = [e.found for e in sorted(outcomes, key=lambda e: not e.facts.is_empty) if e.found]
    notes = [split_sentences(note)[0].strip() for each in outcomes for note in each.notes]
    if any(each.is_partial for each in found):
        return notes[0]
    for each in found:
        if each.blind_text and not each.events:
            return each.blind_text
        if each.blind_text:
            return translate("Most of that time was not recorded or not analysed.")
    gaps = [split_sentences(each.missing_text)[0].strip() for each in found if each.missing_text]
    return next(iter([*notes, *gaps]), "")


def _with_earlier_events(toolbox: Toolbox, handles: Sequence[str]) -> tuple[ToolResult, ...]:
    """A statement may cite an event of the last answer, which no tool has listed."""
    evidence = toolbox.evidence
    earlier = [e for e in dict.fromkeys(handles) if e in evidence.rows]
    rows = tuple(evidence.rows[each] for each in earlier if not evidence.facts[each].results)
    text = translate("From the last answer.")
    extra = [ToolResult(handle="r0", tool="find", text=text, footage=rows)] if rows else []
    return *extra, *toolbox.results.values()
