// The strip below the picture. A tap seeks, a drag moves it, wheel and pinch change its span.
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { formatClock, formatDate } from "../../format";
import { t } from "../../i18n";
import { useCameraName } from "../../session";
import { useMedia } from "../../ui/useMedia";
import { Place, clamp, placeIn, useGestures, wheelFactor, wheelPixels } from "../gestures";
import { Player } from "../usePlayer";
import { Lane, drawStrip, laneHeight, stripHeight } from "./drawStrip";
import { ClipHandles, Playhead } from "./Handles";
import { HoverCard } from "./HoverCard";
import { timeAt } from "./useShownPeriod";
import "./timeline.css";

const PAGE_KEYS: Record<string, number> = { PageUp: 0.5, PageDown: -0.5 };

const useLanes = ({ ids, footage, unanalysed, marks, hits, label }: Player): Lane[] =>
  useMemo(
    () =>
      ids.map((id, n) => ({
        footage: footage.data?.[n],
        unanalysed: unanalysed[n] ?? [],
        marks: marks.data?.filter((mark) => mark.camera === id && (!label || mark.label === label)) ?? [],
        hits: hits.data?.items.filter((hit) => hit.camera === id),
      })),
    [footage.data, unanalysed, marks.data, hits.data, label],
  );

export function Timeline({ player }: { player: Player }) {
  const { ids, shown, clip } = player;
  const nameOf = useCameraName();
  const lanes = useLanes(player);
  const [pointed, setPointed] = useState<Place | null>(null);
  const [lanePx, height] = [laneHeight(ids.length), stripHeight(ids.length)];
  const lane = clamp(Math.floor(((pointed?.y ?? 0) * height) / lanePx), 0, ids.length - 1);
  const point = (event: PointerEvent) =>
    setPointed(event.buttons ? null : placeIn(event.currentTarget, event));
  const turn = (event: WheelEvent) => {
    event.preventDefault();
    const { x } = placeIn(event.currentTarget, event);
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (isSideways) shown.move(wheelPixels(event, event.deltaX || event.deltaY) / innerWidth, 0);
    else shown.move(x, x, wheelFactor(event));
  };
  return (
    <div class="player-timeline" style={{ "--lane": `${lanePx}px` }}>
      {player.several && (
        <ul class="lane-names">
          {ids.map((id) => (
            <li key={id} title={nameOf(id)}>
              {nameOf(id)}
            </li>
          ))}
        </ul>
      )}
      <div
        class="lanes"
        style={{ height: `${height}px` }}
        onPointerMove={point}
        onPointerLeave={() => setPointed(null)}
        onWheel={turn}
      >
        <Strip {...{ player, lanes }} />
        <Playhead player={player} />
        {clip && <ClipHandles {...{ player, clip }} />}
        {pointed && <HoverCard id={ids[lane]!} lane={lanes[lane]!} share={pointed.x} shown={shown} />}
      </div>
    </div>
  );
}

function Strip({ player: { shown, playback, marks, hits }, lanes }: { player: Player; lanes: Lane[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [width, setWidth] = useState(0);
  const isLight = useMedia("(prefers-color-scheme: light)");
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry!.contentRect.width));
    observer.observe(canvas.current!);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(
    () => drawStrip(canvas.current!, shown, lanes),
    [lanes, shown.from, shown.to, width, isLight],
  );
  const gestures = useGestures({
    onTap: ({ x }) => playback.seek(timeAt(shown, x)),
    onMove: (from, to, factor) => shown.move(from.x, to.x, factor),
  });
  const pressed = (event: KeyboardEvent) => {
    if (!PAGE_KEYS[event.key]) return;
    event.preventDefault();
    shown.move(0, PAGE_KEYS[event.key]!);
  };
  return (
    <canvas
      ref={canvas}
      role="slider"
      tabIndex={0}
      aria-label={t("Time; left and right move by 10 seconds")}
      aria-valuemin={shown.from}
      aria-valuemax={shown.to}
      aria-valuenow={Math.round(playback.now)}
      aria-valuetext={`${formatDate(playback.now)}, ${formatClock(playback.now)}`}
      data-testid="timeline"
      data-from={shown.from}
      data-to={shown.to}
      data-ranges={lanes[0]!.footage?.ranges.length ?? 0}
      data-gaps={lanes[0]!.footage?.gaps.length ?? 0}
      data-events={
        marks.data && lanes.flatMap((lane) => lane.marks).reduce((sum, mark) => sum + mark.events, 0)
      }
      data-hits={hits.data?.items.length}
      onKeyDown={pressed}
      {...gestures}
    />
  );
}
