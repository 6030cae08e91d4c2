"""Reads alerts for Health's problems: "a camera goes offline", "the disk is full"."""

import re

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


def find_problems(text: str) -> tuple[str, tuple[str, ...]]:
    """Return a condition in lower case without its words for problems, and their kinds."""
    rest, found = text, list[str]()
    for kinds, needed, words in _PROBLEMS:
        rest, count = (
            re.subn(rf"\b(?:{words})\b", " ", rest) if re.match(needed, text) else (rest, 0)
        )
        found += kinds if count else ()
    return re.sub(r"\blens\b", "camera", rest), tuple(dict.fromkeys(found))
