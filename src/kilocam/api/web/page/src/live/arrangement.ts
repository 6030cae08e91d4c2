// Where the tiles stand, so that all fit into a room and are as large as they can be.
export type Size = { width: number; height: number };
export type Rect = Size & { left: number; top: number };

export const WIDE = 16 / 9;
const GAP_PX = 4;
const MIN_TILE_PX = 150;
const MAX_TILES = 64;
const LARGE_WEIGHT = 0.5; // at 0 only the size of the small tiles counts, at 2 only that of the large one

type Grid = { columns: number; rows: number; span: number; cell: Size };

/** How many tiles stay large enough to recognise something. */
export function capacityOf({ width, height }: Size): number {
  const columns = Math.max(1, Math.floor(width / MIN_TILE_PX));
  const rows = Math.max(1, Math.round((height * WIDE) / (width / columns)));
  return Math.min(MAX_TILES, columns * rows);
}

/** A picture of a shape in the middle of a place. */
function fit(place: Rect, shape: number): Rect {
  const width = Math.min(place.width, place.height * shape);
  const height = width / shape;
  if (width * height > 0.97 * place.width * place.height) return place; // the gaps that a large tile spans
  const [left, top] = [place.left + (place.width - width) / 2, place.top + (place.height - height) / 2];
  return { left, top, width, height };
}

/** `spans`: how many columns and rows one of the tiles may take. */
function bestGrid(room: Size, shapes: number[], spans: number[]): Grid {
  let best = { columns: 1, rows: 1, span: 1, cell: room, score: -1 };
  for (const span of spans) {
    const cells = shapes.length - 1 + span * span;
    for (let columns = span; columns <= cells; columns++) {
      const rows = Math.max(span, Math.ceil(cells / columns));
      const across = Math.max(1, (room.width + GAP_PX) / columns - GAP_PX);
      const down = Math.max(1, (room.height + GAP_PX) / rows - GAP_PX);
      for (const shape of new Set(shapes)) {
        const width = Math.min(across, down * shape);
        const cell = { width, height: width / shape };
        const area = shapes.reduce((sum, own) => sum + Math.min(width, cell.height * own) ** 2 / own, 0);
        const score = area * span ** LARGE_WEIGHT * (cells / (columns * rows)) ** 0.1;
        if (score > best.score) best = { columns, rows, span, cell, score };
      }
    }
  }
  return best;
}

/** A place for each shape (width by height). That of `large` is at the top right; -1: none is large. */
export function arrange(room: Size, shapes: number[], large: number): { places: Rect[]; cell: Size } {
  const { columns, rows, span, cell } = bestGrid(room, shapes, large < 0 ? [1] : [2, 3]);
  const [stepX, stepY] = [cell.width + GAP_PX, cell.height + GAP_PX];
  const left = (room.width + GAP_PX - columns * stepX) / 2;
  const top = room.width > room.height ? (room.height + GAP_PX - rows * stepY) / 2 : 0;
  const at = (column: number, row: number, size = 1): Rect => ({
    left: left + column * stepX,
    top: top + row * stepY,
    width: size * stepX - GAP_PX,
    height: size * stepY - GAP_PX,
  });
  const free: Rect[] = [];
  for (let row = 0; row < rows; row++)
    for (let column = 0; column < (large >= 0 && row < span ? columns - span : columns); column++)
      free.push(at(column, row));
  const places = shapes.map((shape, n) => fit(n === large ? at(columns - span, 0, span) : free.shift()!, shape));
  return { places, cell };
}
