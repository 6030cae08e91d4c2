// The cameras that a condition watches, and what is drawn on their pictures.
import { api } from "../api";
import { Condition, RuleOut } from "../operations";
import { Option } from "../ui/Form";
import { hasHits } from "../rules/kinds";
import { titleZone } from "../rules/useZoneTitle";
import { useLoad } from "../ui/useLoad";
import { useShared } from "../session";
import { t } from "../i18n";

/** Each camera is asked for its drawn rules. With more cameras, the user chooses some first. */
const MAX_ASKED = 24;

type Places = Pick<Condition, "cameras" | "groups">;
export type DrawnRule = RuleOut & { camera: string };

/** The names of the chosen cameras and of those in the chosen groups, or of all, by id. */
export function useWatched({ cameras = [], groups = [] }: Places): Map<string, string> {
  const isAll = !cameras.length && !groups.length;
  const watched = useShared().cameras.filter(
    (each) => isAll || cameras.includes(each.id) || each.groups.some((name) => groups.includes(name)),
  );
  return new Map(watched.map(({ id, name }) => [id, name]));
}

/** One option for each name, with the cameras that have it. */
export function optionsOf(drawn: { name: string; title: string; camera: string }[], watched: Map<string, string>): Option[] {
  const found = new Map<string, string[]>();
  for (const { name, camera } of drawn)
    if (watched.has(camera)) found.set(name, [...(found.get(name) ?? []), camera]);
  return [...found].map(([name, at]) => {
    const where = at.length > 2 ? t("{0} cameras", at.length) : at.map((id) => watched.get(id)).join(", ");
    return [name, `${titleZone(drawn, name, at)} (${where})`];
  });
}

export function useZoneOptions(places: Places): Option[] {
  return optionsOf(useLoad(() => api("list_zones", {})).data?.items ?? [], useWatched(places));
}

/** The rules with hits at these cameras. A camera that does not answer has none. */
export function useDrawnRules(places: Places, isWanted = true): DrawnRule[] {
  const watched = [...useWatched(places).keys()];
  const isChosen = !!places.cameras?.length;
  const asked = isWanted && (isChosen || watched.length <= MAX_ASKED) ? watched.slice(0, MAX_ASKED) : [];
  const rulesOf = async (camera: string) =>
    (await api("list_rules", { id: camera })).items.map((rule) => ({ ...rule, camera }));
  const { data = [] } = useLoad(() => Promise.allSettled(asked.map(rulesOf)), [asked.join()]);
  return data.flatMap((each) => (each.status === "fulfilled" ? each.value : [])).filter(({ kind }) => hasHits(kind));
}
