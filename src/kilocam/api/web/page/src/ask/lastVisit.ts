// When the user's previous visit ended, for "since I was away". Each browser keeps its own.
import { useLayoutEffect } from "preact/hooks";
import { iso } from "../api";
import { SessionOut } from "../operations";

/** A visit ends with the last key or click before such a pause, even if the page stays open. */
const PAUSE_MS = 30 * 60_000;
const ACTIONS = ["pointerdown", "keydown"];

const keyOf = ({ tenant, user }: SessionOut): string => `visit ${tenant} ${user}`;

/** The times of the last action and of the end of the previous visit; 0 if there was none. */
const readVisits = (key: string): number[] => (localStorage.getItem(key) ?? "").split(" ").map(Number);

export function useVisitRecord(session: SessionOut): void {
  const key = keyOf(session);
  useLayoutEffect(() => {
    const record = () => {
      const [active = 0, ended = 0] = readVisits(key);
      localStorage.setItem(key, `${Date.now()} ${Date.now() - active > PAUSE_MS ? active : ended}`);
    };
    record();
    for (const action of ACTIONS) addEventListener(action, record, true);
    return () => ACTIONS.forEach((action) => removeEventListener(action, record, true));
  }, [key]);
}

export function lastVisit(session: SessionOut): string | null {
  const [, ended] = readVisits(keyOf(session));
  return ended ? iso(ended) : null;
}
