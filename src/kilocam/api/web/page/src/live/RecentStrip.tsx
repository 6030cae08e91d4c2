// Below the wall: the events of the user's unseen messages, then the last other events.
import { Camera, api, iso } from "../api";
import { EventOut } from "../operations";
import { EventCard } from "../events/EventCard";
import { formatDay, formatMinute, formatWhen } from "../format";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const AGAIN_MS = 20_000; // each new picture costs the server a decoding
const BUSY_AGAIN_MS = 60_000; // where all pictures would be new each time
const MAX_SHOWN = 8;
const MAX_ALERTS = 3;
const MAX_FILTER = 100; // cameras that a request can name
const ALIKE_MS = 300_000;
const DAY_MS = 86_400_000;

type Recent = EventOut & { alert?: string };

async function loadAlerts(cameras: Set<string>): Promise<Recent[]> {
  const unseen = (await api("list_notifications", { limit: 20, about: "visitors" })).items
    .filter((each) => each.event_id && !each.acknowledged && cameras.has(each.camera))
    .slice(0, MAX_ALERTS);
  const events = await Promise.allSettled(unseen.map((each) => api("get_event", { id: each.event_id })));
  return events.flatMap((each, n) => ("value" in each ? { ...each.value, alert: unseen[n]!.rule_name } : []));
}

/** One for each camera, class and five minutes. */
async function loadRecent(ids: string[], isUser: boolean): Promise<Recent[]> {
  const cameras = new Set(ids);
  const camera = ids.length > MAX_FILTER ? "" : ids.join(",");
  const [alerts, { items }] = await Promise.all([
    isUser ? loadAlerts(cameras) : [],
    api("list_events", { camera, from: iso(Date.now() - DAY_MS), limit: 60 }),
  ]);
  const found: Recent[] = [];
  for (const event of [...alerts, ...items.filter((each) => !each.still && !each.text.length)]) {
    const isAlike = ({ camera, class: label, start }: Recent) =>
      camera === event.camera &&
      label === event.class &&
      Math.abs(Date.parse(start) - Date.parse(event.start)) < ALIKE_MS;
    if (cameras.has(event.camera) && event.source !== "health" && !found.some(isAlike)) found.push(event);
  }
  return found.slice(0, MAX_SHOWN);
}

function intervalOf(recent: Recent[] = []): number {
  const oldest = recent[MAX_SHOWN - 1];
  return oldest && Date.now() - Date.parse(oldest.start) < 2 * BUSY_AGAIN_MS ? BUSY_AGAIN_MS : AGAIN_MS;
}

const shortTime = (time: number): string =>
  formatDay(time) === formatDay(Date.now()) ? formatMinute(time) : formatWhen(time);

export function RecentStrip({ cameras }: { cameras: Camera[] }) {
  const { user } = useShared().session;
  const ids = cameras.map(({ id }) => id);
  const recent = useLoad(() => loadRecent(ids, !!user), [ids.join()], intervalOf).data;
  if (!recent?.length) return null;
  return (
    <section class="wall-strip" aria-label={t("Latest events")} data-testid="recent">
      {recent.map((event) => (
        <EventCard key={event.id} event={event} title={event.alert && t("Alert: {0}", event.alert)} when={shortTime(Date.parse(event.start))} />
      ))}
    </section>
  );
}
