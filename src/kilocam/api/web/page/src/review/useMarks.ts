// Who has seen the cards of a list, how many are unseen, and how many have arrived since.
import { useEffect, useRef, useState } from "preact/hooks";
import { announce } from "../ui/Dialog";
import { api } from "../api";
import { IncidentCardOut, IncidentCount, SessionOut } from "../operations";
import { Listing, cardsOf } from "./useIncidents";
import { loadSeen } from "../events/useReviewed";
import { FULL_COUNT_MS, recountUnseen } from "./UnseenBadge";
import { Scope, scopeOf } from "./filters";
import { useLoad } from "../ui/useLoad";
import { useShared } from "../session";

const EVERY_MS = 15_000;
type Mark = Pick<IncidentCardOut, "seen" | "seen_by">;

/** What has changed since a card was loaded. It outlasts a visit of the player. */
const changed = new WeakMap<IncidentCardOut, Mark>();
export const markOf = (card: IncidentCardOut): Mark => changed.get(card) ?? card;
const sampleOf = (card: IncidentCardOut): string => card.pictures[0]!.id;

let sending = Promise.resolve(); // one after the other: the last mark of a card counts

/** The card shows the mark at once, and loses it if the server refuses it. */
export function sendMark(card: IncidentCardOut, scope: Scope, seen: boolean, session: SessionOut): Promise<void> {
  const before = markOf(card);
  changed.set(card, { seen, seen_by: seen && session.user ? session.name : "" });
  return (sending = sending
    .then(() => api("mark_seen", { ...scope, incidents: [card.id], seen }))
    .then(recountUnseen, (error: Error) => {
      changed.set(card, before);
      announce(error.message);
    }));
}

type Counts = { scope: Scope; seenCards: number; at: number; unseen: IncidentCount; fresh: IncidentCount };

/** A full count of `last` stays until a card is marked. */
async function loadCounts({ scope, filters }: Listing, seenCards: number, last?: Counts): Promise<Counts> {
  const holds = last?.scope === scope && last.seenCards === seenCards && Date.now() - last.at < FULL_COUNT_MS;
  const unseen = holds && last.unseen.more ? last.unseen : await api("count_incidents", { ...scope, unseen: true });
  const later = { ...scopeOf(filters), since: scope.as_of, unseen: !filters.show };
  const fresh = holds && last.fresh.more ? last.fresh : await api("count_incidents", later);
  return { scope, seenCards, at: holds ? last.at : Date.now(), unseen, fresh };
}

export function useMarks(listing: Listing | undefined) {
  const { session } = useShared();
  const [, redraw] = useState({});
  const lastCounts = useRef<Counts | undefined>(undefined);
  const follow = async () => {
    const sent = sending;
    if (!listing) return;
    await sent;
    const cards = cardsOf(listing);
    const names = await loadSeen(cards.map(sampleOf));
    const counts = (lastCounts.current = await loadCounts(listing, names.size, lastCounts.current));
    for (const card of sent === sending ? cards : [])
      changed.set(card, { seen: names.has(sampleOf(card)), seen_by: names.get(sampleOf(card)) ?? "" });
    return counts;
  };
  const shown = [listing?.items, listing && cardsOf(listing)[0]];
  const { data, trouble, reload } = useLoad(follow, shown, EVERY_MS);
  useEffect(() => data && recountUnseen(), [data?.unseen.count, data?.unseen.more || data?.fresh.count]);
  const mark = (card: IncidentCardOut, seen: boolean) => {
    void sendMark(card, listing!.scope, seen, session).then(reload);
    redraw({});
  };
  return { counts: data?.scope === listing?.scope ? data : undefined, trouble, mark };
}
