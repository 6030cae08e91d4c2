"""The words of titles and cells in lists of plates, in the languages that cameras export.

All patterns are for the result of `fold`. A word that is missing here costs the user a question,
because `columns.py` asks about columns that it does not understand.
"""

import re
import unicodedata
from typing import Literal

TitleKind = Literal[
    "plate",
    "name",
    "note",
    "other",
    "history",
    "category",
    "status",
    "allowed",
    "blocked",
    "from",
    "until",
    "period",
    "unknown",
]
"""`other` is for details, and `history` for dates that limit nothing."""

_HINT = re.compile(r"[(\[].*")
_CAMEL_CASE = re.compile(r"(?<=[a-z])(?=[A-Z])")
_LEGEND = re.compile(r"(\d)\s*[-:=]?\s*(\D+)")
_NOT = "(not?|non|nicht|keine?|niet|geen|nao|nie|sin|pas|un|in|dis|des|не) ?"
_BLOCKED = re.compile(
    r"\b((block|black|deny|ban|hot|watch) ?list|blocked|banned|barred|denied|forbidden|prohibi"
    r"|revoked|suspend|expired|lapsed|cancell?ed|disabled$|deactivated|rejected|refused|stolen"
    r"|do not (admit|allow|let)|no entry|sperrliste|blockierliste|gesperrt|blockiert|schwarze liste"
    r"|verboten|hausverbot|abgelaufen|widerrufen|gekundigt|deaktiviert|gestohlen|liste noire"
    r"|liste de blocage|bloquee?s?\b|interdit|revoque|lista (negra|nera|de bloqueo)|bloquead"
    r"|denegad|caducad|vencid|expirad|revocad|proibid|bloccat|vietat|scadut|zwarte lijst"
    r"|geblokkeerd|geweigerd|verlopen|czarna lista|zablokowan|kara liste|черныи список|заблокирован"
    r"|запрещен)|黑名单|禁止"
)
_ALLOWED = re.compile(
    r"(is |ist )?((allow|white|trusted|pass|red) ?list(ed)?|allow(ed)?|permitted|authori[sz]ed"
    r"|approved|granted|access|active|enabled?|valid|current|ok|white|(freigabe|zulassungs)liste"
    r"|erlaubnisliste|weisse liste|erlaubt|zugelassen|freigegeben|berechtigt|zufahrt|zugang|aktiv"
    r"|aktiviert|gultig|liste (blanche|d autorisation)|autorisee?|acces|actif|valide"
    r"|lista (blanca|bianca|branca|de permitidos)|permitid[oa]|autorizad[oa]|acceso|ac?tiv[oa]"
    r"|vigente|valid[oa]|consentit[oa]|autorizzat[oa]|attiv[oa]|witte lijst|toegestaan|toegang"
    r"|actief|geldig|biała lista|aktywny|beyaz liste|белыи список|разрешен|白名单|允许)"
)
_BLOCKED_ALONE = re.compile("block|black|deny|ban|sperre|schwarz")
"""Only as a whole cell in a column of states: elsewhere these are buildings, colours or names."""
_NEGATED_ALLOWED = re.compile(rf"\b{_NOT}{_ALLOWED.pattern}\b")
_NEGATED_BLOCKED = re.compile(rf"{_NOT}({_BLOCKED.pattern})")
_YES = re.compile("yes|y|true|on|x|1|ja|j|wahr|oui|vrai|si|sim|verdadero|vero|waar|tak|да|是")
_NO = re.compile("no|n|false|off|0|nein|falsch|non|faux|nao|falso|nee|onwaar|nie|нет|否")
_NOTHING = re.compile(
    r"|n ?a|n ?d|k ?a|none|null|nil|no|tb[acd]|unknown|pending|missing|empty|vacant|no (car|plate)"
    r"|x{2,}|0+|keine?s?|ohne|unbekannt|folgt|offen|aucune?|inconnue?|ningun[oa]|pendiente|geen"
)
_NO_LIMIT = re.compile(
    r"|n ?a|none|null|never|always|forever|permanent(e|ly)?|unlimited|indefinite(ly)?"
    r"|no (limit|expiry|end)|nie|immer|unbefristet|unbegrenzt|dauerhaft|jamais|illimite|nunca"
    r"|indefinido|onbeperkt|永久|长期"
)
_TOTAL = re.compile("(grand |sub ?)?totals?|gesamt(ergebnis)?|summe|sum")

