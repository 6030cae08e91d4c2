// Data for the time that the strip shows, with one request at a time however fast it is dragged.
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, iso } from "../../api";
import { countCorrections } from "../../corrections/changes";
import { clamp } from "../gestures";
import { ShownPeriod } from "./useShownPeriod";

const CHECK_MS = 200;
export const SELDOM_MS = 60_000;

export type PeriodLoad<T> = { data?: T; trouble?: ApiError };
type Load<T> = (range: { from: string; to: string }) => Promise<T>;

/** A long span hardly changes within seconds. */
export const renewalMs = ({ from, to }: ShownPeriod): number => clamp((to - from) / 400, 4000, SELDOM_MS);

/** Data stays while the period moves, and goes when `subject` changes. An empty one loads nothing. */
export function usePeriodLoad<T>(
  subject: string,
  shown: ShownPeriod,
  everyMs: number,
  load: Load<T>,
): PeriodLoad<T> {
  const [state, setState] = useState<PeriodLoad<T> & { subject?: string }>({});
  const newest = useRef({ shown, everyMs, load });
  newest.current = { shown, everyMs, load };
  useEffect(() => {
    if (!subject) return;
    let [timer, moves, corrections, loadedAt, isCurrent] = [0, NaN, NaN, 0, true];
    const check = async () => {
      const { shown, everyMs, load } = newest.current;
      const isChanged = moves !== shown.moves || corrections !== countCorrections();
      if (!document.hidden && (isChanged || Date.now() - loadedAt >= everyMs)) {
        [moves, corrections] = [shown.moves, countCorrections()];
        const result = await load({ from: iso(shown.from), to: iso(shown.to) }).then(
          (data) => ({ data, trouble: undefined }),
          (trouble: ApiError) => ({ trouble }),
        );
        if (!isCurrent) return;
        setState((was) => ({ ...(was.subject === subject && was), ...result, subject }));
        loadedAt = Date.now();
      }
      timer = window.setTimeout(check, CHECK_MS);
    };
    void check();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [subject]);
  return state.subject === subject ? state : {};
}
