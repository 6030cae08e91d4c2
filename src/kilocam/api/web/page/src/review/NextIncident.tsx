// In the player: go on to the next card of the list from which this one was opened.
import { ChevronRight } from "lucide-preact";
import { useState } from "preact/hooks";
import { IconButton } from "../ui/IconButton";
import { cardsOf, leftListing } from "./useIncidents";
import { markOf, sendMark } from "./useMarks";
import { incidentLink } from "../events/EventCard";
import { t } from "../i18n";
import { useShared } from "../session";

function findNext() {
  const listing = leftListing();
  const cards = listing ? cardsOf(listing) : [];
  const index = cards.findIndex((card) => incidentLink(card) === location.hash);
  const card = index < 0 ? undefined : cards[index + 1];
  return card && { card, scope: listing!.scope };
}

export function NextIncident({ showLabel }: { showLabel: boolean }) {
  const { session } = useShared();
  const [next] = useState(findNext); // the player changes its address as it plays
  if (!next) return null;
  const { card, scope } = next;
  const open = () => {
    if (!markOf(card).seen) void sendMark(card, scope, true, session);
    location.hash = incidentLink(card);
  };
  return <IconButton icon={ChevronRight} label={t("Next incident")} showLabel={showLabel} onClick={open} />;
}
