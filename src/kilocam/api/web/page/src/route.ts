// The address holds what the page shows, so that back, reload and sent links work.
import { useLayoutEffect, useState } from "preact/hooks";

export type Route = { place: string; id: string; query: URLSearchParams; visit: number; reloads: number };

/** An event of the window: the past has changed, so nothing that was loaded may be shown again. */
export const VIEW_RELOADED = "kilocam-view";
let reloads = 0;

/** Build the view anew from its address. An open dialog stays. */
export function reloadView(): void {
  reloads++;
  dispatchEvent(new Event(VIEW_RELOADED));
}

/** All after the first question mark: a typed question has one too. */
export const queryText = (): string => location.hash.replace(/^[^?]*\??/, "");

export function readRoute(visit: number): Route {
  const [, place = "", id = ""] = location.hash.split("?")[0]!.split("/");
  // A plus belongs to a time zone; `setQuery` writes spaces as %20.
  return { place, id, query: new URLSearchParams(queryText().replaceAll("+", "%2B")), visit, reloads };
}

/** Change the address of the present view without a step in the history; empty values go. */
export function setQuery(values: Record<string, string>): void {
  const present = Object.fromEntries(readRoute(0).query);
  // Chromium drops the state of the history if the address changes during a reload.
  if (Object.entries(values).every(([name, value]) => (present[name] ?? "") === value)) return;
  const all = Object.entries({ ...present, ...values });
  const query = all
    .filter(([, value]) => value)
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  const hash = (location.hash.split("?")[0] || "#/") + (query.length ? `?${query.join("&")}` : "");
  try {
    history.replaceState(history.state, "", hash);
  } catch {
    // Safari allows 100 changes in 10 s; the next one corrects the address.
  }
}

const scrolled = new Map<string, number>();
const keyOf = (hash: string): string => hash.replace(/^#\/?/, "");

/** Scroll to where this view was left, once its content is there. A new view begins at `start`, or at its top. */
export function restoreScroll(start?: Element | null): void {
  const top = scrolled.get(keyOf(location.hash));
  if (start && top === undefined) start.scrollIntoView();
  else scrollTo(0, top ?? 0);
}

const isPlayer = (hash: string): boolean => hash.startsWith("#/camera/");
let origin = "";

/** The view from which the player was opened, with its filters; empty for the live view. */
export const playerOrigin = (): string => history.state?.origin ?? "";

/** The step in the history keeps the origin, so that it outlasts a reload and the browser's "back". */
function noteOrigin(left: string): void {
  if (!isPlayer(location.hash)) return;
  origin = history.state?.origin ?? (isPlayer(left) ? origin : keyOf(left) && left);
  history.replaceState({ origin }, "");
}

export function useRoute(): Route {
  const [route, setRoute] = useState(() => readRoute(0));
  useLayoutEffect(() => {
    const moved = ({ oldURL }: HashChangeEvent) => {
      const left = new URL(oldURL).hash;
      scrolled.set(keyOf(left), scrollY);
      noteOrigin(left);
      setRoute(({ visit }) => readRoute(visit + 1));
    };
    const reloaded = () => {
      scrolled.set(keyOf(location.hash), scrollY);
      setRoute(({ visit }) => readRoute(visit));
    };
    origin = playerOrigin();
    addEventListener("hashchange", moved);
    addEventListener(VIEW_RELOADED, reloaded);
    return () => {
      removeEventListener("hashchange", moved);
      removeEventListener(VIEW_RELOADED, reloaded);
    };
  }, []);
  useLayoutEffect(restoreScroll, [route]);
  return route;
}
