"""Reads requests for alerts: "tell me when a worker has no helmet at the dock after 10 pm"."""

import re
from dataclasses import replace

from kilocam.alerts.condition import ANY_PLATE
from kilocam.alerts.request_words import alert_condition, asks_for_alert
from kilocam.ask.grammar.absences import add_absence, without_negation
from kilocam.ask.grammar.clauses import Clause, QuestionContext, read_clause
from kilocam.ask.grammar.drawn_rules import add_rules, find_rule_mention
from kilocam.ask.grammar.follow_ups import previous_plan, read_fragment, remove_marker
from kilocam.ask.grammar.idioms import compile_replacements, remove_politeness, replace_all
from kilocam.ask.grammar.intents import named_intent, read_things
from kilocam.ask.grammar.merging import merge_parts, merge_subject
from kilocam.ask.grammar.places import unknown_camera_error
from kilocam.ask.grammar.quantities import read_quantities
from kilocam.ask.grammar.recognition.sentences import read_recognised
from kilocam.ask.grammar.refusals import NO_LIST, NO_SEQUENCE, ONE_AT_A_TIME, refusal
from kilocam.ask.grammar.remainder import QUOTED, apply_remainder
from kilocam.ask.plan import FOOTAGE_INTENTS, NO_CONDITION, Intent, QuestionPlan, UnusableAlert
from kilocam.core.languages import translatable, translate
from kilocam.core.types.object_classes import TEXT
from kilocam.events.search.lexicon import DELIVERED_THINGS, WILD_ANIMALS, labels_of, singular
from kilocam.events.search.place_words import is_place
from kilocam.events.search.plate_mentions import names_plates

_TELL = r"(?:tell|notify|alert|warn|ping|text|message|let) (?:me|us)\b"
_ONLY_STRANGERS = re.compile(
    r"^(?=.*\b(?:only|just)\b)(?!.*\b(?:today|yesterday|last|this|since)\b)(?:only |just )?"
    rf"{_TELL}(?: know)?(?: only| just)? (?:about|of) "
    r"(?=.*\b(?:strangers?|unknown|not know|important)\b)"
)
"""Otherwise "tell me about" asks for the past."""
_REQUESTS = compile_replacements(
    (
        r"^(?:going forward|from now on),? |^(?=(?:tell|let|report).*\bfrom now on\b)",
        "from now on ",
    ),
    (r"^(?:new (?:alert|notification)|notifications?) (?=for|on)", "alert me "),
    (r"\bi (?:want|need|wanna)(?: to)? (?:hear about it|telling|know about it)\b", "tell me"),
    (
        r"^(?:from now on|in (?:the )?future),? (?:tell me|let me know|(?:alert|notify|warn) me)\b",
        "alert me",
    ),
    (r"^(?:notify|alert|warn) (?:the )?(?:security|staff|guards?|team|everyone)\b", "alert me"),
    (
        r"^(?:(?:from now on|in (?:the )?future),? report|flag(?: up)?(?! it| if| when)"
        r"|(?:new |add |create )?(?:alert|rule|notification):|(?:alert|warn) (?:me|us) to"
        r"|listen (?:out )?for) (?:every )?",
        "alert me about ",
    ),
    (
        r"^(?!if|when|once|should|as soon|next|watch|alert|look|keep)(.+?)(?:[,?]| ->"
        r"| =)(?: then)? (?:alert|notify|ping|warn|text) (?:me|us)\W*$",
        r"alert me when \1",
    ),
    (
        r"^(.+) should (?:trigger|send|raise|give)(?: me)? an? (?:alert|notification)\W*$",
        r"alert me when \1",
    ),
    (r"(?<=\w),? i (?:want|need) an? (?:alert|notification|message)\W*$", " alert me"),
    (r"^(?:put|add) (.+) (?:on|to) (?:the |my |a )?watch(?: ?list)?\W*$", r"alert me about \1"),
    (r"^should (?!i|we)|^in the event (?:of|that) ", "if "),
    (r"^(?:from now on|in (?:the )?future),? (?=i\b)", ""),
    (
        rf"^((?:alert|watch|look out|keep an eye out) (?:for|me) .+?)(?:,"
        rf"| and) {_TELL}(?: know)?\W*$",
        r"\1",
    ),
    (r"^let (?:me|us) know (?=(?:about|of) any)", "alert me "),
    (rf"^((?:watch|monitor) .+ for .+?),? and {_TELL}(?: know)?\W*$", r"\1"),
    (
        r"^(?:watch|monitor|keep an eye on) ((?:the|my|our) .{1,60}?) for (?!more|over|\d)(.+)",
        r"watch for \2 at \1",
    ),
    (rf"^(?:watch|monitor|keep an eye on) (.{{1,60}}?),? and ({_TELL}.+)", r"\2 at \1"),
    (
        rf"^((?:at|after|between|on|from|during|tonight|overnight|week\w+)\b.{{0,40}}?),? "
        rf"({_TELL}.+)",
        r"\2 \1",
    ),
    (r"^(?:make|turn|save) (?:that|this|it) (?:into |as )?an alert\b", "alert me about that"),
    (
        rf"^({_TELL}(?: know)? (?:if|when) (?:the|my|our|it) .{{0,40}}?)(?:has|is) been "
        r"(?=(?:left )?\w+ (?:for|more than|longer than|over) )",
        r"\1is ",
    ),
    (rf"^({_TELL}(?: know)?) only\b", r"\1"),
    (
        r"^(?:i|we)(?: want| need|'d like| would like) (?=(?:an? )?(?:alert|notification|ping))",
        "send ",
    ),
)
_REFERS_BACK = re.compile(
    r"^(?:that|this|it|he|she|they|those|these|them|one)\b|\banother(?: one)?\b|^\W*$"
)
_NO_MEANING = re.compile(r"(?:^|,? )(?:but )?only(?: (?:if|when))?\b|\banother\b|^(?:if|when)\b")
_ANYTHING = re.compile(r"\b(?:(?:any|some)thing happens|activity)\b")
_IMPORTANT = re.compile(
    r"\b(?:(?:any|some)thing |what is )?(?:important|unusual|suspicious)\b"
    r"(?: (?:things?|events?|incidents?|stuff|activity|ones))?(?: happens?| is happening)?"
)
_SPOKEN = re.compile(r"\b(?:sa(?:id|ys?|ying)|mention\w*|shouts?|reads|signs?)\b")
_CHANGE = re.compile(
    r"(?:except|at|in|on|after|before|between|from|during|for|if|when|with\w*|week\w+)\b"
)

