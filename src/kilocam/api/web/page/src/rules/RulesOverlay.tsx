// The rules over a camera's picture, where they are drawn and moved.
import { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Draft, Rules } from "./useRules";
import { KINDS, Kind, Point, pointsOf } from "./kinds";
import { addCorner, dragLine, moveCorner, moveShape, pressKey } from "./drawing";
import { labelFont, placeLabels } from "./ruleLabels";
import { t } from "../i18n";

const CORNER_PX = 5;
const REACH_PX = { mouse: 12, finger: 22 };
const TAP_PX = 6; // a pointer that goes further drags
const ARROW_PX = 38;

export const DRAWING_KEYS = t(
  "Enter adds a corner, Space chooses the next, Delete removes it. Arrows move it, with Shift all.",
);

/** The picture keeps its shape in the stage, as the drawing does (`contain`). */
export function RulesOverlay({ rules, draft, draw }: Rules) {
  const svg = useRef<SVGSVGElement>(null);
  const picture = usePicture(svg);
  const { width, height, unit } = picture;
  const drawn = draft && KINDS[draft.kind].shape ? draft : null;
  const handlers = useDrawing(svg, picture, drawn, draw);
  const others = rules.filter(({ name }) => name !== drawn?.rule?.name);
  const text = { transform: `scale(${unit})`, style: { font: labelFont() } };
  useLayoutEffect(() => void (drawn && svg.current!.focus()), [!drawn]);
  return (
    <svg
      ref={svg}
      class={drawn ? "rules drawing" : "rules"}
      viewBox={`0 0 ${width} ${height}`}
      data-testid="rules-over"
      role={drawn ? "application" : undefined}
      aria-label={drawn ? DRAWING_KEYS : undefined}
      tabindex={drawn ? 0 : undefined}
      {...handlers}
    >
      {others.map((rule) => (
        <g key={rule.name} class={rule.kind}>
          <Outline kind={rule.kind} points={pointsOf(rule)} {...picture} />
        </g>
      ))}
      {placeLabels(others, width / unit, height / unit).map((label) => (
        <text key={label.name} x={label.x} y={label.y} {...text}>
          {label.text}
        </text>
      ))}
      {drawn && (
        <g class="draft">
          <Outline {...drawn} {...picture} />
          {drawn.points.map(([x, y], n) => (
            <g transform={`translate(${x * width} ${y * height})`}>
              <circle r={(n === drawn.corner ? 1.6 : 1) * CORNER_PX * unit} />
              {drawn.kind === "speed" && (
                <text x={x < 0.5 ? 12 : -20} y={y < 0.5 ? 20 : -10} {...text}>
                  {n + 1}
                </text>
              )}
            </g>
          ))}
        </g>
      )}
    </svg>
  );
}

