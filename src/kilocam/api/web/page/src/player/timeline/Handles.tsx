// What is dragged along the strip: the playhead, and both ends of a clip.
import { useRef } from "preact/hooks";
import { formatClock } from "../../format";
import { t } from "../../i18n";
import { Period } from "../address";
import { clamp, placeIn } from "../gestures";
import { Player } from "../usePlayer";
import { contains, shareOf, timeAt } from "./useShownPeriod";

const SECOND_MS = 1000;
const MAX_CLIP_MS = 3_600_000;
const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 };

const percent = (share: number): string => `${100 * clamp(share, 0, 1)}%`;

/** Handlers for a child of the strip. With `grip`, its time, it does not jump to the pointer. */
function useDrag(
  { shown, playback }: Player,
  onDrag: (at: number) => void,
  onDrop: (at: number) => void,
  grip?: number,
) {
  const offset = useRef<number | null>(null);
  const pointed = (event: PointerEvent) =>
    timeAt(shown, placeIn((event.currentTarget as Element).parentElement, event).x);
  const report = (tell: (at: number) => void) => (event: PointerEvent) => {
    if (offset.current !== null) tell(clamp(pointed(event) + offset.current, shown.from, shown.to));
  };
  return {
    onPointerDown: (event: PointerEvent) => {
      if (event.button !== 0) return;
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      offset.current = grip === undefined ? 0 : clamp(grip, shown.from, shown.to) - pointed(event);
    },
    onPointerMove: report(onDrag),
    onPointerUp: report(onDrop),
    onLostPointerCapture: () => {
      offset.current = null;
      playback.scrub(null);
    },
  };
}

/** The keyboard moves it through the strip, which is the slider. */
export function Playhead({ player }: { player: Player }) {
  const { shown, playback } = player;
  const at = playback.scrubbed ?? playback.now;
  const drag = useDrag(player, playback.scrub, playback.seek);
  if (playback.scrubbed === null && !contains(shown, at)) return null;
  return (
    <div class="playhead" data-testid="playhead" style={{ left: percent(shareOf(shown, at)) }} {...drag} />
  );
}

type ClipProps = { player: Player; clip: Period };

export function ClipHandles({ player, clip }: ClipProps) {
  const [left, right] = [
    percent(shareOf(player.shown, clip.from)),
    percent(1 - shareOf(player.shown, clip.to)),
  ];
  return (
    <>
      <div class="clip-range" style={{ left, right }} />
      <ClipHandle {...{ player, clip }} end="from" />
      <ClipHandle {...{ player, clip }} end="to" />
    </>
  );
}

function ClipHandle({ player, clip, end }: ClipProps & { end: keyof Period }) {
  const { shown, playback, select } = player;
  const longest = player.erases ? clip.to : MAX_CLIP_MS; // an erasure has no limit
  const least = end === "from" ? clip.to - longest : clip.from + SECOND_MS;
  const most = end === "from" ? clip.to - SECOND_MS : Math.min(Date.now(), clip.from + longest);
  const moveTo = (wanted: number): number => {
    const at = clamp(Math.round(wanted / SECOND_MS) * SECOND_MS, least, most);
    select({ clip: { ...clip, [end]: at } });
    return at;
  };
  const drop = (wanted: number) => {
    const at = moveTo(wanted);
    playback.pauseAt(at);
    if (wanted <= shown.from || wanted >= shown.to) shown.frame({ ...clip, [end]: at });
  };
  const pressed = (event: KeyboardEvent) => {
    const step = STEPS[event.key];
    if (!step) return;
    event.preventDefault();
    drop(clip[end] + step * SECOND_MS * (event.shiftKey ? 10 : 1));
  };
  return (
    <div
      class={`clip-handle ${end}`}
      style={{ left: percent(shareOf(shown, clip[end])) }}
      role="slider"
      tabIndex={0}
      aria-label={end === "from" ? t("Start of the clip") : t("End of the clip")}
      aria-valuemin={least}
      aria-valuemax={most}
      aria-valuenow={clip[end]}
      aria-valuetext={formatClock(clip[end])}
      onKeyDown={pressed}
      {...useDrag(player, (at) => playback.scrub(moveTo(at)), drop, clip[end])}
    />
  );
}
