// The player's clock: live or a moment of the past, speed and pause.
import { useLayoutEffect, useState } from "preact/hooks";
import { iso } from "../api";
import { setQuery } from "../route";

const LIVE_MS = 3000; // newer footage may not be stored yet

export type Playback = ReturnType<typeof usePlayback>;

/** A camera without live video has an `end`, which stands for the present. */
export function usePlayback(start: number | null, fps: number, end?: number) {
  const [isLive, setLive] = useState(start === null);
  const [now, setNow] = useState(() => start ?? Date.now()); // of the picture shown
  const [seeks, setSeeks] = useState(0); // counted, because the same moment may be chosen again
  const [scrubbed, scrub] = useState<number | null>(null); // while dragging
  const [speed, setSpeed] = useState(1);
  const [paused, setPaused] = useState(false);
  useLayoutEffect(() => {
    if (!isLive) return;
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [isLive]);
  useLayoutEffect(() => void (paused && setQuery({ at: iso(now) })), [paused]);

  const seek = (wanted: number) => {
    const at = end && wanted >= Date.now() - LIVE_MS ? end - LIVE_MS : wanted;
    const isNow = !end && at >= Date.now() - LIVE_MS;
    scrub(null);
    setQuery({ at: isNow ? "" : iso(at) });
    setLive(isNow);
    setNow(isNow ? Date.now() : at);
    setSeeks((was) => was + 1);
    if (!isNow) return;
    setSpeed(1);
    setPaused(false);
  };
  const pauseAt = (at: number) => {
    seek(Math.min(at, Date.now() - LIVE_MS - 1000));
    setPaused(true);
  };
  return {
    ...{ isLive, now, seeks, scrubbed, speed, paused, setNow, scrub, setSpeed, seek, pauseAt },
    goLive: () => seek(Infinity),
    togglePause: () => (isLive ? pauseAt(now) : setPaused((was) => !was)),
    step: (frames: number) => pauseAt(now + (frames * 1000) / (Math.round(fps) || 15)),
  };
}
