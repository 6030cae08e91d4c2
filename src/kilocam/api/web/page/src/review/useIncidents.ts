// A list of incidents. It holds still: what arrives later is only counted, until the user asks for it.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { countCorrections, useCorrections } from "../corrections/changes";
import { Filters, Scope, scopeOf } from "./filters";
import { IncidentCardOut, ReviewNotes } from "../operations";
import { language } from "../i18n";
import { VIEW_RELOADED } from "../route";

const NOTES_WAIT_MS = 300; // unusual incidents that come later push the list down
const RETRY_MS = 5000;

export type Listing = {
  filters: Filters;
  scope: Scope;
  items: IncidentCardOut[];
  cursor: string | null;
  /** The regions whose incidents are missing. */
  silent: string[];
  notes?: ReviewNotes | "failed";
};

/** The list from which a card was opened, so that "back" finds it as it was. */
let left: Listing | undefined;
addEventListener("hashchange", () => {
  if (!/^#\/(camera|follow|review|events)/.test(location.hash)) left = undefined;
});
addEventListener(VIEW_RELOADED, () => (left = undefined));

export const leftListing = (): Listing | undefined => left;

function takeLeft(filters: Filters): Listing | undefined {
  const found = JSON.stringify(left?.filters) === JSON.stringify(filters) ? left : undefined;
  left = undefined;
  return found && { ...found, filters };
}

const loadNotes = (filters: Filters, scope: Scope) =>
  api("get_review_notes", { ...scope, unseen: !filters.show, language }).catch(() => "failed" as const);

async function loadListing(filters: Filters, wanted: Scope) {
  const unseen = !filters.show;
  const late = new Promise<undefined>((done) => setTimeout(done, NOTES_WAIT_MS));
  const page = await api("list_incidents", { ...wanted, unseen, language });
  const { items, next_cursor: cursor, as_of, day, silent_regions: silent = [] } = page;
  const scope = { ...wanted, as_of, day };
  const notes = loadNotes(filters, scope);
  const early = await Promise.race([notes, late]);
  return { listing: { filters, scope, items, cursor, silent, notes: early }, notes };
}

export function useIncidents(filters: Filters) {
  const [listing, setListing] = useState(() => takeLeft(filters));
  const [trouble, setTrouble] = useState("");
  const round = useRef(0);
  const present = useRef(filters);
  present.current = filters;
  const addNotes = async (coming: Promise<Listing["notes"]>): Promise<void> => {
    const own = round.current;
    const notes = await coming;
    if (own === round.current) setListing((was) => was && { ...was, notes });
  };
  /** With a list: that one again, without what has arrived since. */
  const reload = async (same?: Listing): Promise<void> => {
    const own = ++round.current;
    const wanted = present.current;
    try {
      const loaded = await loadListing(wanted, same?.filters === wanted ? same.scope : scopeOf(wanted));
      if (own !== round.current) return;
      setListing(loaded.listing);
      setTrouble("");
      void addNotes(loaded.notes);
    } catch (error) {
      if (own !== round.current) return;
      const { message, status } = error as ApiError;
      setListing(undefined);
      setTrouble(message);
      const retry = (): unknown =>
        own === round.current && (document.hidden ? setTimeout(retry, RETRY_MS) : reload(same));
      if (!status || status >= 429) setTimeout(retry, RETRY_MS);
    }
  };
  useLayoutEffect(() => {
    if (listing?.filters !== filters) void reload(listing);
    else if (!listing.notes) void addNotes(loadNotes(filters, listing.scope));
    return () => void round.current++;
  }, [filters]);
  const newest = useRef(listing);
  newest.current = listing;
  useLayoutEffect(() => () => void (/^#\/(camera|follow)/.test(location.hash) && (left = newest.current)), []);
  useCorrections();
  const corrections = useRef(countCorrections());
  useLayoutEffect(() => {
    // An event that comes back by an undo is a new arrival, so the list is a new one.
    if (corrections.current !== countCorrections()) void reload();
    corrections.current = countCorrections();
  }, [countCorrections()]);
  const showMore = async () => {
    const { scope, cursor } = listing!;
    const { items, next_cursor } = await api("list_incidents", { ...scope, cursor, language, unseen: !filters.show });
    setListing((was) =>
      was?.scope === scope && was.cursor === cursor
        ? { ...was, items: [...was.items, ...items], cursor: next_cursor }
        : was,
    );
  };
  return { listing, trouble, reload, showMore };
}

export const isImportant = (card: IncidentCardOut): boolean => !!card.importance?.is_important;

/** Important incidents first, then unusual ones, and each only once. */
export function cardsOf({ notes, items }: Listing): IncidentCardOut[] {
  const { important = [], unusual = [] } = typeof notes === "object" ? notes : {};
  const all = [...unusual, ...items, ...important].filter(({ id }, at, cards) => cards.findIndex((each) => each.id === id) === at);
  const points = (card: IncidentCardOut) => (isImportant(card) ? card.importance!.points! : 0);
  return all.sort((a, b) => points(b) - points(a));
}
