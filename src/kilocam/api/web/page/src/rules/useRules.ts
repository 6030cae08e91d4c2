// The rules of a camera, what they counted today, and the one that is being drawn or changed.
import { useEffect, useState } from "preact/hooks";
import { api, iso } from "../api";
import { CountList } from "../operations";
import { Kind, Point, Rule, hasHits } from "./kinds";
import { isTurnedSince } from "./turnedSince";
import { midnight } from "../format";
import { useLoad } from "../ui/useLoad";

const COUNT_MS = 10_000;

/** `corner` is the chosen point, and `rule` the stored rule that the draft replaces. A new one begins with `classes`. */
export type Draft = { kind: Kind; points: Point[]; corner: number; rule?: Rule; classes?: string[] };

export type Rules = {
  rules: Rule[];
  counts?: CountList;
  isLoaded: boolean;
  /** False on a picture from before the camera was turned: rules would lie in the wrong place there. */
  fitPicture: boolean;
  draft: Draft | null;
  draw: (draft: Draft | null) => void;
  reload: () => void;
};

/** `at` is the time of the picture that is shown; none for imported footage, which is not turned. */
type ShownPicture = { at?: number; isLive: boolean; goLive: () => void };

/** The player already says when the camera is gone or the database is away. */
export function useRules(id: string, { at, isLive, goLive }: ShownPicture): Rules {
  const [draft, draw] = useState<Draft | null>(null);
  const { data, reload: reloadRules } = useLoad(() => api("list_rules", { id }), [id], COUNT_MS);
  const areas = useLoad(() => api("list_ignored_areas", { id }), [id], COUNT_MS);
  const ignored = areas.data?.items.map((area): Rule => ({ ...area, kind: "ignore" })) ?? [];
  const rules: Rule[] = [...(data?.items ?? []), ...ignored];
  const reload = () => [reloadRules, areas.reload].forEach((each) => each());
  const counts = useLoad(async () => {
    if (!rules.some(({ kind }) => hasHits(kind))) return undefined;
    return api("count_hits", { id, from: iso(midnight(Date.now())), to: iso(Date.now()) });
  }, [data]).data;
  const fitPicture = !data?.rotated || at === undefined || at >= Date.parse(data.rotated);
  const masksFootage = draft?.kind === "mask" && !isLive && at !== undefined;
  const turns = useLoad(async () => (masksFootage ? (await api("list_turned_away", { id })).items : []), [id, masksFootage]);
  const needsLive = !!draft && !isLive && (!fitPicture || (masksFootage && isTurnedSince(turns.data ?? [], at!)));
  useEffect(() => void (needsLive && goLive()), [needsLive]);
  return { rules, counts, isLoaded: !!data, fitPicture, draft, draw, reload };
}
