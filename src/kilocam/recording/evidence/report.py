"""The printable report of a case: one HTML file without scripts, in the current language."""

from base64 import b64encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, tzinfo
from html import escape

from kilocam.core import now_us
from kilocam.core.languages import current_language, translate
from kilocam.recording.evidence.cases import Case, KeptClip

_STYLE = """
@page { margin: 18mm }
body { max-width: 50rem; margin: auto; padding: 1rem; font: 10.5pt/1.45 system-ui, sans-serif;
  color: #161b22; background: #fff; overflow-wrap: anywhere }
h1 { margin: 0 0 1rem }
h2 { margin-top: 1.8rem; border-bottom: 1px solid #aab; break-after: avoid }
h3 { margin: 0 0 .4rem }
dl { display: grid; grid-template-columns: 28% 1fr; gap: .2rem .8rem; margin: 0 }
dt { color: #545e6c }
dd, pre { margin: 0; white-space: pre-wrap }
pre { padding: .6rem; border: 1px solid #aab; font-size: 9pt }
article { display: flex; flex-wrap: wrap; gap: 1rem; align-items: start; margin: 1rem 0 }
article div { flex: 1 1 19rem }
article, section { break-inside: avoid }
img { width: 18rem; max-width: 100% }
"""
_OPENSSL = """\
sha256sum -c SHA256SUMS
openssl dgst -sha256 -verify public-key.pem -signature SHA256SUMS.sig SHA256SUMS
openssl pkey -pubin -in public-key.pem -outform DER | openssl dgst -sha256"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Handover:
    """One export: the part of a case that the receiver may see, and who sends it."""

    tenant: str
    case: Case
    description: str
    """The content of case.json."""
    zone: tzinfo
    language: str
    sender: str
    at_us: int = field(default_factory=now_us)

    def format_time(self, at_us: int) -> str:
        """`2026-03-01 14:05:00 UTC+01:00`."""
        text = datetime.fromtimestamp(at_us // 1_000_000, self.zone).isoformat(" ")
        return f"{text[:19]} UTC{text[19:]}"


def write_report(handover: Handover, pictures: Mapping[str, bytes | None], fingerprint: str) -> str:
    """The report; `pictures` has a JPEG for the id of each clip."""
    case, when = handover.case, handover.format_time
    facts = [
        (translate("Sender"), handover.sender),
        (translate("Saved on"), when(case.created_us)),
        (translate("Exported on"), when(handover.at_us)),
        (translate("Time zone"), str(handover.zone)),
    ]
    lists = {
        translate("Events"): [(when(e.at_us), e.title) for e in case.events],
        translate("Notes"): [(f"{when(e.at_us)} {e.author}", e.text) for e in case.notes],
    }
    parts = [
        f'<!doctype html><html lang="{current_language()}"><meta charset="utf-8">',
        '<meta name="viewport" content="width=device-width">',
        f"{_tag('title', case.name)}<style>{_STYLE}</style><main>",
        _tag("p", translate("Report on video footage from Kilocam")),
        _tag("h1", case.name),
        _list_facts(facts),
        _tag("h2", translate("Clips")),
        *(_describe_clip(handover, clip, pictures[clip.id]) for clip in case.clips),
        *(_tag("h2", title) + _list_facts(rows) for title, rows in lists.items() if rows),
        "<section>",
        *(_tag(*each) for each in _explain_check(fingerprint)),
        "</section></main></html>",
    ]
    return "\n".join(parts)


def write_readme(fingerprint: str) -> str:
    """The first thing that a receiver reads."""
    start = translate(
        "Open report.html in a browser to read or print it. The MP4 files play in any "
        "video player. The times in their names and in case.json are UTC."
    )
    return "\n\n".join([start, *(text for _, text in _explain_check(fingerprint))]) + "\n"


def _explain_check(fingerprint: str) -> list[tuple[str, str]]:
    how = translate(
        "The hash of each clip was taken when it was saved. The sender's installation has"
        " signed the list of hashes. Unpack the ZIP file and run this in its folder:"
    )
    compare = translate(
        "Both ways print the fingerprint of the key. Ask the sender to confirm it, "
        "because a forger could sign with another key. It must be:"
    )
    return [
        ("h2", translate("Check that nothing was changed")),
        ("p", how),
        ("pre", "python3 verify.py"),
        ("p", translate("Or, without trusting a program from the ZIP file:")),
        ("pre", _OPENSSL),
        ("p", compare),
        ("pre", fingerprint),
    ]


def _describe_clip(handover: Handover, clip: KeptClip, picture: bytes | None) -> str:
    masks = translate("Parts of the picture are hidden.")
    facts = [
        (translate("Start"), handover.format_time(clip.start_us)),
        (translate("End"), handover.format_time(clip.end_us)),
        (translate("Recorded"), f"{100 * clip.recorded:g} %"),
        (translate("Masks"), masks if clip.masked else ""),
        (translate("Left out"), clip.left_out),
        (translate("File"), clip.file_name),
        ("SHA-256", clip.sha256),
    ]
    source = f"data:image/jpeg;base64,{b64encode(picture or b'').decode()}"
    image = f'<img alt="{escape(clip.camera_name)}" src="{source}">' if picture else ""
    text = _tag("h3", clip.camera_name) + _list_facts(facts)
    return f"<article>{image}<div>{text}</div></article>"


def _list_facts(facts: Iterable[tuple[str, str]]) -> str:
    rows = "".join(_tag("dt", name) + _tag("dd", value) for name, value in facts if value)
    return f"<dl>{rows}</dl>"


def _tag(name: str, text: str) -> str:
    return f"<{name}>{escape(text)}</{name}>"
