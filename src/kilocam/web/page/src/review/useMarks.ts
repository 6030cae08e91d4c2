// Who has seen the cards of a list, how many are unseen, and how many have arrived since.
import { useEffect, useRef, useState } from "preact/hooks";
import { announce } from "../ui/Dialog";
import { api } from "../api";
import { IncidentCardOut } from "../operations";
import { Listing, cardsOf } from "./useIncidents";
import { loadSeen } from "../events/useReviewed";
import { recountUnseen } from "./UnseenBadge";
import { scopeOf } from "./filters";
import { useLoad } from "../ui/useLoad";
import { useShared } from "../session";

const EVERY_MS = 15_000;
type Mark = Pick<IncidentCardOut, "seen" | "seen_by">;

/** What has changed since a card was loaded. It outlasts a visit of the player. */
const changed = new WeakMap<IncidentCardOut, Mark>();
export const markOf = (card: IncidentCardOut): Mark => changed.get(card) ?? card;
const sampleOf = (card: IncidentCardOut): string => card.pictures[0]!.id;

async function loadCounts({ scope, filters }: Listing) {
  const unseen = await api("count_incidents", { ...scope, unseen: true });
  const later = { ...scopeOf(filters), since: scope.as_of, unseen: !filters.show };
  const fresh = await api("count_incidents", later);
  return { scope, unseen, fresh };
}

export function useMarks(listing: Listing | undefined) {
  const { session } = useShared();
  const [, redraw] = useState({});
  const sending = useRef(Promise.resolve()); // one after the other: the last mark of a card counts
  const follow = async () => {
    const sent = sending.current;
    if (!listing) return;
    await sent;
    const cards = cardsOf(listing);
    const [counts, names] = await Promise.all([loadCounts(listing), loadSeen(cards.map(sampleOf))]);
    for (const card of sent === sending.current ? cards : [])
      changed.set(card, { seen: names.has(sampleOf(card)), seen_by: names.get(sampleOf(card)) ?? "" });
    return counts;
  };
  const shown = [listing?.items, listing && cardsOf(listing)[0]];
  const { data, trouble, reload } = useLoad(follow, shown, EVERY_MS);
  useEffect(() => data && recountUnseen(), [data?.unseen.count, data?.fresh.count]);
  const mark = (card: IncidentCardOut, seen: boolean) => {
    const before = markOf(card);
    changed.set(card, { seen, seen_by: seen && session.user ? session.name : "" });
    redraw({});
    sending.current = sending.current
      .then(() => api("mark_seen", { ...listing!.scope, incidents: [card.id], seen }))
      .then(recountUnseen, (error: Error) => {
        changed.set(card, before);
        announce(error.message);
      })
      .then(reload);
  };
  return { counts: data?.scope === listing?.scope ? data : undefined, trouble, mark };
}
