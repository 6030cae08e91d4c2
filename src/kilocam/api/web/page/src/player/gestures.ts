// Tap, drag, pinch and wheel on an element, with places as fractions of its size.
import { useRef } from "preact/hooks";

const TAP_PX = 6;
const LINE_PX = 30;

export type Place = { x: number; y: number };
type Gestures = {
  onTap: (place: Place) => void;
  /** What was at `from` is now at `to`, and `factor` times as large. */
  onMove: (from: Place, to: Place, factor: number) => void;
};

export const clamp = (value: number, least: number, most: number): number =>
  Math.min(most, Math.max(least, value));

export function placeIn(element: EventTarget | null, { x, y }: Place): Place {
  const { left, top, width, height } = (element as Element).getBoundingClientRect();
  return { x: (x - left) / width, y: (y - top) / height };
}

export const wheelPixels = (event: WheelEvent, delta: number): number =>
  delta * (event.deltaMode ? LINE_PX : 1);

/** A pinch on a touchpad comes as small steps of a wheel with the control key. */
export const wheelFactor = (event: WheelEvent): number =>
  clamp(Math.exp(-wheelPixels(event, event.deltaY) / (event.ctrlKey ? 100 : 400)), 0.5, 2);

const distance = (a: Place, b: Place): number => Math.max(1, Math.hypot(a.x - b.x, a.y - b.y));
const middle = (a: Place, b = a): Place => ({ x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 });

/** The event handlers for the element. */
export function useGestures({ onTap, onMove }: Gestures) {
  const pointers = useRef(new Map<number, Place>()).current;
  const isTap = useRef(false);
  return {
    onPointerDown: (event: PointerEvent) => {
      if (event.button !== 0) return;
      if (event.isPrimary) pointers.clear();
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      pointers.set(event.pointerId, event);
      isTap.current = pointers.size === 1;
    },
    onPointerMove: (event: PointerEvent) => {
      const before = pointers.get(event.pointerId);
      if (!before || (isTap.current && distance(before, event) < TAP_PX)) return;
      isTap.current = false;
      const other = [...pointers.values()].find((each) => each !== before);
      const placeOf = (point: Place) => placeIn(event.currentTarget, middle(point, other));
      pointers.set(event.pointerId, event);
      onMove(placeOf(before), placeOf(event), other ? distance(event, other) / distance(before, other) : 1);
    },
    onPointerUp: (event: PointerEvent) => {
      if (pointers.delete(event.pointerId) && isTap.current) onTap(placeIn(event.currentTarget, event));
    },
    onPointerCancel: (event: PointerEvent) => void pointers.delete(event.pointerId),
  };
}
