// What analysis saw around the moment shown: the tracks of objects and, for "Why?", each picture.
import { api } from "../../api";
import { AnalysedPictureOut, AnalysisDetailsOut } from "../../operations";
import { Period, Selection } from "../address";
import { PeriodLoad, SELDOM_MS, usePeriodLoad } from "../timeline/usePeriodLoad";
import { Playback } from "../usePlayback";
import { STALE_MS, Track } from "./tracks";

const STEP_MS = 20_000; // a step before the moment and one after it are loaded too
const FRESH_MS = 30_000; // so long, analysis may still add to a moment
const FRESH_RENEWAL_MS = 3000;
const LIVE_RENEWAL_MS = 700;
const SLACK_MS = 300; // windows do not meet exactly
export const SAME_PICTURE_MS = 60;

export type Picture = Omit<AnalysedPictureOut, "at"> & { at: number };
export type AnalysedWindow = Period & { outcome: string; pictures: Picture[] | null };
export type Details = Period & {
  tracks: Track[];
  windows: AnalysedWindow[];
  pictures: Picture[]; // of all windows
  masked: boolean;
};

function parseDetails(answer: AnalysisDetailsOut, period: Period): Details {
  const timed = <T extends { at: string }>(each: T) => ({ ...each, at: Date.parse(each.at) });
  const windows = answer.windows.map(({ start, end, outcome, pictures }) => ({
    from: Date.parse(start),
    to: Date.parse(end),
    outcome,
    pictures: pictures && pictures.map(timed),
  }));
  const tracks = answer.tracks.map((each) => ({ id: each.event_id, label: each.class, sights: each.sights.map(timed) }));
  return { ...period, tracks, windows, pictures: windows.flatMap((each) => each.pictures ?? []), masked: answer.masked };
}

/** One entry for each camera; nothing is loaded while nothing is to be marked. */
export function useAnalysisDetails(
  ids: string[],
  { now, isLive }: Playback,
  { event, marksAll, explains }: Selection,
): PeriodLoad<Details[]> {
  const step = Math.floor(now / STEP_MS);
  const period = { from: isLive ? now - STALE_MS : (step - 1) * STEP_MS, to: (step + 2) * STEP_MS, moves: step };
  const windows = explains && !isLive;
  const subject = marksAll || (!isLive && (event || explains)) ? `${ids} ${windows} ${isLive}` : "";
  const everyMs = isLive ? LIVE_RENEWAL_MS : now > Date.now() - FRESH_MS ? FRESH_RENEWAL_MS : SELDOM_MS;
  return usePeriodLoad(subject, period, everyMs, (range) =>
    Promise.all(
      ids.map(async (id) => parseDetails(await api("get_analysis_details", { id, ...range, windows }), period)),
    ),
  );
}

export const windowAt = ({ windows }: Details, at: number): AnalysedWindow | undefined =>
  windows.filter(({ from, to }) => from <= at && at < to + SLACK_MS).at(-1);

/** The nearest picture that was looked at in the moment's window. */
export function pictureAt(details: Details, at: number): Picture | undefined {
  const distance = (picture: Picture) => Math.abs(picture.at - at);
  const own = windowAt(details, at)?.pictures ?? [];
  const near = details.pictures.filter((each) => own.includes(each) || distance(each) < SAME_PICTURE_MS);
  return near.sort((a, b) => distance(a) - distance(b))[0];
}