_CAMERA = r"(?=.*\b(?:cam(?:era)?s?|picture|image|lens)\b)"
_FAILS = (
    r"(?:fails?|failing|stops?(?: \w+ing)?|(?:not|cannot|no longer) \w+|down|away|offline|broken"
    r"|dies|unreachable|has (?:a )?problems?)"
)
_IS = r"(?: (?:is|are|goes|go|gets?|does|do|has been|runs?|almost|nearly))*"
_DISK = r"(?:(?:hard )?disks?|hard drives?|storage|disk space)"
_PROBLEMS = (
    (("not_copied",), "", rf"(?:object stor\w+|s3|bucket|backup|copying|uploads?){_IS} {_FAILS}"
     r"|(?:footage|recordings?) (?:is|are) (?:not|no longer) (?:being )?(?:copied|uploaded)"),
    (("not_stored", "short_of_space"), "",
     rf"{_DISK}{_IS} (?:full|fills? up|low|out(?: of space)?)"),
    (("not_stored", "disk_failing"), "", rf"{_DISK}{_IS} {_FAILS}"),
    (("machine_away",), "", rf"(?:servers?|recorders?|machines?){_IS} {_FAILS}"),
    (("site_silent",), "", rf"(?:sites?|regions?){_IS} {_FAILS}"),
    (("not_analysed",), "", rf"(?:analysis|detection){_IS} {_FAILS}"),
    (("output_failing", "output_stopped"), "", rf"(?:outputs?|webhooks?|mqtt|kafka){_IS} {_FAILS}"),
    (("frozen",), _CAMERA, r"frozen|freezes?"),
    (("black",), _CAMERA, r"(?:is|goes|turns) black(?=\W*$| (?:at|on|after|between)\b)"),
    (("covered", "moved"), _CAMERA, r"(?:some\w+ )?tamper\w*(?: with)?"),
    (("covered",), _CAMERA, r"(?:some\w+ )?(?:cover|block|obstruct)(?:s|ed)"),
    (("moved",), _CAMERA, r"(?:is|gets|been|or) (?:moved|turned)"
     r"|some\w+ (?:moves|turns)(?= an?| the)"),
    (("out_of_focus",), _CAMERA, r"out of focus|blurr(?:y|ed)"),
    (("offline",), _CAMERA, r"fails?|dies|(?:is|are|goes|go) (?:down|broken)|unreachable"
     r"|(?:stops?|not|no longer) (?:record|work|respond)\w*|loses? (?:its |the )?(?:conn|sig)\w+"),
    (("offline",), "", r"off-?line|disconnect(?:s|ed)?"),
)  # fmt: skip
"""Kinds of findings, what the sentence must also have, and the words for them."""


def is_alert_request(text: str) -> bool:
    """Whether a sentence in lower case begins or ends like "tell me when"."""
    text = _ONLY_STRANGERS.sub("alert me about ", remove_politeness(text))
    return asks_for_alert(replace_all(_REQUESTS, remove_marker(text)[0]))


