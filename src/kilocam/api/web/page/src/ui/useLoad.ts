// Data from the server for a component.
import { useEffect, useState } from "preact/hooks";

export type Loaded<T> = { data?: T; trouble: string; reload: () => void };

/** The wait until the clock's next multiple of an interval. Tabs that ask together share the server's work. */
export const untilNext = (everyMs: number): number => 1.2 * everyMs - ((Date.now() + 0.2 * everyMs) % everyMs);

/** A function chooses each wait by the data, which is undefined after a failure. */
type Interval<T> = number | ((data?: T) => number);

/** Load when `inputs` change, and again every `everyMs` while the tab is visible. Old data stays meanwhile. */
export function useLoad<T>(load: () => Promise<T>, inputs: unknown[] = [], everyMs: Interval<T> = 0): Loaded<T> {
  const [state, setState] = useState<{ data?: T; trouble: string }>({ trouble: "" });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let timer = 0;
    let current = true;
    const again = () => {
      if (document.hidden) document.addEventListener("visibilitychange", again, { once: true });
      else void run();
    };
    const run = async () => {
      let loaded: T | undefined;
      try {
        loaded = await load();
        if (current) setState({ data: loaded, trouble: "" });
      } catch (error) {
        if (current) setState(({ data }) => ({ data, trouble: (error as Error).message }));
      }
      const waitMs = typeof everyMs === "number" ? everyMs : everyMs(loaded);
      if (current && waitMs) timer = window.setTimeout(again, waitMs);
    };
    void run();
    return () => {
      current = false;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", again);
    };
  }, [round, ...inputs]);
  return { ...state, reload: () => setRound((was) => was + 1) };
}
