// A dot in the navigation, while today or yesterday have unseen incidents.
import { useLayoutEffect } from "preact/hooks";
import { api } from "../api";
import { IncidentCount } from "../operations";
import { shownZone } from "../format";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";

const EVERY_MS = 60_000;
/** A count that has reached its limit costs the server most, and changes least. */
export const FULL_COUNT_MS = 300_000;
const changes = new EventTarget();

export const recountUnseen = (): void => void changes.dispatchEvent(new Event("change"));
export const formatCount = ({ count, more }: IncidentCount): string => `${count}${more ? "+" : ""}`;

export function UnseenBadge() {
  const count = () => api("count_incidents", { unseen: true, timezone: shownZone() });
  const { data, reload } = useLoad(count, [], (found) => (found?.more ? FULL_COUNT_MS : EVERY_MS));
  useLayoutEffect(() => {
    changes.addEventListener("change", reload);
    return () => changes.removeEventListener("change", reload);
  }, []);
  if (!data?.count) return null;
  // Hidden from screen readers, so that the link keeps its name. Review's heading has the number.
  return <i class="unseen-dot" data-testid="unseen-dot" title={t("{0} unseen", formatCount(data))} aria-hidden="true" />;
}