def read_alert(
    text: str, context: QuestionContext, *, is_alert: bool = False
) -> QuestionPlan | None:
    """Return the plan of an alert, or of a change to the proposed one; None for other sentences.

    Raises:
        InvalidEventRequest: no alert can wait for that.
    """
    bare, has_marker = remove_marker(_ONLY_STRANGERS.sub("alert me about ", text))
    request = replace_all(_REQUESTS, bare)
    if is_alert or asks_for_alert(request):
        condition, is_request = alert_condition(request)
        return read_recognised(condition if is_request else text, context, _read_condition)
    is_proposed = context.previous is not None and context.previous.intent is Intent.ALERT
    is_question = named_intent(bare) and not re.match(r"if|when (?!did|was|were)", bare)
    if not is_proposed or is_question or not (has_marker or _CHANGE.match(bare)):
        return None
    bare = re.sub(r"^(?=\w+ (?:second|minute|hour)s?\b)", "for ", bare)
    clause = read_quantities(_read_clause(bare, context))
    plan = read_fragment(clause, context, text)
    return add_absence(plan, "") if plan.further.absence and plan.min_seconds else plan


def _read_clause(condition: str, context: QuestionContext) -> Clause:
    return read_clause(_NO_MEANING.sub(" ", condition), context, Intent.ALERT)


def _read_condition(condition: str, context: QuestionContext) -> QuestionPlan:
    if '" or "' in condition:  # an event needs all phrases
        raise UnusableAlert(translate(ONE_AT_A_TIME))
    if re.search(r"\b(?:and then|followed by) (?:an?|the|some\w+)\b", QUOTED.sub("", condition)):
        raise UnusableAlert(translate(NO_SEQUENCE))
    if _IMPORTANT.search(condition) and not ('"' in condition or _SPOKEN.search(condition)):
        return _read_condition(_IMPORTANT.sub(" ", condition), context).with_further(important=True)
    rest, problems = _find_problems(QUOTED.sub(" ", condition))
    if problems and not _SPOKEN.search(condition):
        plan = read_things(_read_clause(rest, context))
        if not plan.labels and (plan.remainder or plan.zones or plan.min_seconds):
            raise UnusableAlert(translate("For a problem, name only cameras and times of day."))
        if not plan.labels:
            return plan.with_further(problems=problems)
    mention = None if _SPOKEN.search(condition) else find_rule_mention(condition, context)
    hits = mention and add_rules(_read_events(mention.rest, context), mention, context.rules)
    return hits or _with_previous(_read_events(condition, context), condition, context)


def _read_events(condition: str, context: QuestionContext) -> QuestionPlan:
    before, mark, quoted = condition.partition('"')
    present = without_negation(before)
    text = condition if present is None else f"{present} {mark}{quoted}"
    clause = _read_clause(_ANYTHING.sub("motion", text), context)
    plan = read_things(clause if _SPOKEN.search(condition) else read_quantities(clause))
    if plan.labels and not plan.searches_text and re.search(r"\blists?\b", before):
        raise UnusableAlert(translate(NO_LIST))
    if plan.labels == (TEXT,) and not plan.text and names_plates(condition):
        plan = plan.with_further(plate=ANY_PLATE)
    if not plan.cameras and (place := next(filter(is_place, plan.unseen.split()), None)):
        raise unknown_camera_error(place, context.cameras)
    if plan.is_name:
        plan = apply_remainder(replace(plan, is_name=False), plan.remainder)
    return _with_class(plan if present is None else add_absence(plan, present))


def _with_previous(plan: QuestionPlan, condition: str, context: QuestionContext) -> QuestionPlan:
    """Read "tell me when that happens again"."""
    is_whole = plan.labels or plan.words or not condition.strip()
    if not _REFERS_BACK.search(condition) or (is_whole and not context.previous):
        return plan
    before = previous_plan(context)
    if before.intent in (*FOOTAGE_INTENTS, Intent.LOOK_NOW):
        raise refusal(translatable("Please say what the alert waits for."))
    base = QuestionPlan(
        intent=Intent.ALERT,
        labels=before.together[0] if before.together else before.labels,
        remainder=before.remainder,
        colours=before.colours,
        plate_words=before.plate_words,
        further=before.further if plan.further == NO_CONDITION else plan.further,
    )
    base = merge_parts(base, replace(before, from_us=None, away=False))
    return _with_class(merge_subject(merge_parts(base, plan), plan, condition))


def _with_class(plan: QuestionPlan) -> QuestionPlan:
    """Only a detected object starts an alert, so a package needs the person who brings it."""
    nouns = set(map(singular, plan.remainder))
    if plan.labels or plan.phrases:
        return plan
    if nouns & WILD_ANIMALS:
        return apply_remainder(replace(plan, labels=labels_of("animal")), plan.remainder)
    if nouns & DELIVERED_THINGS:
        return apply_remainder(replace(plan, labels=("person",)), ["with", *plan.remainder])
    return plan


def _find_problems(text: str) -> tuple[str, tuple[str, ...]]:
    """Return a condition in lower case without its words for problems, and their kinds."""
    rest, found = text, list[str]()
    for kinds, needed, words in _PROBLEMS:
        rest, count = (
            re.subn(rf"\b(?:{words})\b", " ", rest) if re.match(needed, text) else (rest, 0)
        )
        found += kinds if count else ()
    return re.sub(r"\blens\b", "camera", rest), tuple(dict.fromkeys(found))
