"""Reads the sounds of a sentence: "was that glass?", "did the smoke alarm go off?"."""

import re
from dataclasses import replace

from kilocam.ask.grammar.clauses import QuestionContext
from kilocam.ask.grammar.conditions import Read
from kilocam.ask.grammar.merging import merge_parts
from kilocam.ask.grammar.recognition.stand_in import STAND_IN, read_with_stand_in
from kilocam.ask.grammar.refusals import NO_COMPARISON, refusal
from kilocam.ask.grammar.remainder import apply_remainder
from kilocam.ask.grammar.subjects import is_content
from kilocam.ask.plan import Intent, QuestionPlan
from kilocam.events.search.lexicon import kind_of
from kilocam.events.search.vocabulary import SOUND_WORDS

_BREAK = r"(?:break(?:s|ing|age)?|broken?|smash\w*|shatter\w*)"
_GLASS = r"(?:glass|window(?: ?pane)?s?|panes?)"
_NOISE = r"(?:noises?|sounds?)"
_NAMED = {
    "breaking glass": rf"{_GLASS} (?:(?:is|was|being|been|gets?|got) )*{_BREAK}"
                      rf"|{_BREAK} (?:(?:an?|the|my|of|some|any) )?{_GLASS}",
    "smoke alarm": r"smoke (?:alarm|detector)s?", "fire alarm": r"fire (?:alarm|bell)s?",
    "car alarm": r"(?:car|vehicle)(?:'s)? alarms?|alarm of (?:an?|the|my) car",
    "reversing beeps": r"(?:revers\w+|back-?up) (?:beep\w*|alarms?)",
    "alarm": r"(?:(?:burglar|house) )?alarms?|(?:(?<=that )|(?<=any )|(?<=the ))beeping",
    "baby crying": r"bab(?:y|ies) (?:(?:is|was|been|starts?) )?cr(?:y|ying|ies|ied)|crying baby",
    "crying": r"cr(?:y|ying|ies|ied)|sobbing",
    "doorbell": r"doorbells?|r[iau]ng(?:s|ing)? (?:the|my|our) bell",
    "bell": r"bells?", "barking": r"bark(?:s|ed|ing)?", "meowing": r"m(?:eow|iaow)\w*",
    "screaming": r"scream\w*|shriek\w*",
    "shouting": r"(?:shout|yell)(?:s|ed|ing)?|raised voices",
    "gunshot": r"gun ?shots?|gunfire|shots fired", "explosion": r"explosions?",
    "fireworks": r"fireworks?|firecrackers?", "siren": r"sirens?", "thunder": r"thunder",
    "horn": r"horns?|honk\w*|hoot(?:ed|ing)",
    "knocking": r"knock(?:s|ed|ing)?(?! (?:about|over|down))"
                r"|(?:bang|pound)(?:s|ed|ing)?(?= on (?:the|my|our) )",
    "slam": r"(?:doors? )?slam(?:s|med|ming)?(?: (?:an?|the) door)?",
    "bang": rf"bang(?:s|ing)?|thuds?|booms?|loud (?:crash|{_NOISE})|crashing {_NOISE}"
            r"|(?<=thing )loud",
    "footsteps": r"footsteps?", "music": r"music", "laughter": r"laugh(?:s|ed|ing|ter)?",
    "applause": r"applause|clapping",
    "skidding": r"skidding|t[yi]res? (?:screech|squeal)\w*|(?:screech|squeal)\w* t[yi]res?",
}  # fmt: skip
"""The words for each sound; an earlier entry takes its words from later ones."""
_IF_HEARD = {
    "breaking glass": r"glass", "breaking": _BREAK, "crash": r"crash\w*", "rain": r"rain\w*",
    "drilling": r"drill\w*", "sawing": r"sawing|chainsaws?", "gunshot": r"shots?|shooting",
    "helicopter noise": r"helicopters?", "motorcycle noise": r"motor(?:cycle|bike)s?",
    "train noise": r"trains?", "ringing": r"(?:tele)?phone|ringing", "barking": r"dogs?",
    "meowing": r"cats?", "baby crying": r"baby",
}  # fmt: skip
"""Without a word for hearing, these are things to see."""
_MAKERS = {
    "barking": r"dogs?|pupp(?:y|ies)", "meowing": r"cats?", "horn": r"(?:car|truck|vehicle)s?",
    "crying": r"child(?:ren)?|kids?",
}  # fmt: skip
_HEARING = rf"\b(?:hear(?:d|s|ing)?|listen\w*|{_NOISE}|sound(?:ed|ing)|audible)\b"
_FRAME = re.compile(
    rf"(?:\bthat )?{_HEARING}(?: (?:of|like))?|\bset off\b|\b(?:r[iau]ng(?:s|ing)?|beep(?:s|ed"
    r"|ing)?|blar\w+|loud(?:ly)?|playing|press(?:e[sd])?|activated|starts|wailing|chirping)\b"
)
_JUST_NOW = re.compile(r"^(?:what )?(?:was|is|were) (?:that(?: one)?|this|it|those)\b")
_ONLY_GLASS = re.compile(
    r"^(?:any )?glass\b(?! (?:on|door|wall|roof|table|bottle|jar)s?\b)"
    r"|^(?:was|is) (?:that(?: one)?|this|it) (?:a )?glass\b"
)
_NOT_HEARD = re.compile(
    r'"|\b(?:sa(?:id|ys?)|mention\w*|talk\w*|speak\w*|spoken?|signs?|carr\w+|hold\w*)\b'
    r"|^(?:is|are) .*\bbroken\b(?!.* or )|^what .*\bshout(?:ed)?\b"
)
_NO_PLACE = r"(?<!\bat )(?<!\b(?:at|on|in) the )(?<!camera )\b(?:{})(?![\w-]| (?:cam|room))"
_ANY_NAMED = rf"\b(?:{'|'.join(_NAMED.values())})"
_SEVERAL = re.compile(rf"{STAND_IN}(?:(?:,| or| and| an?| the| any| its| their| )+{STAND_IN})+")


