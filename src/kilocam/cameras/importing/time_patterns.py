"""The forms in which devices write dates, times of day and time zones into paths."""

import re

FLAGS = re.ASCII | re.IGNORECASE
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_YEAR = r"(?P<year>(?:19|20)\d\d)"
_MONTH_NAME = rf"(?P<month_name>{'|'.join(MONTHS)})[a-z]{{0,6}}"
_DATES = (
    rf"{_YEAR}[-_.:/ y年](?P<month>\d\d?)[-_.:/ m月](?P<day>\d\d?)(?!\d)[d日]?",
    rf"{_YEAR}[-_]?(?P<month>[01]\d)[-/]?(?P<day>[0-3]\d)",
    rf"(?P<first>\d\d?)[-_./](?P<other>\d\d?)[-_./]{_YEAR}",
    rf"(?P<first>[0-3]\d)(?P<other>[0-3]\d){_YEAR}(?!\d)",
    rf"(?P<day>\d\d?)[-_. ]{{0,2}}{_MONTH_NAME}[-_. ]{{0,2}}{_YEAR}",
    rf"{_YEAR}[-_. ]{_MONTH_NAME}[-_. ](?P<day>\d\d?)(?!\d)",
    rf"{_MONTH_NAME}[-_. ](?P<day>\d\d?)[-_., ]{{1,2}}{_YEAR}",
)
_SHORT_DATE = r"(?P<first>\d\d)(?P<dash>[-_.]?)(?P<other>\d\d)(?P=dash)(?P<last>\d\d)(?!\d)"
_CLOCK = (
    r"(?P<hour>\d\d|\d(?=[-_.:h时時]))(?P<mark>[-_.:h时時]?)(?P<minute>[0-5]\d)"
    r"(?:(?:(?P=mark)|[m分])(?P<second>[0-5]\d)"
    r"(?:[.,](?P<fraction>\d{1,9})|(?P<milli>\d{3}))?[s秒]?)?"
    r"(?!\d)(?:[ _\u202f]?(?P<half>[ap])\.?m(?![a-z])\.?)?"
)
_BETWEEN = r"(?:[-_.,t ]{0,3}| (?:at|um|a las) )"
MOMENTS = tuple(re.compile(rf"(?<!\d){date}{_BETWEEN}{_CLOCK}", FLAGS) for date in _DATES)
SHORT_MOMENTS = (
    # CamHi writes the year first, and then start and end: `A261123_130522_130526.265`.
    re.compile(
        r"^[ap](?P<short_year>\d\d)(?P<month>\d\d)(?P<day>\d\d)_" + _CLOCK + r"(?=_\d{6}$)", FLAGS
    ),
    # `13.05.00-13.10.00` is no date, but start and end.
    re.compile(
        rf"(?<!\d)(?![\d.]{{8}}-[\d.]{{8}}){_SHORT_DATE}{_BETWEEN}(?=(?:\d\d\D?){{3}}){_CLOCK}",
        FLAGS,
    ),
)
"""With two digits for the year."""
UNIX_TIME = re.compile(r"(?<![a-z\d])(1[2-9]\d{8})(?:(\d{3})|\.(\d{1,6}))?(?![a-z\d])", FLAGS)

