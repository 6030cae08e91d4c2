// Data from the server for a component.
import { useEffect, useState } from "preact/hooks";

export type Loaded<T> = { data?: T; trouble: string; reload: () => void };

/** Load when `inputs` change, and again every `everyMs` while the tab is visible. Old data stays meanwhile. */
export function useLoad<T>(load: () => Promise<T>, inputs: unknown[] = [], everyMs = 0): Loaded<T> {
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
      await load().then(
        (data) => current && setState({ data, trouble: "" }),
        (error: Error) => current && setState(({ data }) => ({ data, trouble: error.message })),
      );
      if (current && everyMs) timer = window.setTimeout(again, everyMs);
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