_PLATE = (
    r"(licen[cs]e|number|vehicle|car|first|second|third|st|nd|rd)*"
    r"(plates?|reg|rego|registration)(number|num|no|nr|mark|text)?|vr[mn]|lpn?"
    r"|(kfz|amtl|amtliches|auto|fahrzeug)?kennzeichen(nummer|nr)?|nummernschild|kontrollschild"
    r"|(no?de|numerode)?((plaque)?d?immatriculation|plaque|matricula|placa)|patente|targa"
    r"|kenteken|nummerplaat|(nr|numer)rejestracyjny|rejestracja|spz|rendszam|plaka(no)?"
    r"|reg(istrerings)?(nummer|nr)|госномер|номер(авто(мобиля)?|машины)|车牌(号码?)?"
)
_NAME = (
    r"(full|first|last|sur|given|family|vor|nach|owners?|drivers?)?name|(car|vehicle)?owner|driver"
    r"|masterofcar|(fahrzeug)?halter|fahrer|besitzer|nom|prenom|proprietaire|nombre|apellidos?"
    r"|propietario|nome|cognome|proprietario|naam|eigenaar|imie|nazwisko|имя|фио|владелец"
    r"|姓名|车主(姓名)?"
)
_NOTE = (
    "resident|tenant|employee|person|user|holder|member|customer|visitor|guest|contact|who|label"
    "|company|description|comments?|notes?|remarks?|memo|info|bewohner|mieter|mitarbeiter|kunde"
    "|firma|beschreibung|bezeichnung|bemerkung(en)?|kommentar|notiz(en)?|commentaire|remarques?"
    "|societe|descripcion|comentarios?|notas?|observaciones|empresa|descrizione|omschrijving"
    "|opmerking|примечание|备注"
)
_OTHER = (
    "(card|permit|badge|tag|rfid|serial|row|employee|staff|user|member|phone|mobile|lfd|karten?"
    "|personal|ausweis|flat|apt|apartment|unit|room|house|bay|space|spot|parking(space|bay|spot)?)?"
    "(no|nr|n|id|number|nummer|numero)?|index|pos|(tele)?(phone|fon)|tel|telefono|handy|e?mail"
    "|address|adresse|street|city|ort|zip|postcode|plz|department|dept|abteilung|wohnung|stellplatz"
    "|building|floor|(plate)?(country|region|province)|land|pays|pais|vin|year|baujahr"
    "|(vehicle|car|plate)?(make|brand|model|colou?r)|marke|modell|farbe|marque|modele|couleur"
    "|marca|modelo|序号|卡号"
)
_HISTORY = (
    "(date|time|last)?(created?|creation|added|modified|updated|seen)(at|on|by|date|time)?"
    "|(erstellt|angelegt|geandert)(am)?|dateofbirth|birthday|geburts(tag|datum)"
)
_CATEGORY = (
    "(vehicle|car|plate)?(type|class)|group|category|role|vehicle|car|auto|fahrzeug|gruppe|typ|art"
    "|kategorie|groupe|categorie|grupo|tipo|categoria|gruppo|groep|state"
)
_STATUS = (
    r"\b(status|statut|etat|estado|stato|zustand|list(e|a|en ?typ)?|lijst|permission|berechtigung"
    r"|action|rule|belongs? to|статус|список)\b|名单|状态"
)
_FROM = (
    r"\b(from|start\w*|begin\w*|since|not before|von|ab|seit|\w+beginn|anfang\w*|debut|du|depuis"
    r"|desde|inicio|inizio|dal|vanaf|od|начал\w+)\b|开始|生效"
)
_UNTIL = (
    r"\b(until|till?|to|thru|through|ends?|end(date|time|datum|zeit)|expir\w*|exp|cancel time|stop"
    r"|not after|bis|\w*ende|ablauf\w*|fin|au|jusqu\w*|echeance|hasta|caducidad|vencimiento|fim"
    r"|ate|fine|scadenza|al|tot|eind\w*|verval\w*|do|окончан\w+|до)\b|结束|截止|失效|到期"
)
_PERIOD = r"\b(validity|period|gultigkeit|zeitraum|validite|validez|vigencia|validita)\b|有效期"
_TITLES: dict[TitleKind, re.Pattern[str]] = {
    "plate": re.compile(_PLATE), "name": re.compile(_NAME), "note": re.compile(_NOTE),
    "other": re.compile(_OTHER), "history": re.compile(_HISTORY),
    "category": re.compile(_CATEGORY),
}  # fmt: skip
"""For whole titles, without gaps and digits."""
_TITLE_WORDS: dict[TitleKind, re.Pattern[str]] = {
    "status": re.compile(_STATUS), "from": re.compile(_FROM), "until": re.compile(_UNTIL),
    "period": re.compile(_PERIOD),
}  # fmt: skip


