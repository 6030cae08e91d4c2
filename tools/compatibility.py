"""The generated part of docs/reference/compatibility.md, from the file of known cameras."""

from collections.abc import Iterator

from kilocam.cameras.setup.brands import CameraBrand, known_brands


def sorted_brands() -> list[CameraBrand]:
    return sorted(known_brands().values(), key=lambda brand: brand.name.casefold())


def address_row(brand: CameraBrand) -> tuple[str, ...]:
    """Name, paths and ports."""
    paths = (f"`{path}`" if path else "" for path in (brand.main, brand.sub))
    link = f"[{brand.name}](#{brand.name.lower().replace(' ', '-')})"
    return link, *paths, str(brand.port), str(brand.onvif_port or "none")


def section(brand: CameraBrand) -> str:
    """All that the table has no room for."""
    sources = ", ".join(f"[{title}]({url})" for title, url in brand.sources.items())
    lines = [f"It has the firmware of {brand.like}."] if brand.like else [*_notes(brand)]
    return f"### {brand.name}\n" + "".join(f"- {e}\n" for e in [*lines, f"Sources: {sources}."])


def _notes(brand: CameraBrand) -> Iterator[str]:
    yield from brand.settings
    yield from brand.advice
    for each in brand.fallback_streams("HOST"):
        yield f"Other main stream: `{each.main}`, with the sub stream `{each.sub}`"
    if brand.snapshot:
        yield f"Single picture: `http://HOST{brand.snapshot}`"
    for fault in brand.faults:
        models = f" ({fault.models})" if fault.models else ""
        yield f"Quirk {fault.quirk}{models}: it {fault.text}."