_TIMES_BELOW_A_DAY = (
    # Dahua: `001/dav/13/13.05.00-13.10.00[M][0@0][0].dav`
    rf"/(?:[^/]*/){{0,4}}(?:[^/]*[a-z][^/]*?[-_ ](?=(?:\d\d\D){{3}})|(?=\d\d?[-_.:]\d\d)){_CLOCK}",
    # Aqara: `130522.mp4`. After a word, or with small values, the digits may be a counter.
    rf"/(?:[^/]*/){{0,4}}(?P<counter>[^/]*?[a-z_ -]|(?=000))?(?=\d{{6}}(?!\d)){_CLOCK}",
    r"/(?P<hour>[0-2]\d)/(?P=hour)(?P<minute>[0-5]\d)(?!\d)",  # `13/1305.mp4`
    # Wyze: `13/05.mp4`. Yi: `13H/E105M22S38.mp4`.
    r"[-_/ ]?(?P<hour>[0-2]\d)h?/(?:e\d)?(?P<minute>[0-5]\d)"
    r"(?:[-_.m]?(?P<second>[0-5]\d)(?:s\d*)?)?(?!\d|[-_.:]\d\d(?!\d))",
)
_FOLDER_DATES = (
    *(date.replace(r"(?!\d)", "") for date in _DATES),
    r"(?P<short_year>\d\d)-(?P<month>\d\d)/(?P=short_year)-(?P=month)-(?P<day>\d\d)",  # Blink
    _SHORT_DATE,
)
DAY_FOLDERS = tuple(
    tuple(re.compile(rf"(?:^|/){date}{time}(?P<rest>[^/]*)$", FLAGS) for time in _TIMES_BELOW_A_DAY)
    for date in _FOLDER_DATES
)
"""For each form of a folder's date, the forms of the time of day below it."""
OFTEN_UTC = re.compile(r"\d{4}y\d\dm\d\dd\d\dh/|(\d\d-\d\d)/\1-\d\d/", FLAGS)
"""The folders of Yi and Blink need not follow the time zone that their apps show."""

_ZONES_BY_HOURS = {
    -10: "HST", -9: "AKST", -8: "PST AKDT", -7: "MST PDT", -6: "CST MDT", -5: "EST CDT",
    -4: "EDT AST", -3.5: "NST", -3: "ADT BRT", -2.5: "NDT", 0: "UTC GMT", 1: "CET MEZ BST IST",
    2: "CEST MESZ EET SAST IST", 3: "EEST MSK AST IDT", 5.5: "IST", 8: "CST AWST HKT SGT",
    9: "JST KST", 9.5: "ACST", 10: "AEST", 10.5: "ACDT", 11: "AEDT", 12: "NZST", 13: "NZDT",
}  # fmt: skip
ZONE_HOURS = {
    name: [hours for hours, names in _ZONES_BY_HOURS.items() if name in names.split()]
    for name in " ".join(_ZONES_BY_HOURS.values()).split()
}
"""The offsets that an abbreviation stands for."""
_ZONE_NAME = rf"(?P<name>{'|'.join(ZONE_HOURS)}|z)(?![a-z])"
_OFFSET = r"(?P<hours>1[0-4]|0?\d)(?:[-_.:]?(?P<minutes>00|30|45))?(?![.:]?\d)"
ZONES_AFTER_CLOCK = tuple(
    re.compile(each, FLAGS)
    for each in (
        rf"[ _(\[]{{0,2}}(?:utc|gmt) ?(?P<sign>[-+\u2212]){_OFFSET}[)\]]?",
        rf"[ _(\[]{{0,2}}(?P<sign>\+|(?<=:\d\d)-|(?<=:\d\d\.\d{{3}})-|-(?=\d\d:)){_OFFSET}[)\]]?",
        r"(?P<unknown>[ _(\[]{0,2}(?:(?:utc|gmt)? ?\+\d|(?:utc|gmt)[-_ ]\d\d?[._]\d\d?(?!\d)))",
        rf"[-_ (\[]{{0,2}}{_ZONE_NAME}[)\]]?",
        # In a name, `-0530` may also be a number or the end of the video.
        rf"(?P<unsure>[ _]?)(?P<sign>-)(?=(?:0[1-9]|1[0-2])_?[03]0){_OFFSET}",
        r"(?P<unknown>[ (\[]{1,2}(?:(?-i:[A-Z]{1,4}T)|[a-z ]{4,30} time)(?![a-z]))",
        r"(?P<unknown>[-_ (\[]{1,2}(?:africa|america|asia|australia|europe|pacific)[-_])",
    )
)
ZONE_ANYWHERE = re.compile(
    rf"(?P<unsure>)(?<![a-z])(?!z){_ZONE_NAME}(?:(?P<sign>[-+]){_OFFSET})?", FLAGS
)