def fold(text: str) -> str:
    """The words of a text without case, accents and signs."""
    if not text.isascii():
        parts = unicodedata.normalize("NFKD", text.replace("✓", "x").replace("✔", "x"))
        text = "".join(each for each in parts if not unicodedata.combining(each))
    return " ".join(re.findall(r"[^\W_]+", text.casefold()))


def classify_title(title: str) -> TitleKind:
    """What the title of a column says about its cells."""
    words = fold(_CAMEL_CASE.sub(" ", _HINT.sub("", unicodedata.normalize("NFKC", title))))
    letters = re.sub(r"[\d ]", "", words)
    if not letters:
        return "other" if title == "#" else "unknown"
    if kind := next((kind for kind, each in _TITLES.items() if each.fullmatch(letters)), None):
        return kind
    if says_blocked(words):
        return "status" if re.search("allow|white|/", title.lower()) else "blocked"
    if _ALLOWED.fullmatch(words):
        return "allowed"
    kinds = [kind for kind, each in _TITLE_WORDS.items() if each.search(words)]
    return "period" if {"from", "until"} <= {*kinds} else next(iter(kinds), "unknown")


def says_blocked(text: str) -> bool:
    """Whether a text has words such as "blacklist", "expired" or "not allowed"."""
    words = fold(text)
    if _NEGATED_BLOCKED.fullmatch(words):
        return False
    return bool(_BLOCKED.search(words) or _NEGATED_ALLOWED.search(words))


def read_state(cell: str) -> bool | None:
    """True for a word such as "allowed", False for one such as "blocked"."""
    words = fold(cell)
    if _ALLOWED.fullmatch(words) or _NEGATED_BLOCKED.fullmatch(words):
        return True
    return False if says_blocked(words) or _BLOCKED_ALONE.fullmatch(words) else None


def read_flag(cell: str) -> bool | None:
    """True for yes, 1 or a mark; False for no or 0."""
    words = fold(cell)
    return True if _YES.fullmatch(words) else False if _NO.fullmatch(words) else None


def read_legend(title: str) -> dict[str, bool]:
    """Whether each number means allowed, by a title such as `Group(0 BlockList, 1 AllowList)`."""
    states = {number: read_state(word) for number, word in _LEGEND.findall(title)}
    known = {number: state for number, state in states.items() if state is not None}
    return known if len({*known.values()}) == 2 else {}


def is_placeholder(cell: str) -> bool:
    """Whether a cell is empty, or says that there is no value."""
    return bool(_NOTHING.fullmatch(fold(cell)))


def says_no_limit(cell: str) -> bool:
    """Whether a cell for a date is empty, or has a word such as "never"."""
    return bool(_NO_LIMIT.fullmatch(fold(cell))) and "#" not in cell and "?" not in cell


def is_total(cell: str) -> bool:
    """Whether a cell begins a spreadsheet's row of sums."""
    return bool(_TOTAL.fullmatch(fold(cell)))
