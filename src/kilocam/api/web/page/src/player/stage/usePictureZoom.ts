// The enlargement of the picture. Its place is in fractions of the stage.
import { useState } from "preact/hooks";
import { Place, clamp } from "../gestures";

const MAX_SCALE = 12;
const WHOLE = { scale: 1, left: 0, top: 0 };
export const CENTRE = { x: 0.5, y: 0.5 };
export const DIRECTIONS: Record<string, Place> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

export function usePictureZoom() {
  const [state, setState] = useState(WHOLE);
  const move = (from: Place, to: Place, factor: number) =>
    setState((was) => {
      const scale = clamp(was.scale * factor, 1, MAX_SCALE);
      const shift = (edge: number, axis: keyof Place) =>
        clamp(to[axis] - ((from[axis] - edge) * scale) / was.scale, 1 - scale, 0);
      return { scale, left: shift(was.left, "x"), top: shift(was.top, "y") };
    });
  return {
    ...{ ...state, move },
    isZoomed: state.scale > 1.01,
    enlarge: (factor: number, around = CENTRE) => move(around, around, factor),
    reset: () => setState(WHOLE),
  };
}
