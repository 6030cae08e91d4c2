// The health of the installation. The top bar and the page Health share one request.
import { useEffect, useState } from "preact/hooks";
import { CircleCheck, CircleHelp, CircleMinus, TriangleAlert } from "lucide-preact";
import { HealthOut } from "../operations";
import { Loaded, untilNext, useLoad } from "../ui/useLoad";
import { api } from "../api";
import { faultsOf } from "../live/cameraState";
import { useShared } from "../session";
import { t } from "../i18n";

const BRIEF_MS = 30_000;
const FULL_MS = 15_000;
const CHANGED_MS = 3000; // the server keeps its result for 2 s
const GIVE_UP_MS = 20_000; // a dead network answers nothing for minutes

export const STATE_ICONS = {
  well: CircleCheck,
  problems: TriangleAlert,
  unchecked: CircleHelp,
  off: CircleMinus,
};

const load = (brief: boolean) =>
  new Promise<HealthOut>((resolve, reject) => {
    const timer = setTimeout(reject, GIVE_UP_MS, new Error(t("The server does not answer")));
    void api("get_health", { brief })
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });

/** It asks again soon after the number of camera faults has changed. */
function useHealth(brief: boolean, isWanted = true): Loaded<HealthOut | undefined> {
  const everyMs = () => (isWanted ? untilNext(brief ? BRIEF_MS : FULL_MS) : 0);
  const health = useLoad(async () => (isWanted ? load(brief) : undefined), [isWanted], everyMs);
  const faults = useShared().cameras.flatMap(faultsOf).length;
  useEffect(() => {
    if (!health.data || document.hidden) return;
    const timer = setTimeout(health.reload, CHANGED_MS);
    return () => clearTimeout(timer);
  }, [faults]);
  return health;
}

let tellTopBar: ((health?: Loaded<HealthOut | undefined>) => void) | undefined;

export function useFullHealth(): Loaded<HealthOut | undefined> {
  const health = useHealth(false);
  useEffect(() => tellTopBar?.(health.data && health), [health.data, health.trouble]);
  useEffect(() => () => tellTopBar?.(undefined), []);
  return health;
}

export function useBriefHealth(): Loaded<HealthOut | undefined> {
  const [ofPage, setOfPage] = useState<Loaded<HealthOut | undefined>>();
  tellTopBar = setOfPage;
  const own = useHealth(true, !ofPage);
  return ofPage ?? own;
}

let newest: Loaded<HealthOut | undefined> | undefined;

/** Until its own answer comes, the page says what the top bar says. An answer that could not be renewed never says that all is well. */
export function verdictOf(health: Loaded<HealthOut | undefined>): [HealthOut["state"], string] {
  if (health.data || health.trouble) newest = health;
  if (!newest) return ["unchecked", t("Checking…")];
  const { data, trouble } = newest;
  if (data?.count) return ["problems", data.count === 1 ? t("1 problem") : t("{0} problems", data.count)];
  return data?.state === "well" && !trouble ? ["well", t("All is well")] : ["unchecked", t("Not all checked")];
}
