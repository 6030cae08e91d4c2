"""Answers an open question about pictures with the words of the vision model.

The words are only quoted: they change no plan, no verdict and no citation.
"""

from dataclasses import replace

from kilocam.ask.answers.actions import describe_facts, translate_caption
from kilocam.ask.answers.event_finder import EventFinder
from kilocam.ask.headline import Doubt, mark_doubt
from kilocam.ask.text_format import format_camera, format_clock, join_parts
from kilocam.ask.types import CurrentPicture, Reply, Step
from kilocam.ask.wording.event_text import quote
from kilocam.core.languages import (
    ENGLISH,
    current_language,
    translatable,
    translate,
    translate_count,
)
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.reports.story.sentences import split_description
from kilocam.events.types import Event
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    CameraMoment,
)

_PROBLEMS = {
    "missing": translatable("Without a vision model, I can't tell what the pictures show."),
    "blind": translatable(
        'The connected model takes no pictures; add one that does with "{command}".'
    ),
    "picture": translatable("It has no picture that is clear enough for the model."),
    "footage": translatable("The camera has no clear picture of that time."),
    "limit": translatable("The limits of a question allow no further picture."),
    "late": translatable("The model has not answered in time; ask again."),
    "failed": translatable("The model gave no usable answer."),
    "outdated": translatable('This copy of the model cannot write; renew it with "{command}".'),
    "region": translatable("The region of this camera did not answer, or needs an upgrade."),
}


async def look_at(
    finder: EventFinder, target: Event | CurrentPicture, question: str, limit_s: float
) -> ActionCaption:
    """Ask the vision model, within what is left of the question's pictures and tokens.

    An empty `question` asks what the object of an event is doing. The built-in model reads only
    English. Raises like the reads of `CallerData`.
    """
    finder.report_step(Step(action="model", result="asking the vision model about the pictures"))
    request = ActionRequest(
        limit_s=limit_s,
        language=current_language(),
        spent_tokens=finder.spent_tokens,
        sent_count=finder.sent_count,
        question=finder.aliases.hide(question) if finder.aliases else question,
    )
    shown = target if isinstance(target, Event) else CameraMoment(target.camera, target.at_us)
    caption = await finder.data.caption_action(shown, request)
    finder.spent_tokens += caption.spent_tokens
    finder.sent_count += caption.picture_count
    return caption


def describe_problem(caption: ActionCaption) -> str:
    """Why a caption tells nothing, as a sentence."""
    if caption.text:
        return translate("The model writes only English; ask in English for its sentence.")
    text = _PROBLEMS.get(caption.problem, _PROBLEMS["failed"])
    return translate(text, command=f"kilocam models add {VISION_MODEL}")


async def answer_open_question(
    finder: EventFinder,
    target: Event | CurrentPicture,
    question: str,
    limit_s: float,
    facts: str = "",
) -> Reply:
    """Quote the answer of `look_at`, or say why there is none; `facts` names the target."""
    caption = ActionCaption(problem="picture")
    if isinstance(target, Event) and target.description and not question:
        text = split_description(target.description)[1]
        caption = ActionCaption(text=text, language=ENGLISH, model=target.described_by)
    elif question or not isinstance(target, Event) or target.shows_object:
        caption = await look_at(finder, target, question, limit_s)
    reply = _describe_target(finder, target, caption, facts, is_action=not question)
    words = caption.text if question else translate_caption(caption.text, caption.language)
    if not (words := words.rstrip(".")):
        text = join_parts(reply.answer, mark_doubt(Doubt.READING, describe_problem(caption)))
        missing = VISION_MODEL if caption.problem in ("missing", "blind") else ""
        return replace(reply, answer=text, missing_model=missing)
    doubt = translate_count(
        caption.picture_count,
        "That is a model's reading of one picture, and may be wrong.",
        "That is a model's reading of {count} pictures, and may be wrong.",
    )
    doubt = (
        doubt
        if caption.picture_count
        else translate("That is a model's reading, and may be wrong.")
    )
    masks = translate("A mask hides a part of this camera's picture.") if caption.is_masked else ""
    reading = translate("According to {model}: {text}.", model=caption.model, text=quote(words))
    text = join_parts(reading, mark_doubt(Doubt.READING, doubt), masks, reply.answer)
    return replace(reply, answer=text, coverage=doubt, by=caption.model)


def _describe_target(
    finder: EventFinder,
    target: Event | CurrentPicture,
    caption: ActionCaption,
    facts: str,
    *,
    is_action: bool,
) -> Reply:
    if isinstance(target, Event):
        return Reply(
            answer=describe_facts(target, facts, is_action=is_action),
            citations=finder.data.cite([target]),
            coverage=translate("Only stored events were looked up."),
        )
    if caption.at_us and not facts:
        camera, time = format_camera(target.camera), format_clock(caption.at_us)
        facts = translate("The picture of {camera} at {time}.", camera=camera, time=time)
    shown = replace(target, at_us=caption.at_us or target.at_us)
    return Reply(
        answer=facts,
        coverage=translate("Nothing was checked."),
        pictures=() if caption.problem == "footage" else (shown,),
    )
