"""Checks a page with axe-core, in the light and in the dark theme. Only minor faults pass."""

from pathlib import Path

from playwright.sync_api import Page

_AXE = Path(__file__).parents[1] / "src/kilocam/api/web/page/node_modules/axe-core/axe.min.js"
_RUN = """async () => {
    const found = [], root = document.documentElement, before = root.dataset.theme;
    const slight = axe._audit.rules.filter(({ impact }) => impact === "minor");
    const rules = Object.fromEntries(slight.map(({ id }) => [id, { enabled: false }]));
    for (const [theme, more] of [["light", { rules }], ["dark", { runOnly: ["color-contrast"] }]]) {
        root.dataset.theme = theme;
        const options = { resultTypes: ["violations"], preload: false, selectors: false, ...more };
        for (const { id, impact, nodes } of (await axe.run(options)).violations)
            if (impact !== "minor")
                found.push(`${theme}: ${id}: ${nodes[0].html}`);
    }
    root.dataset.theme = before;
    if (root.scrollWidth > root.clientWidth) found.push("the page is wider than the window");
    return found;
}"""


def find_serious_faults(page: Page) -> list[str]:
    if not page.evaluate("'axe' in window"):
        page.evaluate(f"() => {{ {_AXE.read_text()} }}")
    return page.evaluate(_RUN)
