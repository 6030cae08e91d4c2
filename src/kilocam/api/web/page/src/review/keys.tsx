// The keys of Review. They move the focus, and press the buttons of the card that has it.
// A card itself takes "e" and "f".
import { openDialog } from "../ui/Dialog";
import { t } from "../i18n";
import { useKeys } from "../ui/useKeys";

const focusedCard = () => document.activeElement?.closest(".event-card");
const press = (selector: string, within: ParentNode | null = focusedCard() ?? null) =>
  within?.querySelector<HTMLElement>(selector)?.click();

function step(by: number): void {
  const cards = [...document.querySelectorAll(".review .event-card")];
  const next = Math.max(0, cards.indexOf(focusedCard()!) + by);
  cards[next]?.querySelector("a")!.focus();
  cards[next]?.scrollIntoView({ block: "nearest" });
  if (next >= cards.length - 1) press(".older-incidents", document);
}

export function showKeys(): void {
  const keys = {
    "j →": t("Next incident"),
    "k ←": t("Previous incident"),
    "↵": t("Open in the player"),
    s: t("Mark as seen"),
    e: t("Details"),
    f: t("Follow"),
    n: t("Show new incidents"),
    "⇧A": t("Mark all as seen"),
    z: t("Undo"),
  };
  const rows = Object.entries(keys).flatMap(([key, text]) => [<dt>{key}</dt>, <dd>{text}</dd>]);
  openDialog(t("Keyboard shortcuts"), <dl class="review-keys">{rows}</dl>);
}

export function useReviewKeys(): void {
  useKeys({
    j: () => step(1),
    k: () => step(-1),
    ArrowRight: () => step(1),
    ArrowLeft: () => step(-1),
    s: () => {
      press(".mark-it");
      step(1);
    },
    n: () => press(".new-incidents", document),
    A: (shift) => shift && press(".review-head .main", document),
    z: () => press(".toast button", document),
    "?": showKeys,
  });
}
