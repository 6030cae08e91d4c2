// A box that users draw on the picture; in the player, tracks are searched in it.
import { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Box } from "../../api";
import { t } from "../../i18n";
import { Place, clamp, placeIn } from "../gestures";
import { Player } from "../usePlayer";
import { DIRECTIONS } from "./usePictureZoom";

const MIN_SIZE = 0.02;
const STEP = 0.025;
const FIRST: Box = [0.4, 0.4, 0.2, 0.2]; // for the keyboard

function fit([x, y, wide, high]: Box): Box {
  const [width, height] = [clamp(wide, MIN_SIZE, 1), clamp(high, MIN_SIZE, 1)];
  return [clamp(x, 0, 1 - width), clamp(y, 0, 1 - height), width, height].map(
    (each) => +each.toFixed(3),
  ) as Box;
}

const between = (a: Place, b: Place): Box =>
  fit([Math.min(a.x, b.x), Math.min(a.y, b.y), Math.abs(a.x - b.x), Math.abs(a.y - b.y)]);

function cornerOf(event: PointerEvent): Place {
  const { x, y } = placeIn(event.currentTarget, event);
  return { x: clamp(x, 0, 1), y: clamp(y, 0, 1) };
}

/** Width by height of the video or picture beside an element. */
function useAspect(element: RefObject<HTMLElement | null>): number {
  const [aspect, setAspect] = useState(16 / 9);
  useLayoutEffect(() => {
    const stage = element.current!.parentElement!;
    const measure = () => {
      const [video, image] = [stage.querySelector("video"), stage.querySelector("img")];
      if (video?.videoWidth) setAspect(video.videoWidth / video.videoHeight);
      else if (image?.naturalWidth) setAspect(image.naturalWidth / image.naturalHeight);
    };
    const listening = new AbortController();
    for (const name of ["loadedmetadata", "resize", "load"])
      stage.addEventListener(name, measure, { capture: true, signal: listening.signal });
    measure();
    return () => listening.abort();
  }, []);
  return aspect;
}

export function AreaBox({ player: { area, isDrawing, select } }: { player: Player }) {
  const finish = (box: Box) => select({ area: box, words: "", label: "", isDrawing: false });
  const label = t("Box. The arrow keys move it, with shift they change its size. Enter searches.");
  return <BoxFrame {...{ area, isDrawing, label, finish }} />;
}

type Framing = { area: Box | null; isDrawing: boolean; label: string; finish: (box: Box) => void };

/** Lies over the video or picture beside it. */
export function BoxFrame({ area, isDrawing, label, finish }: Framing) {
  const frame = useRef<HTMLDivElement>(null);
  const start = useRef<Place | null>(null);
  const [draft, setDraft] = useState<Box | null>(null);
  useLayoutEffect(() => void (isDrawing && frame.current!.focus({ preventScroll: true })), []);
  const drawing = {
    role: "application" as const,
    tabIndex: 0,
    "aria-label": label,
    onPointerDown: (event: PointerEvent) => {
      frame.current!.setPointerCapture(event.pointerId);
      start.current = cornerOf(event);
    },
    onPointerMove: (event: PointerEvent) =>
      start.current && setDraft(between(start.current, cornerOf(event))),
    onPointerUp: (event: PointerEvent) => {
      if (start.current) finish(between(start.current, cornerOf(event)));
      start.current = null;
      setDraft(null);
    },
    onKeyDown: (event: KeyboardEvent) => {
      const [x, y, width, height] = draft ?? area ?? FIRST;
      const step = DIRECTIONS[event.key];
      if (event.key === "Enter") finish(draft ?? area ?? FIRST);
      else if (!step) return;
      else if (event.shiftKey) setDraft(fit([x, y, width + step.x * STEP, height + step.y * STEP]));
      else setDraft(fit([x + step.x * STEP, y + step.y * STEP, width, height]));
      event.preventDefault();
    },
  };
  const [left, top, width, height] = (draft ?? area ?? []).map((each) => `${each * 100}%`);
  return (
    <div
      ref={frame}
      class="area-frame"
      style={{ "--aspect": String(useAspect(frame)) }}
      data-testid="area"
      {...(isDrawing && drawing)}
    >
      {left && <div style={{ left, top, width, height }} />}
    </div>
  );
}
