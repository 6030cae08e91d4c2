// The events of the shown time: marks, hits of a search or of a box, and jumps from one to the next.
import { useEffect, useRef, useState } from "preact/hooks";
import { api, iso } from "../../api";
import { Pictured } from "../../events/EventPicture";
import { formatWhen, shownZone } from "../../format";
import { t } from "../../i18n";
import { FaceFields } from "../../people/FaceLabel";
import { classFamily, className } from "../../ui/classes";
import { announce, attempt } from "../../ui/Dialog";
import { Period, Selection } from "../address";
import { FAULT_NAMES } from "../CameraFaults";
import { Playback } from "../usePlayback";
import { PeriodLoad, SELDOM_MS, renewalMs, usePeriodLoad } from "./usePeriodLoad";
import { ShownPeriod } from "./useShownPeriod";

export const PAGE_SIZE = 500; // the most that the API gives at once
const LEAD_MS = 1000; // video begins so long before an event
const SAME_EVENT_MS = 4000; // so long after a jump, the next one counts from its event

export type Mark = Period & { camera: string; label: string; events: number };
export type ListedEvent = Pictured & FaceFields & { at: string; end: string; class: string };
type Target = Pick<ListedEvent, "id" | "at">;
type Hits = { items: ListedEvent[]; note: string; next?: string | null };

/** The name of a CSS variable. */
export const colourOf = (label: string): string => (label in FAULT_NAMES ? "bad" : classFamily(label));
export const nameOfClass = (label: string, count = 1): string =>
  FAULT_NAMES[label] ?? className(label, count);

/** Events by class, the most frequent first. */
export function countClasses(marks: Mark[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const { label, events } of marks) counts.set(label, (counts.get(label) ?? 0) + events);
  return [...counts].sort((a, b) => b[1] - a[1]);
}

export const eventRenewalMs = (shown: ShownPeriod): number =>
  shown.to > Date.now() - SELDOM_MS ? renewalMs(shown) : SELDOM_MS;

export const useMarks = (ids: string[], shown: ShownPeriod): PeriodLoad<Mark[]> =>
  usePeriodLoad(ids.join(), shown, eventRenewalMs(shown), async (range) => {
    const steps = Math.ceil(Math.min(400, innerWidth / 4, 1200 / ids.length));
    const { items } = await api("get_timeline", { camera: ids.join(), steps, ...range });
    return items.map((mark) => ({
      ...mark,
      label: mark.class,
      from: Date.parse(mark.start),
      to: Date.parse(mark.end),
    }));
  });

/** Searches cost more than marks, so they are repeated only when the period moves or ends now. */
export function useHits(ids: string[], shown: ShownPeriod, selection: Selection) {
  const everyMs = shown.to > Date.now() ? 5 * renewalMs(shown) : Infinity;
  const subject = selection.area?.join() ?? selection.words.trim();
  const [pages, setPages] = useState(1);
  useEffect(() => setPages(1), [subject]);
  const period = { ...shown, moves: shown.moves + pages };
  const loaded = usePeriodLoad<Hits>(subject, period, everyMs, async (range) => {
    const found = new Map<string, ListedEvent>();
    let page: Hits | undefined;
    for (let number = 0; number < pages && (!page || page.next); number++) {
      page = await findHits(ids, selection, range, page?.next);
      for (const each of page.items) found.set(each.id, each);
    }
    const items = [...found.values()].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
    const more = page!.next && !selection.area ? t("Only {0} are shown. Choose a shorter time.", items.length) : "";
    return { items, note: `${page!.note} ${more}`.trim(), next: page!.next };
  });
  return { ...loaded, searchFurther: () => setPages(pages + 1) };
}

async function findHits(
  ids: string[],
  { area, words }: Selection,
  range: { from: string; to: string },
  cursor?: string | null,
): Promise<Hits> {
  const wanted = { ...range, limit: PAGE_SIZE };
  if (area) {
    const place = { id: ids[0]!, part: area.join(), to: cursor ?? range.to };
    const { items, more_before: next } = await api("search_area", { ...wanted, ...place });
    const note = next && t("Searched back to {0}. Move the timeline for more.", formatWhen(Date.parse(next)));
    return { items, note: note ?? "", next };
  }
  const search = { query: words, cameras: ids, timezone: shownZone(), cursor: cursor ?? undefined };
  const found = await api("search", { ...wanted, ...search, order: "time" });
  const items = found.items.map((each) => ({ ...each, id: each.event_id, at: each.start }));
  return { items, note: found.note ?? "", next: found.more };
}

/** While there are `hits`, which are newest first, the jumps go through them. */
export function useEventJumps(
  ids: string[],
  playback: Playback,
  label: string,
  onChoose: (id: string) => void,
  hits?: ListedEvent[],
) {
  const newest = useRef(playback);
  newest.current = playback;
  const last = useRef({ at: 0, seeks: -1, madeAt: 0 });
  const show = (event: Target) => {
    const at = Date.parse(event.at);
    onChoose(event.id);
    last.current = { at, seeks: newest.current.seeks + 1, madeAt: Date.now() };
    newest.current.seek(at - LEAD_MS);
  };
  const find = async (direction: "next" | "previous", from: number): Promise<Target | undefined> => {
    if (hits && direction === "next") return hits.filter(({ at }) => Date.parse(at) >= from).at(-1);
    if (hits) return hits.find(({ at }) => Date.parse(at) < from);
    const wanted = { camera: ids.join(), class: label, from: iso(from), direction };
    const { event, silent_regions: silent } = await api("get_adjacent_event", wanted);
    if (!event && silent?.length) throw new Error(t("What happened in {0} is unknown", silent.join(", ")));
    return event ? { id: event.id, at: event.start } : undefined;
  };
  const jump = async (direction: "next" | "previous") => {
    const { at, seeks, madeAt } = last.current;
    const isAtEvent =
      seeks === playback.seeks && Math.min(playback.now - at, Date.now() - madeAt) < SAME_EVENT_MS;
    const found = await find(direction, (isAtEvent ? at : playback.now) + Number(direction === "next"));
    if (found) show(found);
    else if (hits) announce(t("No further hit in the time shown"));
    else announce(direction === "next" ? t("No later event") : t("No earlier event"));
  };
  return { show, next: attempt(() => jump("next")), previous: attempt(() => jump("previous")) };
}
