// The rules of a camera, what they counted today, and the one that is being drawn or changed.
import { useEffect, useState } from "preact/hooks";
import { api, iso } from "../api";
import { CountList } from "../operations";
import { Kind, Point, Rule, hasHits } from "./kinds";
import { midnight } from "../format";
import { t } from "../i18n";
import { announce } from "../ui/Dialog";
import { useLoad } from "../ui/useLoad";

const COUNT_MS = 10_000;
const TURNS_MS = 1000;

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
  const loadView = async () => (masksFootage ? (await api("list_turned_away", { id })).view_since : null);
  const viewSince = useLoad(loadView, [id, masksFootage], masksFootage ? TURNS_MS : 0).data;
  // A mask counts for the view that the camera has when it is saved, so it must be drawn on that view.
  const showsOtherView = masksFootage && !!viewSince && at < Date.parse(viewSince);
  const needsLive = !!draft && !isLive && (!fitPicture || showsOtherView);
  useEffect(() => {
    if (!needsLive) return;
    goLive();
    announce(t("The camera was turned after that moment, so draw on its live picture."));
  }, [needsLive]);
  return { rules, counts, isLoaded: !!data, fitPicture, draft, draw, reload };
}
