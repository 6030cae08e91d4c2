// Events and alerts have the fixed name of a zone. People read its title.
import { api } from "../api";
import { ZoneOut } from "../operations";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";

const FRESH_MS = 30_000;
const MADE_UP = /^rule-[a-z0-9]{10,}$/; // the name of a rule whose title makes none
let shared: { at: number; zones: Promise<ZoneOut[]> } | undefined;

export const forgetZones = (): void => (shared = undefined);

/** One request serves all cards of a view. */
function loadZones(): Promise<ZoneOut[]> {
  if (!shared || Date.now() - shared.at > FRESH_MS)
    shared = { at: Date.now(), zones: api("list_zones", {}).then(({ items }) => items) };
  return shared.zones;
}

/** The titles of the zones with a name, at some cameras or at all. A removed zone has only its name. */
export function titleZone(zones: Pick<ZoneOut, "name" | "title" | "camera">[], name: string, cameras: string[] = []): string {
  const named = zones.filter((each) => each.name === name && (!cameras.length || cameras.includes(each.camera)));
  return [...new Set(named.map(({ title }) => title))].join(" / ") || (MADE_UP.test(name) ? t("Zone") : name);
}

export function useZoneTitle(): (name: string, cameras?: string[]) => string {
  const zones = useLoad(loadZones).data ?? [];
  return (name, cameras) => titleZone(zones, name, cameras);
}
