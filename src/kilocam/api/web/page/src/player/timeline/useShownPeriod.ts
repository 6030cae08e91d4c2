// The time that the strip shows. It follows the video until the user moves it away.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { iso } from "../../api";
import { Period, parseTime, useAddress } from "../address";
import { clamp } from "../gestures";
import { Playback } from "../usePlayback";

const SPAN_MS = 600_000;
const MIN_SPAN_MS = 30_000;
const MAX_SPAN_MS = 7 * 86_400_000;
const FUTURE_SHARE = 0.04; // the newest moment stands a little inside the strip

/** `moves` counts the changes that need new data at once, unlike the passing of time. */
export type ShownPeriod = Period & { moves: number };
type State = ShownPeriod & { endsNow: boolean; isMoved: boolean };

export const contains = ({ from, to }: Period, at: number): boolean => from <= at && at <= to;
export const shareOf = ({ from, to }: Period, at: number): number => (at - from) / (to - from);
export const timeAt = ({ from, to }: Period, share: number): number => from + share * (to - from);

/** The period that has a moment at a share of its width, but does not reach into the future. */
export function place(at: number, share: number, wantedSpan: number, moves: number, isMoved = false): State {
  const span = Math.round(clamp(wantedSpan, MIN_SPAN_MS, MAX_SPAN_MS));
  const latest = Date.now() + span * FUTURE_SHARE;
  const end = at + (1 - share) * span;
  const to = Math.round(Math.min(latest, end));
  return { from: to - span, to, moves, endsNow: end >= latest, isMoved: isMoved && end < latest };
}

const around = ({ from, to }: Period, moves: number): State =>
  place((from + to) / 2, 0.5, 3 * (to - from), moves);

/** The whole film, or the beginning of one that is longer than the strip can be. */
const fit = ({ from, to }: Period): State => place(from, FUTURE_SHARE, (to - from) / (1 - 2 * FUTURE_SHARE), 0);

export function useShownPeriod(
  query: URLSearchParams,
  { now, isLive, seeks }: Playback,
  clip: Period | null,
  film: Period | null,
) {
  const [state, setState] = useState(() => {
    const span = Number(query.get("span")) * 1000 || SPAN_MS;
    const end = parseTime(query.get("end"));
    const share = query.has("span") ? 0.5 : 0.25;
    const fitted = film && !end && !clip && fit(film);
    if (fitted && (!query.has("span") || Math.abs(fitted.to - fitted.from - span) < 1000)) return fitted;
    return end ? place(end, 1, span, 0, true) : clip ? around(clip, 0) : place(now, share, span, 0);
  });
  const span = state.to - state.from;
  const last = useRef({ now, seeks });
  useLayoutEffect(() => {
    const hasSought = last.current.seeks !== seeks;
    const follows = hasSought || contains(state, last.current.now);
    last.current = { now, seeks };
    if (clip) return; // its handles must stand still
    if (isLive && (state.endsNow || hasSought))
      setState(place(now, 0, span, state.moves + Number(hasSought)));
    else if (follows && !contains(state, now)) setState(place(now, 0.25, span, state.moves + 1));
  }, [now, seeks]);
  useAddress({
    span: span === SPAN_MS ? "" : String(Math.round(span / 1000)),
    end: state.isMoved ? iso(state.to) : "",
  });
  const setSpan = (next: number) => {
    if (contains(state, now)) setState(place(now, isLive ? 0 : 0.5, next, state.moves + 1));
    else setState(place(timeAt(state, 0.5), 0.5, next, state.moves + 1, true));
  };
  return {
    ...{ ...state, span, setSpan },
    frame: (period: Period) => setState(around(period, state.moves + 1)),
    /** Bring the time at one share of the width to another, enlarged by `factor`. */
    move: (from: number, to: number, factor = 1) =>
      setState((was) => place(timeAt(was, from), to, (was.to - was.from) / factor, was.moves + 1, true)),
  };
}
