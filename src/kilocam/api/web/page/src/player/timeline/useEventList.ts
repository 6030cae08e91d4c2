// The events for the list, newest first. In the past it begins a few events after the moment shown.
import { useEffect, useState } from "preact/hooks";
import { api, iso } from "../../api";
import { EventList } from "../../operations";
import { Player } from "../usePlayer";
import { ListedEvent, PAGE_SIZE, eventRenewalMs } from "./timelineEvents";
import { usePeriodLoad } from "./usePeriodLoad";
import { contains } from "./useShownPeriod";

const AHEAD = 4; // events after the moment
const SLACK_MS = 2000;

/** Where the list stops; 0 if that is the end of the strip. */
function findEnd({ shown, marks, label }: Player, moment: number): number {
  if (!contains(shown, moment)) return 0;
  const step = shown.span / 300; // about the time of one mark
  let count = 0;
  for (const mark of marks.data ?? []) {
    if (mark.from <= moment - step || (label && mark.label !== label)) continue;
    if (count >= AHEAD && mark.from > moment + SLACK_MS) return mark.from;
    // The events of a full mark would push those of the moment out of the list.
    if (mark.events > 2 * AHEAD) return Math.max(moment, mark.from) + SLACK_MS + (step * AHEAD) / mark.events;
    if (mark.from > moment) count += mark.events;
  }
  return 0;
}

/** Loads one event more than `count`, to tell whether there are more. A held list stands still. */
export function useEventList(player: Player, isWanted: boolean, count: number, isHeld: boolean) {
  const { ids, shown, label, marks } = player;
  const { now, isLive, seeks, speed } = player.playback;
  const [moment, setMoment] = useState(now);
  const end = isLive ? 0 : findEnd(player, moment);
  const period = { ...shown, moves: shown.moves + count + end };
  const everyMs = isHeld ? Infinity : 3 * eventRenewalMs(shown);
  const subject = isWanted && marks.data ? `class ${label}` : "";
  const loaded = usePeriodLoad(subject, period, everyMs, async ({ from, to }) => {
    const wanted = { camera: ids.join(), class: label, from, to: end ? iso(end) : to };
    const items: ListedEvent[] = [];
    let cursor: string | null = null;
    do {
      const limit = Math.min(PAGE_SIZE, count + 1 - items.length);
      const page: EventList = await api("list_events", { ...wanted, limit, cursor });
      items.push(...page.items.map((each) => ({ ...each, at: each.start })));
      cursor = page.next_cursor;
    } while (cursor && items.length <= count);
    return { items, note: "" };
  });
  const oldest = loaded.data?.items[count - 1];
  const isListed = contains({ from: oldest ? Date.parse(oldest.at) - SLACK_MS : 0, to: end || now }, now);
  const hasPassed = !!end && now > end && !isHeld && speed <= 1;
  useEffect(() => void (isListed || setMoment(now)), [seeks]);
  useEffect(() => void (hasPassed && setMoment(now)), [hasPassed]);
  useEffect(() => setMoment(now), [shown.moves]);
  return { ...loaded, hasNewer: !!end, showNewest: () => setMoment(0) };
}
