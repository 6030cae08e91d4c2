// Which of some events the team has seen. Review has the same marks.
import { api } from "../api";
import { attempt } from "../ui/Dialog";
import { recountUnseen } from "../review/UnseenBadge";
import { useLoad } from "../ui/useLoad";

const BATCH = 100;

/** Who has seen each of the seen events. */
export async function loadSeen(ids: string[]): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (let at = 0; at < ids.length; at += BATCH) {
    const { events, seen_by } = await api("list_seen_events", { events: ids.slice(at, at + BATCH).join() });
    events.forEach((id, number) => found.set(id, seen_by[number]!));
  }
  return found;
}

export function useReviewed(ids: string[]): [string[], (events: string[], seen: boolean) => void] {
  const { data = [], reload } = useLoad(async () => [...(await loadSeen(ids)).keys()], [ids.join()]);
  const mark = (events: string[], seen: boolean) =>
    attempt(() => api("mark_events_seen", { events, seen }).then(reload).then(recountUnseen))();
  return [data, mark];
}