/** A tap adds a corner. Dragging draws a new line, or moves the corner under the pointer, or else the whole shape. */
function useDrawing(svg: RefObject<SVGSVGElement | null>, picture: Picture, draft: Draft | null, draw: Rules["draw"]) {
  const held = useRef<{ from: Point; before: Draft; isCorner: boolean; hasMoved: boolean } | undefined>(undefined);
  if (!draft) return {};
  const { width, height } = picture;
  const pointOf = ({ clientX, clientY }: PointerEvent): Point => {
    // Not `getScreenCTM`, which in some browsers ignores the zoom of the player.
    const box = svg.current!.getBoundingClientRect();
    const [x, y] = [clientX - box.x - box.width / 2, clientY - box.y - box.height / 2];
    return [0.5 + x / scale() / width, 0.5 + y / scale() / height];
  };
  const scale = (box = svg.current!.getBoundingClientRect()) => Math.min(box.width / width, box.height / height);
  const pixels = (a: Point, b: Point) => scale() * Math.hypot((a[0] - b[0]) * width, (a[1] - b[1]) * height);
  return {
    onPointerDown: (event: PointerEvent) => {
      event.stopPropagation();
      if (!event.isPrimary || event.button) return;
      const from = pointOf(event);
      const away = draft.points.map((point) => pixels(point, from));
      const isCorner = Math.min(...away) < REACH_PX[event.pointerType === "touch" ? "finger" : "mouse"];
      const before = isCorner ? { ...draft, corner: away.indexOf(Math.min(...away)) } : draft;
      held.current = { from, before, isCorner, hasMoved: false };
      svg.current!.setPointerCapture(event.pointerId);
      draw(before);
    },
    onPointerMove: (event: PointerEvent) => {
      if (!held.current || !event.isPrimary) return;
      const [{ from, before, isCorner }, to] = [held.current, pointOf(event)];
      const isNewLine = before.kind === "line" && before.points.length < 2;
      // A finger that slips while it marks an end draws no line.
      const least = isNewLine ? REACH_PX.finger : before.points.length ? TAP_PX : Infinity;
      held.current.hasMoved ||= pixels(from, to) > least;
      if (!held.current.hasMoved) return;
      if (isNewLine) draw(dragLine(before, from, to));
      else draw((isCorner ? moveCorner : moveShape)(before, [to[0] - from[0], to[1] - from[1]]));
    },
    onPointerUp: () => {
      const was = held.current;
      held.current = undefined;
      if (was && !was.isCorner && !was.hasMoved) draw(addCorner(draft, was.from));
    },
    onPointerCancel: () => (held.current = undefined),
    onKeyDown: (event: KeyboardEvent) => {
      const next = pressKey(draft, event);
      if (!next) return;
      event.preventDefault();
      draw(next);
    },
  };
}

function Outline({ kind, points, width, height, unit }: Picture & { kind: Kind; points: Point[] }) {
  const path = points.map(([x, y]) => `${x * width},${y * height}`).join(" ");
  if (kind !== "line") return path ? <polygon points={path} /> : null;
  const hasLength = new Set(points.map(String)).size === 2;
  return (
    <>
      <polyline points={path} />
      {hasLength && <Arrow {...{ points, width, height, unit }} />}
    </>
  );
}

/** From a line's middle to the right of who goes along it: where `left_to_right` leads. */
function Arrow({ points: [a, b], width, height, unit }: Picture & { points: Point[] }) {
  const degrees = (Math.atan2((b![1] - a![1]) * height, (b![0] - a![0]) * width) * 180) / Math.PI;
  const [x, y] = [((a![0] + b![0]) / 2) * width, ((a![1] + b![1]) / 2) * height];
  const transform = `translate(${x} ${y}) rotate(${degrees}) scale(${ARROW_PX * unit})`;
  return <path class="arrow" d="M-.08 0V.55H-.3L0 1L.3 .55H.08V0Z" transform={transform} />;
}

type Picture = { width: number; height: number; unit: number }; // unit: what a pixel on the screen is

/** The size of the stage's video as soon as it is known, and how large it stands on the screen. */
function usePicture(svg: RefObject<SVGSVGElement | null>): Picture {
  const [[width, height], setSize] = useState<[number, number]>([1600, 900]);
  const [stage, setStage] = useState<[number, number]>([1600, 900]);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry!.contentRect;
      if (width && height) setStage([width, height]);
    });
    observer.observe(svg.current!);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    const stage = svg.current!.parentElement!;
    const look = () => {
      const video = stage.querySelector("video");
      if (video?.videoWidth) setSize([video.videoWidth, video.videoHeight]);
    };
    look();
    const kinds = ["loadedmetadata", "resize"]; // neither bubbles
    for (const kind of kinds) stage.addEventListener(kind, look, true);
    return () => {
      for (const kind of kinds) stage.removeEventListener(kind, look, true);
    };
  }, []);
  return { width, height, unit: Math.max(width / stage[0], height / stage[1]) };
}
