// Changes of a draft's shape. Points are fractions of the picture.
import { Draft } from "./useRules";
import { KINDS, Point } from "./kinds";

const STEPS: Record<string, Point> = {
  ArrowLeft: [-0.02, 0],
  ArrowRight: [0.02, 0],
  ArrowUp: [0, -0.02],
  ArrowDown: [0, 0.02],
};

const inside = (point: Point) =>
  point.map((n) => Math.round(Math.min(1, Math.max(0, n)) * 1e4) / 1e4) as Point;
export const distance = (a: number[], b: number[]): number => Math.hypot(a[0]! - b[0]!, a[1]! - b[1]!);

export function moveCorner(draft: Draft, [dx, dy]: Point): Draft {
  const points = draft.points.map(([x, y], n): Point => (n === draft.corner ? inside([x + dx, y + dy]) : [x, y]));
  return { ...draft, points };
}

/** It stops at the picture's edge, and so keeps its form. */
export function moveShape(draft: Draft, step: Point): Draft {
  const [dx, dy] = step.map((wanted, axis) => {
    const values = draft.points.map((point) => point[axis]!);
    return Math.max(-Math.min(...values), Math.min(1 - Math.max(...values), wanted));
  });
  return { ...draft, points: draft.points.map(([x, y]) => inside([x + dx!, y + dy!])) };
}

/** A line that lacks an end follows the pointer. */
export const dragLine = (draft: Draft, from: Point, to: Point): Draft => ({
  ...draft,
  points: [draft.points[0] ?? inside(from), inside(to)],
  corner: 1,
});

function insertCorner(draft: Draft, corner: number, point: Point): Draft {
  if (draft.points.length >= KINDS[draft.kind].shape!.most) return draft;
  const points = [...draft.points.slice(0, corner), inside(point), ...draft.points.slice(corner)];
  return { ...draft, points, corner };
}

/** A new shape grows at its end, a stored one at its nearest edge. */
export function addCorner(draft: Draft, point: Point): Draft {
  const { points, rule } = draft;
  if (!rule || points.length < 3) return insertCorner(draft, points.length, point);
  const detours = points.map((from, n) => {
    const to = points[(n + 1) % points.length]!;
    return distance(from, point) + distance(point, to) - distance(from, to);
  });
  return insertCorner(draft, detours.indexOf(Math.min(...detours)) + 1, point);
}

export function removeCorner(draft: Draft): Draft {
  const points = draft.points.filter((_, n) => n !== draft.corner);
  return { ...draft, points, corner: draft.corner > 0 ? draft.corner - 1 : points.length - 1 };
}

/** The draft after a key; nothing for keys that do not draw. */
export function pressKey(draft: Draft, { key, shiftKey }: KeyboardEvent): Draft | undefined {
  const { points, corner } = draft;
  if (STEPS[key]) return (shiftKey ? moveShape : moveCorner)(draft, STEPS[key]);
  if (key === "Enter") return insertCorner(draft, corner + 1, points[corner] ?? [0.5, 0.5]);
  if (key === " ") return points.length ? { ...draft, corner: (corner + 1) % points.length } : draft;
  if (key === "Delete" || key === "Backspace") return removeCorner(draft);
}
