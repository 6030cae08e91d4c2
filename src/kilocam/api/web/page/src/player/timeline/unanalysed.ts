// The recorded time that was not analysed, and why.
import { Footage, api } from "../../api";
import { t } from "../../i18n";
import { UnanalysedOut } from "../../operations";
import { Period } from "../address";
import { PeriodLoad, renewalMs, usePeriodLoad } from "./usePeriodLoad";
import { ShownPeriod } from "./useShownPeriod";

/** Between skipped windows lie others, so `missedMs` may be less than its length. */
export type Unanalysed = Period & { cause: string; missedMs: number };

const CAUSES: Record<string, string> = {
  waiting: t("Not analysed yet"),
  overload: t("Not analysed: the machine was too busy"),
  too_old: t("Not analysed: the machine was too busy"),
};

export const explainUnanalysed = ({ cause }: Unanalysed): string => CAUSES[cause] ?? t("Not analysed");

/** Live analysis still comes to what waits, and an unknown codec stays unknown. */
export const canBeAnalysed = ({ cause }: Unanalysed): boolean => cause !== "waiting" && cause !== "codec";

export const sumMissed = (parts: Unanalysed[]): number => parts.reduce((sum, { missedMs }) => sum + missedMs, 0);

/** The parts that have footage. As in answers, some seconds without windows do not count. */
export function cutToFootage({ items, usual_s }: UnanalysedOut, { ranges, at_site }: Pick<Footage, "ranges" | "at_site">): Unanalysed[] {
  const recorded = [...ranges, ...at_site].map(({ start, end }) => [Date.parse(start), Date.parse(end)] as const);
  return items.flatMap(({ start, end, cause, skipped_s }) => {
    const [first, last] = [Date.parse(start), Date.parse(end)];
    const parts = recorded
      .filter(([from, to]) => from < last && first < to)
      .map(([from, to]) => ({ from: Math.max(from, first), to: Math.min(to, last) }));
    const length = parts.reduce((sum, { from, to }) => sum + to - from, 0);
    if (skipped_s === null && length <= usual_s * 1000) return [];
    const share = Math.min(1, ((skipped_s ?? Infinity) * 1000) / length);
    return parts.map((part) => ({ ...part, cause, missedMs: share * (part.to - part.from) }));
  });
}

/** One entry for each camera; null where the server cannot tell, such as for a site that does not answer. */
export const useUnanalysed = (ids: string[], shown: ShownPeriod, analyses: number): PeriodLoad<(UnanalysedOut | null)[]> =>
  usePeriodLoad(ids.join(), { ...shown, moves: shown.moves + analyses }, 3 * renewalMs(shown), (range) =>
    Promise.all(ids.map((id) => api("list_unanalysed", { id, ...range }).catch(() => null))),
  );
