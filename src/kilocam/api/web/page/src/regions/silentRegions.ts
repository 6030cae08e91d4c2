// The regions that are missing from what the present view shows.
import { useEffect, useState } from "preact/hooks";

const bySource = new Map<string, readonly string[]>();
const changes = new EventTarget();
const all = () => [...new Set([...bySource.values()].flat())].sort().join();

/** The next answer of the same source replaces these names. */
export function noteSilent(names: readonly string[], source = ""): void {
  if (names.length) bySource.set(source, names);
  else if (!bySource.delete(source)) return;
  changes.dispatchEvent(new Event("change"));
}

export function forgetSilent(): void {
  for (const source of bySource.keys()) noteSilent([], source);
}

export function useSilentRegions(): string[] {
  const [, setNames] = useState(all);
  useEffect(() => {
    const update = () => setNames(all());
    update();
    changes.addEventListener("change", update);
    return () => changes.removeEventListener("change", update);
  }, []);
  return all().split(",").filter(Boolean);
}