def cut_sounds(text: str) -> tuple[tuple[str, ...], str]:
    """Return the sounds of a text in lower case, and the text with a stand-in for them."""
    names: list[str] = []
    is_heard = re.search(_HEARING, text) or _ONLY_GLASS.match(text)
    for name, pattern in _NAMED.items() if re.search(_ANY_NAMED, text) else ():
        text, count = re.subn(_NO_PLACE.format(pattern), STAND_IN, text)
        names += [name] if count else []
    for name, pattern in _IF_HEARD.items() if is_heard or names else ():
        listed = rf"(?:{pattern})(?=,| or )|(?:(?<= or )|(?<= or a ))(?:{pattern})(?! {STAND_IN})"
        if is_heard or name == "breaking glass":
            text, count = re.subn(_NO_PLACE.format(listed if names else pattern), STAND_IN, text)
            names += [name] if count and name not in names else []
    for name in _MAKERS.keys() & names:
        text = re.sub(rf"\b(?:{_MAKERS[name]})\b", " ", text, count=1)
    return tuple(names), " ".join(_SEVERAL.sub(STAND_IN, _FRAME.sub(" ", text)).split())


def read_sounds(text: str, context: QuestionContext, read: Read) -> QuestionPlan | None:
    """Return the plan of a sentence about sounds; None for other sentences."""
    names, rest = cut_sounds(text)
    if not names or _NOT_HEARD.search(text):
        return None
    rest = re.sub(r"^(?:can|could) you\b", "was there", rest)
    rest = re.sub(r"^when did (.+) (?:stop|end)\b", r"when was \1 last", rest)
    rest, is_recent = _JUST_NOW.subn("show" if rest.startswith("what") else "was there", rest)
    if (plan := read_with_stand_in(rest, context, read)) is None:
        return None
    if plan.versus and len(names) > 1:
        raise refusal(NO_COMPARISON)
    is_plain = SOUND_WORDS.intersection(re.findall("[a-z]+", text)) or "breaking glass" in names
    if plan.remainder and (not is_plain or any(map(kind_of, plan.remainder))):
        return None  # "shouted fire" is speech
    if is_recent and plan.from_us is None:
        before = context.previous
        if before and before.from_us and before.is_about_sounds:
            plan = merge_parts(merge_parts(plan, before), plan)
        else:
            plan = replace(plan, present=plan.intent is Intent.ANY)
    return plan.with_further(sounds=names)


def with_sound_words(plan: QuestionPlan) -> QuestionPlan:
    """A plan whose chips a user has changed may have a sound among its words."""
    names, rest = cut_sounds(" ".join(plan.remainder))
    has_more = any(is_content(each) for each in rest.split() if each != STAND_IN)
    if not names or has_more or plan.labels not in ((), ("sound",)):
        return plan
    versus = plan.versus and with_sound_words(plan.versus)
    return apply_remainder(replace(plan, versus=versus), ()).with_further(sounds=names)
