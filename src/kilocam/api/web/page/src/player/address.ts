// The player's part of the address.
import { useEffect, useState } from "preact/hooks";
import { Box, iso } from "../api";
import { queryText, setQuery } from "../route";

export const MAX_CAMERAS = 9;
const REST_MS = 200; // browsers limit how often the address may change

export type Period = { from: number; to: number };

export const isCameraId = (text: string): boolean => /^[a-z0-9_-]+$/.test(text);

export function parseTime(text: string | null): number | null {
  // `Date.parse` finds a date in nearly any text with a digit.
  const time = /^\d{4}-/.test(text ?? "") ? Date.parse(text!) : /^\d{12,13}$/.test(text ?? "") ? Number(text) : NaN;
  return time > 0 && time < Date.UTC(3000) ? time : null;
}

export function parsePeriod(text: string | null): Period | null {
  const [from, to] = (text ?? "").split(",").map(parseTime);
  return from && to && from < Math.min(to, Date.now()) ? { from, to: Math.min(to, Date.now()) } : null;
}

export function parseBox(text: string | null): Box | null {
  const parts = (text ?? "").split(",").map(Number);
  return parts.length === 4 && parts.every((each) => each >= 0 && each <= 1) && parts[2] && parts[3] ? (parts as Box) : null;
}

/** Write values into the address once they rest. */
export function useAddress(values: Record<string, string>): void {
  const [path] = useState(() => location.hash.split("?")[0]);
  useEffect(() => {
    const timer = setTimeout(() => location.hash.split("?")[0] === path && setQuery(values), REST_MS);
    return () => clearTimeout(timer);
  }, Object.values(values));
}

export type Selection = {
  clip: Period | null;
  erases: boolean; // the clip is to be erased, not saved
  words: string;
  area: Box | null;
  label: string; // only events of this class
  isDrawing: boolean; // the area
  event: string; // the id of the event whose object is marked
  marksAll: boolean; // all objects are
  explains: boolean; // "Why?"
};
export type Select = (change: Partial<Selection>) => void;

export function useSelection(query: URLSearchParams): [Selection, Select] {
  const [selection, setSelection] = useState<Selection>(() => ({
    clip: parsePeriod(query.get("clip")),
    erases: query.get("erase") === "1",
    words: query.get("q") ?? "",
    area: query.get("with") ? null : parseBox(query.get("box")),
    label: query.get("class") ?? "",
    isDrawing: false,
    event: query.get("event") ?? "",
    marksAll: query.get("objects") === "all",
    explains: !query.get("with") && query.get("why") === "1",
  }));
  const { clip, erases, words, area, label, event, marksAll, explains } = selection;
  useAddress({
    clip: clip ? `${iso(clip.from)},${iso(clip.to)}` : "",
    erase: clip && erases ? "1" : "",
    q: words,
    box: area?.join() ?? "",
    class: label,
    event,
    objects: marksAll ? "all" : "",
    why: explains ? "1" : "",
  });
  return [selection, (change) => setSelection((was) => ({ ...was, ...change }))];
}

/** The player at the start of an event, with its object marked. */
export const linkToEvent = ({ id, camera, start }: { id: string; camera: string; start: string }): string =>
  `#/camera/${camera}?at=${start}&event=${id}`;

/** The player on imported footage, with its summary. */
export const linkToFilm = ({ camera, from, to }: { camera: string; from: string; to: string }): string =>
  `#/camera/${camera}?film=${from},${to}`;

/** The present view with other cameras; `at` is null for live video. */
export function linkToCameras([first, ...others]: string[], at: number | null): string {
  const kept = queryText()
    .split("&")
    .filter((each) => /^(span|q|class|clip|event|objects|why)=/.test(each));
  const query = [at && `at=${iso(at)}`, others.length && `with=${others}`, ...kept].filter(Boolean).join("&");
  return `#/camera/${first}${query && "?"}${query}`;
}
